package minimal

import (
	"archive/tar"
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/plan/codec"

	"github.com/bmatcuk/doublestar/v4"
)

const doBase = "It's part of the base image, and later steps can't remove it. Begin the final stage with a smaller image, or with scratch, and copy what's needed."

// unneeded applies the rules to the finished file system.
func (t *tree) unneeded() []Finding {
	var out []Finding
	seen := map[*node]bool{}
	g := groups{}
	asked := t.request()
	meant := false // the image is made to run a program of the rule, and its other files serve that
	for i, r := range rules {
		for _, dir := range t.expand(r.dirs) {
			dir.walk(func(p string, n *node) {
				if n.content == nil || n.content.size == 0 || seen[n] || !r.fits(n.name) {
					return
				}
				seen[n] = true
				meant = meant || r.names != nil && asked.runs(p, n)
				if !t.ignores(r.name, p) && !asked.runs(p, n) && !asked.names(p, dir.path()) {
					g.add(n.layer, p, n.bytes())
				}
			})
		}
		if i+1 < len(rules) && rules[i+1].name == r.name {
			continue // rows of one rule stand together, and give one finding
		}
		if !meant {
			for _, g := range g.sorted() {
				out = append(out, t.finding(r.name, Unneeded, Warning, g, r.why, r.do))
			}
		}
		g, meant = groups{}, false
	}
	t.root.walk(func(p string, n *node) {
		if n.content != nil && n.content.elf != nil && n.content.elf.Debug >= 64<<10 && !seen[n] && !t.ignores("debug-sections", p) {
			g.add(n.layer, p, n.content.elf.Debug)
		}
	})
	for _, g := range g.sorted() {
		out = append(out, t.finding("debug-sections", Unneeded, Note, g,
			"It contains sections that only debuggers read.", "Strip it in the stage that builds it (strip, gcc -s, go build -ldflags=-s). Keep the unstripped file elsewhere if you analyse crashes."))
	}
	return out
}

// ForReaders reports whether a file is documentation or a translation.
func ForReaders(file string) bool {
	return slices.ContainsFunc(rules, func(r rule) bool {
		return (r.name == "documentation" || r.name == "locales") && Covers(r.dirs, file) && r.fits(path.Base(file))
	})
}

func (r rule) fits(name string) bool {
	return (len(r.names) == 0 || fits(name, r.names)) && !fits(name, r.except)
}

func fits(name string, globs []string) bool {
	return slices.ContainsFunc(globs, func(g string) bool { ok, err := path.Match(g, name); return ok && err == nil })
}

// bytes is the size of a file, at the first of its names only.
func (n *node) bytes() int64 {
	if n.content == nil {
		return 0
	}
	return n.content.size / int64(max(n.content.names, 1))
}

// expand lists the existing directories that match patterns. It doesn't follow links, so that
// nothing is seen twice.
func (t *tree) expand(patterns []string) []*node {
	var out []*node
	for _, p := range patterns {
		at := []*node{t.root}
		for _, part := range split(p) {
			var next []*node
			for _, n := range at {
				for _, k := range sortedNames(n) {
					if c := n.children[k]; c.typ == tar.TypeDir && fits(k, []string{part}) {
						next = append(next, c)
					}
				}
			}
			at = next
		}
		out = append(out, at...)
	}
	return out
}

// group is files of one layer.
type group struct {
	layer int
	paths []string
	sizes []int64
	size  int64
}

type groups map[int]*group

func (g groups) add(layer int, p string, size int64) {
	if g[layer] == nil {
		g[layer] = &group{layer: layer}
	}
	g[layer].paths = append(g[layer].paths, p)
	g[layer].sizes = append(g[layer].sizes, size)
	g[layer].size += size
}

func (g groups) sorted() []*group {
	return slices.SortedFunc(maps.Values(g), func(a, b *group) int { return cmp.Compare(a.layer, b.layer) })
}

// largest names the biggest files of a group, and how many more there are.
func (g group) largest(n int) string {
	order := make([]int, len(g.paths))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int {
		return cmp.Or(cmp.Compare(g.sizes[b], g.sizes[a]), cmp.Compare(g.paths[a], g.paths[b]))
	})
	var names []string
	for _, i := range order[:min(n, len(order))] {
		name := g.paths[i]
		if g.sizes[i] > 0 {
			name += " (" + codec.Size(g.sizes[i]) + ")"
		}
		names = append(names, name)
	}
	if more := len(order) - n; more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	return strings.Join(names, ", ")
}

// dir is the directory that all files of a group are below.
func (g group) dir() string {
	common := split(path.Dir(g.paths[0]))
	for _, p := range g.paths[1:] {
		parts := split(path.Dir(p))
		n := 0
		for n < len(common) && n < len(parts) && common[n] == parts[n] {
			n++
		}
		common = common[:n]
	}
	return "/" + path.Join(common...)
}

// finding is one about a group of files.
func (t *tree) finding(rule string, k Kind, s Severity, g *group, why, do string) Finding {
	f := Finding{Rule: rule, Kind: k, Severity: s, Path: g.paths[0], Layer: g.layer, Files: len(g.paths), Size: g.size, Why: why, Do: do}
	if len(g.paths) > 1 {
		f.Path = g.dir()
		if why != "" {
			f.Why += " It is " + g.largest(3) + "."
		}
	}
	if t.layers[g.layer-1].Base {
		f.Base, f.Do = true, doBase
		if f.Severity == Warning {
			f.Severity = Note
		}
	}
	return f
}

// wasted lists what lower layers hold and later ones hide.
func (t *tree) wasted() []Finding {
	type key struct {
		layer, by int
		how       how
	}
	found := map[key]groups{}
	for _, h := range t.hidden {
		if t.ignores(h.how.rule(), h.path) {
			continue
		}
		k := key{h.layer, h.by, h.how}
		if found[k] == nil {
			found[k] = groups{}
		}
		found[k].add(h.layer, h.path, h.size)
	}
	var out []Finding
	for k, gs := range found {
		g := gs[k.layer]
		f := t.finding(k.how.rule(), Wasted, Warning, g, "", "")
		if g.size < 64<<10 {
			f.Severity = Note
		}
		switch k.how {
		case deleted:
			f.Why = fmt.Sprintf("Layer %d deletes files of layer %d: %s. They still take space in layer %d.", k.by, k.layer, g.largest(3), k.layer)
			f.Do = "Delete them in the step that creates them, or create them in another stage."
		case replaced:
			f.Why = fmt.Sprintf("Layer %d replaces files of layer %d: %s. Both versions take space.", k.by, k.layer, g.largest(3))
			f.Do = "Put the final content there in one step."
		case repeated:
			f.Why = fmt.Sprintf("Layer %d contains the same files as layer %d, with another owner, mode or time: %s. Both take space.", k.by, k.layer, g.largest(3))
			f.Do = "Set owner and mode in the copy, not in a later step."
		}
		if f.Base {
			f.Do = "Later steps can't remove files of the base image. Accept them, or begin with another image."
		}
		out = append(out, f)
	}
	return out // Check sorts
}

// tooLarge compares the image with its limit.
func (t *tree) tooLarge(r Report) []Finding {
	if n, _ := t.lookup(entrypoint.ProgramPath, true); t.hasRenderer() {
		r.Size -= n.content.size // users have no say in it
	}
	if r.MaxSize <= 0 || r.Size <= r.MaxSize {
		return nil
	}
	layers := slices.Clone(r.Layers)
	slices.SortStableFunc(layers, func(a, b Layer) int { return cmp.Compare(b.Size, a.Size) })
	var parts []string
	for _, l := range layers[:min(3, len(layers))] {
		parts = append(parts, fmt.Sprintf("layer %d with %s", l.Number, codec.Size(l.Size)))
	}
	for _, p := range r.Paths[:min(3, len(r.Paths))] {
		parts = append(parts, fmt.Sprintf("%s with %s", p.Path, codec.Size(p.Size)))
	}
	return []Finding{{Rule: "max-size", Kind: Size, Severity: Error, Size: r.Size - r.MaxSize,
		Why: fmt.Sprintf("All layers take %s; the limit is %s (%d bytes). The largest parts are %s.",
			codec.Size(r.Size), codec.Size(r.MaxSize), r.MaxSize, strings.Join(parts, ", ")),
		Do: "Remove what the other findings list, or raise the limit."}}
}

// sizes adds up what is seen of the file system by its first part.
func (t *tree) sizes() (paths []PathSize, visible int64) {
	counted := map[*content]bool{}
	for _, k := range sortedNames(t.root) {
		top := t.root.children[k]
		p := PathSize{Path: "/" + k}
		count := func(n *node) {
			if n.typ == tar.TypeDir {
				return
			}
			p.Files++
			if n.content != nil && !counted[n.content] {
				counted[n.content] = true
				p.Size += n.content.size
			}
		}
		count(top)
		top.walk(func(_ string, n *node) { count(n) })
		paths = append(paths, p)
		visible += p.Size
	}
	slices.SortStableFunc(paths, func(a, b PathSize) int { return cmp.Compare(b.Size, a.Size) })
	return paths, visible
}

// ignores reports whether the user does not want to hear of a file.
func (t *tree) ignores(rule, file string) bool {
	return slices.ContainsFunc(t.ignore, func(entry string) bool {
		name, glob, below := strings.Cut(entry, ":")
		if name != rule {
			return false
		}
		ok, err := doublestar.Match(glob, file)
		return !below || ok && err == nil
	})
}
