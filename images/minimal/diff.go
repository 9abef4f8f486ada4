package minimal

import (
	"archive/tar"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/clusterform/clusterform/plan/codec"
)

// Action is what has happened to a part of an image.
type Action string

const (
	Added   Action = "added"
	Removed Action = "removed"
	Changed Action = "changed"
	Same    Action = "same" // only of a path that was asked for
)

// Change is a setting, a package or a file in two images.
type Change struct {
	Action Action `json:"action"`
	Name   string `json:"name"`
	// Before and After are a value, a version, or the description of a file.
	Before string `json:"before,omitempty"`
	After  string `json:"after,omitempty"`
	// Growth is the change of a file's size, in bytes.
	Growth int64 `json:"growth,omitempty"`
	// Why is the word of a shrink block that removed a file, and Package is the package that went with it.
	Why     string `json:"why,omitempty"`
	Package string `json:"package,omitempty"`
	// Line brings a removed file back, in the block that Changes names.
	Line string `json:"line,omitempty"`
}

// Side is one of two compared images.
type Side struct {
	Name       string `json:"name"`
	Size       int64  `json:"size"` // of the files that a container sees
	Compressed int64  `json:"compressed"`
}

// Changes lead from one image to another. The times of files don't count.
type Changes struct {
	Before Side `json:"before"`
	After  Side `json:"after"`
	// Block is shrink or take if such a block made the second image.
	Block    string   `json:"block,omitempty"`
	Settings []Change `json:"settings"`
	Packages []Change `json:"packages"`
	Files    []Change `json:"files"`
}

// Differ reports whether anything was added, removed or changed.
func (c *Changes) Differ() bool {
	differs := func(x Change) bool { return x.Action != Same }
	return slices.ContainsFunc(slices.Concat(c.Settings, c.Packages, c.Files), differs)
}

// Diff compares two images. With patterns, it compares only the files that these cover or lead to.
func Diff(ctx context.Context, before, after v1.Image, patterns []string, memory Memory) (*Changes, error) {
	a, err := read(ctx, before, 0, memory)
	if err != nil {
		return nil, err
	}
	b, err := read(ctx, after, 0, memory)
	if err != nil {
		return nil, err
	}
	c := &Changes{Before: a.side(), After: b.side(), Settings: []Change{}, Packages: []Change{}}
	if len(patterns) == 0 {
		c.Settings, c.Packages = changes(a.settings(), b.settings()), changes(a.versions(), b.versions())
	}
	patterns = slices.Concat(patterns, a.resolved(patterns), b.resolved(patterns))
	was, is := a.descriptions(patterns), b.descriptions(patterns)
	c.Files = changes(was, is)
	if len(patterns) > 0 && len(c.Files) == 0 {
		for _, file := range slices.Sorted(maps.Keys(is)) {
			c.Files = append(c.Files, Change{Action: Same, Name: file, Before: was[file], After: is[file]})
		}
	}
	c.explain(a, b)
	return c, nil
}

// changes compares texts by their names. No text is empty.
func changes(before, after map[string]string) []Change {
	out := []Change{}
	for name, was := range before {
		if is := after[name]; is == "" {
			out = append(out, Change{Action: Removed, Name: name, Before: was})
		} else if is != was {
			out = append(out, Change{Action: Changed, Name: name, Before: was, After: is})
		}
	}
	for name, is := range after {
		if before[name] == "" {
			out = append(out, Change{Action: Added, Name: name, After: is})
		}
	}
	slices.SortFunc(out, func(a, b Change) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

func (c *Changes) explain(a, b *tree) {
	var reasons Reasons
	argument := ""
	if json.Unmarshal(b.text(RemovedFile), &reasons) == nil {
		c.Block, argument = "shrink", "keep"
	} else if b.exists(ReasonsDir) {
		c.Block, argument = "take", "paths"
	}
	for i := range c.Files {
		f := &c.Files[i]
		if n, _ := b.lookup(f.Name, false); f.After != "" {
			f.Growth = n.bytes()
		}
		if n, _ := a.lookup(f.Name, false); f.Before != "" {
			f.Growth -= n.bytes()
		}
		if f.Action != Removed {
			continue
		}
		f.Why, f.Package, _ = strings.Cut(reasons.Of(f.Name), OfPackage)
		if f.Why != "" || c.Block == "take" {
			f.Line = fmt.Sprintf("%s = [%q]", argument, cmp.Or(f.Package, literal.Replace(f.Name)))
		}
	}
}

func (t *tree) side() (s Side) {
	_, s.Size = t.sizes()
	for _, l := range t.layers {
		s.Compressed += l.Compressed
	}
	return s
}

// resolved returns patterns for what paths lead to through links.
func (t *tree) resolved(paths []string) (patterns []string) {
	for _, file := range paths {
		for _, last := range []bool{false, true} {
			if n, at := t.lookup(file, last); n != nil {
				patterns = append(patterns, strings.TrimSuffix(literal.Replace(at), "/"))
			}
		}
	}
	return patterns
}

func (t *tree) descriptions(patterns []string) map[string]string {
	out := map[string]string{}
	t.root.walk(func(file string, n *node) {
		if len(patterns) == 0 || Covers(patterns, file) {
			out[file] = n.describe()
		}
	})
	return out
}

func (n *node) describe() string {
	text := fmt.Sprintf("mode %04o, owner %d:%d", n.mode, n.uid, n.gid)
	if n.caps != "" {
		text += fmt.Sprintf(", capabilities 0x%x", n.caps) // as getfattr -e hex shows them
	}
	switch {
	case n.typ == tar.TypeSymlink:
		return "link to " + n.link
	case n.typ == tar.TypeDir:
		return "directory, " + text
	case n.content == nil:
		return "special file, " + text
	}
	return fmt.Sprintf("%s, %s, checksum %016x", codec.Size(n.content.size), text, n.content.sum)
}

// versions names the packages of the distribution as it does, and others as ECOSYSTEM/NAME.
func (t *tree) versions() map[string]string {
	out := map[string]string{}
	for _, p := range t.software().Packages {
		if p.Distro == "" {
			p.Name = p.Type + "/" + p.Name
		}
		out[p.Name] = strings.TrimSpace(out[p.Name] + " " + cmp.Or(p.Version, "unknown"))
	}
	return out
}

// settings are named as the instructions of a Dockerfile.
func (t *tree) settings() map[string]string {
	out := map[string]string{}
	set := func(name string, value any) { out[name] = codec.JSON(value) }
	c := t.config.Config
	for name, value := range map[string]any{"ENTRYPOINT": c.Entrypoint, "CMD": c.Cmd, "USER": c.User, "SHELL": c.Shell,
		"WORKDIR": cmp.Or(c.WorkingDir, "/"), "STOPSIGNAL": c.StopSignal, "HEALTHCHECK": c.Healthcheck,
		"EXPOSE": slices.Sorted(maps.Keys(c.ExposedPorts)), "VOLUME": slices.Sorted(maps.Keys(c.Volumes)),
		"ONBUILD": c.OnBuild, "platform": t.config.OS + "/" + t.config.Architecture} {
		set(name, value)
	}
	maps.DeleteFunc(out, func(_, text string) bool { return text == "null" || text == `""` || text == "[]" })
	for _, variable := range c.Env {
		name, value, _ := strings.Cut(variable, "=")
		set("ENV "+name, value)
	}
	for name, value := range c.Labels {
		set("LABEL "+name, value)
	}
	return out
}
