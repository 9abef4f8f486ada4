package view

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images/buildkit"
	"github.com/clusterform/clusterform/images/buildkit/builder"
	"github.com/clusterform/clusterform/images/minimal"
	"github.com/clusterform/clusterform/plan/codec"
)

// Image is an image as it is now.
type Image struct {
	Addr    string        `json:"address"`
	Digest  string        `json:"digest,omitempty"`
	Ref     string        `json:"ref,omitempty"`
	Outputs []ImageOutput `json:"outputs,omitempty"`
}

// ImageOutput is one place that holds it.
type ImageOutput struct {
	Kind  string `json:"kind"`
	Where string `json:"where"`
}

// Images lists images with what was delivered.
func (h *Human) Images(list []Image) {
	h.progress.rest()
	var b strings.Builder
	for _, i := range list {
		fmt.Fprintf(&b, "\n%s  %s\n", h.Out.paint(bold, i.Addr), i.Digest)
		for _, o := range i.Outputs {
			fmt.Fprintf(&b, "  %s  %s\n", pad(o.Kind, 14), o.Where)
		}
	}
	h.Out.Print(b.String())
}

// Images writes one line for each image.
func (j *JSON) Images(list []Image) {
	for _, i := range list {
		j.line("image", "info", i.Addr+": "+i.Digest, map[string]any{"image": i})
	}
}

// PrintInspection shows an image and what was found in it.
func (s *Stream) PrintInspection(i *buildkit.Inspection, asJSON bool) {
	if asJSON {
		s.object(i)
		return
	}
	var b strings.Builder
	row := func(name, text string) {
		if text != "" {
			fmt.Fprintf(&b, "  %s  %s\n", pad(name, 12), oneLine(text))
		}
	}
	fmt.Fprintf(&b, "%s\n", s.paint(bold, oneLine(i.Where)))
	row("digest", i.Digest)
	row("input", i.Input)
	for _, ref := range slices.Sorted(maps.Keys(i.Parts.Bases)) {
		row("base", ref+" "+i.Parts.Bases[ref])
	}
	c := i.Config
	row("platform", strings.Trim(c.OS+"/"+c.Architecture+"/"+c.Variant, "/"))
	if !c.Created.IsZero() {
		row("created", c.Created.UTC().Format("2006-01-02 15:04:05"))
	}
	row("user", c.Config.User)
	row("entrypoint", quoted(c.Config.Entrypoint))
	row("command", quoted(c.Config.Cmd))
	row("workdir", c.Config.WorkingDir)
	row("ports", strings.Join(slices.Sorted(maps.Keys(c.Config.ExposedPorts)), " "))
	row("size", fmt.Sprintf("%s in all layers, %s of it seen by a container, %s to pull", codec.Size(i.Report.Size),
		codec.Size(i.Report.Visible), codec.Size(i.Report.Compressed)))
	fmt.Fprintf(&b, "\n%s\n", s.paint(bold, "Layers"))
	for _, l := range i.Report.Layers {
		text := oneLine(l.CreatedBy)
		if l.Base {
			text += " (base)"
		}
		fmt.Fprintf(&b, "  %2d  %s  %s\n", l.Number, pad(codec.Size(l.Size), 9), text)
	}
	if len(i.Report.Files) > 0 {
		fmt.Fprintf(&b, "\n%s\n", s.paint(bold, "Files"))
	}
	for _, f := range i.Report.Files {
		name := f.Path
		if f.Link != "" {
			name += " -> " + f.Link
		}
		fmt.Fprintf(&b, "  %2d  %s  %s  %s\n", f.Layer, pad(codec.Size(f.Size), 9), oneLine(name),
			s.paint(dim, "("+oneLine(f.Why)+")"))
	}
	b.WriteString("\n")
	if len(i.Report.Findings) == 0 {
		b.WriteString(s.paint(green, "It contains nothing unneeded, and nothing is missing.") + "\n")
	}
	for _, f := range i.Report.Findings {
		st := dim
		switch f.Severity {
		case minimal.Error:
			st = red
		case minimal.Warning:
			st = yellow
		}
		head := string(f.Kind) + " (" + f.Rule + ")" // by this name it can be allowed
		if f.Path != "" {
			head += " " + oneLine(f.Path)
		}
		if f.Size > 0 {
			head += " (" + codec.Size(f.Size) + ")"
		}
		fmt.Fprintf(&b, "%s %s\n%s", s.paint(st, pad(string(f.Severity), 7)), head, wrap(oneLine(f.Why+" "+f.Do), s.width(), "        "))
	}
	s.Print(b.String())
}

func quoted(list []string) string {
	if len(list) == 0 {
		return ""
	}
	b, _ := json.Marshal(list) // strings always can be
	return string(b)
}

// PrintFreed lists what was freed.
func (s *Stream) PrintFreed(list []buildkit.Pruned, asJSON bool) {
	var b strings.Builder
	for _, f := range list {
		if asJSON {
			s.object(map[string]any{"type": "pruned", "where": f.Where, "bytes": f.Bytes, "items": f.Items})
			continue
		}
		fmt.Fprintf(&b, "%s freed in %s (%s)\n", codec.Size(f.Bytes), f.Where, plural(f.Items, "item"))
	}
	s.Print(b.String())
}

// PrintDoctor lists symptoms and the verdict.
func (s *Stream) PrintDoctor(list []builder.Finding, usable, asJSON bool) {
	if asJSON {
		var out []map[string]string
		for _, x := range list {
			out = append(out, map[string]string{"name": x.Name, "state": x.State, "text": x.Text, "do": x.Do})
		}
		s.object(map[string]any{"usable": usable, "findings": out})
		return
	}
	var b strings.Builder
	for _, x := range list {
		sign, st := "+", green
		switch x.State {
		case "missing":
			sign, st = "-", yellow
		case "bad":
			sign, st = "!", red
		}
		fmt.Fprintf(&b, "%s %s: %s\n", s.paint(st, sign), x.Name, oneLine(x.Text))
		if x.Do != "" && x.State != "ok" {
			b.WriteString(wrap(x.Do, s.width(), "    "))
		}
	}
	if usable {
		b.WriteString("\nImages can be built here.\n")
	} else {
		b.WriteString("\nNo builder answers, so images need a builder block here.\n")
	}
	s.Print(b.String())
}
