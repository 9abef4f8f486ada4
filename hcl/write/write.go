// Package write makes the files of a configuration from blocks with values, as a colleague
// would have written them: only what differs from defaults, hosts that are alike in one
// block, secrets as variables whose values stand in a file of their own.
//
// It knows the schemas of blocks and nothing of what they are about. It must not import
// hcl/eval, cmd or a particular provider. Start reading at Configuration.Files, then
// expression.go.
package write

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret/guess"
	"github.com/clusterform/clusterform/providers"
)

// Configuration is what to write.
type Configuration struct {
	Name   string
	SSH    providers.Body // of ssh "default"
	Hosts  []Host
	Blocks []providers.Found
	Kinds  map[string]*providers.Schema // by type of block, host and ssh included
	// Baseline are differences that are left alone.
	Baseline plan.Baseline
	// baselineKey is the key of its digests of secrets, "" while it needs none.
	baselineKey string
}

// Leave adds differences to the baseline. At the first one in a secret it only makes a key: the
// digests of the next plan count.
func (c *Configuration) Leave(more plan.Baseline) {
	if c.Baseline == nil {
		c.Baseline = plan.Baseline{}
	}
	keyed := c.baselineKey != ""
	for name, d := range more {
		if !d.Secret || keyed {
			c.Baseline[name] = d
		} else if c.baselineKey == "" {
			c.baselineKey = rand.Text()
		}
	}
}

// Host is a host with the settings in which it differs from SSH.
type Host struct {
	Name, Address string
	Settings      providers.Body
}

// File is one file of the configuration.
type File struct {
	Name    string // relative to its directory
	Content string
	Secret  bool // only its owner may read it
}

const (
	// SecretsFile has the values of the variables for secrets, and IgnoreFile keeps it out of git.
	SecretsFile = "secrets.auto.cfvars.hcl"
	IgnoreFile  = ".gitignore"

	secretsHead  = "# Secrets. Keep this file out of version control.\n"
	baselineFile = "baseline.json"
)

// Files are those of the configuration, in order. Blocks of values that the schema doesn't
// have are a mistake in the program.
func (c Configuration) Files() []File {
	w := &writer{Configuration: c, groups: groups(c.Hosts, c.uses())}
	var main strings.Builder
	for _, b := range c.Blocks {
		main.WriteString("\n")
		for _, n := range b.Notes {
			comment(&main, n)
		}
		w.block(&main, c.Kinds[b.Type], b.NestedBlock, nil)
	}
	head := fmt.Sprintf("clusterform {\n  name = %s\n", quoted(c.Name))
	if len(c.Baseline) > 0 {
		w.files = append(w.files, File{Name: baselineFile, Content: lines(c.Baseline)})
		head += "\n  # Plans leave alone what differed on the hosts when they were adopted. To have a difference\n" +
			"  # removed, delete its entry in this file.\n  baseline = \"" + baselineFile + "\"\n"
	}
	if c.baselineKey != "" {
		head += "  baseline_key = var.baseline_key\n"
		about := "Keeps the digests in " + baselineFile + " from revealing secrets."
		w.variables = append(w.variables, variable{name: "baseline_key", about: about, value: c.baselineKey})
	}
	head += "}\n" + declarations(w.variables)
	out := []File{{Name: "hosts.cf.hcl", Content: w.hosts()}, {Name: "main.cf.hcl", Content: head + main.String()}}
	if len(w.variables) > 0 {
		text := secretsHead + values(w.variables)
		out = append(out, File{Name: SecretsFile, Content: text, Secret: true},
			File{Name: IgnoreFile, Content: SecretsFile + "\n"})
	}
	for i := range out {
		if strings.HasSuffix(out[i].Name, ".hcl") {
			text, ds := config.Format([]byte(out[i].Content), out[i].Name)
			if ds.HasErrors() {
				panic("write: " + ds[0].Error()) // without the file, which may have secrets
			}
			out[i].Content = string(text)
		}
	}
	return append(out, w.files...)
}

func declarations(variables []variable) (text string) {
	for _, v := range variables {
		text += fmt.Sprintf("\nvariable %q {\n  description = %s\n", v.name, quoted(v.about))
		text += "  type = string\n  sensitive = true\n}\n"
	}
	return text
}

func values(variables []variable) (text string) {
	for _, v := range variables {
		text += fmt.Sprintf("%s = %s\n", v.name, long(v.value))
	}
	return text
}

// lines writes a baseline with a line for each difference, so that one can be deleted.
func lines(b plan.Baseline) string {
	out := []string{fmt.Sprintf(`  "format": %d`, plan.BaselineFormat)}
	for _, key := range slices.Sorted(maps.Keys(b)) {
		text, err := json.Marshal(b[key])
		if err != nil {
			panic("write: " + err.Error())
		}
		out = append(out, fmt.Sprintf("  %q: %s", key, text))
	}
	return "{\n" + strings.Join(out, ",\n") + "\n}\n"
}

type writer struct {
	Configuration
	groups    []group
	variables []variable
	files     []File
	// inline says that each value is written in its block, even a long one or a default.
	inline bool

	entrypoint guess.Command // of the top-level block that is being written; its lists may be the arguments
}

// variable is one for a secret.
type variable struct{ name, about, value string }

// block writes a block with what it holds. within are the labels and types around it.
func (w *writer) block(b *strings.Builder, s *providers.Schema, x providers.NestedBlock, within []string) {
	if s == nil {
		panic("write: no schema for " + x.Type)
	}
	if len(within) == 0 {
		w.entrypoint = entrypointOf(x.Body)
	}
	b.WriteString(x.Type)
	for _, l := range x.Labels {
		b.WriteString(" " + quoted(l))
	}
	b.WriteString(" {\n")
	within = append(append(slices.Clone(within), x.Type), x.Labels...)
	empty := !w.attributes(b, s, x.Body, within)
	_, kinds := s.Written()
	for _, kind := range kinds {
		for _, inner := range x.Body.Blocks {
			if inner.Type != kind {
				continue
			}
			if !empty {
				b.WriteString("\n")
			}
			empty = false
			w.block(b, s.Blocks[kind].Schema, inner, within)
		}
	}
	b.WriteString("}\n")
}

// attributes writes those that aren't the defaults, and says whether there were any.
func (w *writer) attributes(b *strings.Builder, s *providers.Schema, body providers.Body, within []string) (some bool) {
	names, _ := s.Written()
	for _, name := range slices.Sorted(maps.Keys(body.Attrs)) {
		if !slices.Contains(names, name) {
			panic(fmt.Sprintf("write: %s has no argument %q", strings.Join(within, " "), name))
		}
	}
	for _, name := range names {
		v, set := body.Attrs[name]
		if !set {
			continue
		}
		text := w.expression(v, s.Attrs[name], append(slices.Clone(within), name))
		d := s.Attrs[name].Default()
		if !w.inline && !s.Attrs[name].Required && d != "" && strings.Trim(text, `"`) == d {
			continue
		}
		some = true
		fmt.Fprintf(b, "%s = %s\n", name, text)
	}
	return some
}

// comment writes a note as comment lines.
func comment(b *strings.Builder, text string) {
	const width = 96
	line := "#"
	for word := range strings.FieldsSeq(text) {
		if len(line)+1+len(word) > width {
			b.WriteString(line + "\n")
			line = "#"
		}
		line += " " + word
	}
	b.WriteString(line + "\n")
}
