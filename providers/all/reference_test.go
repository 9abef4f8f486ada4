package all

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers"
)

var update = flag.Bool("update", false, "write the generated parts of the manual")

const (
	referenceDir = "../../docs/reference/blocks"
	// generated divides a page: the example above it is written by hand, the rest from the schema.
	generated = "<!-- generated -->\n"
)

// TestReference keeps the page of each block in line with its schema, and every attribute explained.
// The package cli validates the examples.
func TestReference(t *testing.T) {
	var rows []string
	for _, p := range Providers() {
		for _, bl := range p.Blocks {
			rows = append(rows, fmt.Sprintf("| [`%s`](%[1]s.md) | %s |\n", bl.Type, bl.Doc))
			keepPage(t, bl.Type, blockPage(t, bl))
		}
	}
	slices.Sort(rows)
	keepPage(t, "README", "\n| block | |\n|---|---|\n"+strings.Join(rows, ""))
	if pages, _ := filepath.Glob(filepath.Join(referenceDir, "*.md")); len(pages) != len(rows)+1 {
		t.Errorf("%s has %d pages for %d blocks and the index", referenceDir, len(pages), len(rows))
	}
}

// keepPage compares the generated part of a page with text, or writes it.
func keepPage(t *testing.T, name, text string) {
	file := filepath.Join(referenceDir, name+".md")
	page, err := os.ReadFile(file)
	head, got, _ := strings.Cut(string(page), generated)
	if err != nil {
		head = "# " + name + "\n\n"
	}
	switch {
	case *update:
		if err := os.WriteFile(file, []byte(head+generated+text), 0o644); err != nil {
			t.Fatal(err)
		}
	case got != text:
		t.Errorf("%s differs from the schema. Run: go test ./providers/all -update", file)
	}
}

// reference collects the sections of a page, and its contents.
type reference struct {
	t        *testing.T
	body     strings.Builder
	contents []string
}

func blockPage(t *testing.T, bl providers.Block) string {
	r := &reference{t: t}
	r.heading("Attributes")
	if bl.Hosts {
		r.body.WriteString("- `on` (hosts, required): a host, a list of hosts, or a host block\n")
	}
	r.describe(bl.Type, "", providers.SchemaOf(bl.New()))
	if len(bl.Exports) > 0 {
		r.heading("Exports")
		r.body.WriteString("Other blocks can also refer to:\n\n")
	}
	for _, n := range slices.Sorted(maps.Keys(bl.Exports)) {
		fmt.Fprintf(&r.body, "- `%s`: %s\n", n, bl.Exports[n])
	}
	page := "\n" + bl.Doc + ".\n"
	if len(r.contents) > 1 {
		page += "\nContents: " + strings.Join(r.contents, ", ") + "\n"
	}
	return page + r.body.String()
}

func (r *reference) heading(title string) {
	fmt.Fprintf(&r.body, "\n## %s\n\n", title)
	anchor := strings.ToLower(strings.ReplaceAll(title, " ", "-"))
	r.contents = append(r.contents, fmt.Sprintf("[%s](#%s)", title, anchor))
}

// describe lists the attributes of a schema, and gives each nested block a section. path names the
// blocks around it.
func (r *reference) describe(block, path string, s *providers.Schema) {
	for _, n := range s.Names() {
		a, need := s.Attrs[n], ""
		if a.Doc == "" {
			r.t.Errorf("%s: %s%s is not explained", block, path, n)
		}
		if a.Reaches == nil && leadsOut.MatchString(n) {
			r.t.Errorf("%s: %s%s needs the tag reaches, or it fails at the firewall of a rehearsal", block, path, n)
		}
		if a.Required {
			need = ", required"
		}
		fmt.Fprintf(&r.body, "- `%s` (%s%s): %s%s\n", n, a.Type, need, a.Doc+inRehearsal(a.Reaches), formerName(s, n))
	}
	nested := slices.Sorted(maps.Keys(s.Blocks))
	for _, n := range nested {
		nb := s.Blocks[n]
		if nb.Doc == "" {
			r.t.Errorf("%s: block %s%s is not explained", block, path, n)
		}
		anchor := strings.ToLower(strings.ReplaceAll("block "+path+n, " ", "-"))
		fmt.Fprintf(&r.body, "- [`%s%s { … }`](#%s): %s%s\n", n, strings.Repeat(` "NAME"`, nb.Labels), anchor,
			nb.Doc+inRehearsal(nb.Reaches), formerName(s, n))
	}
	for _, n := range nested {
		top := len(r.contents)
		r.heading("Block " + path + n)
		r.describe(block, path+n+" ", s.Blocks[n].Schema)
		r.contents = r.contents[:top+1] // the section itself links to deeper ones
	}
}

// formerName mentions the name that an attribute or a block had in earlier releases.
func formerName(s *providers.Schema, name string) string {
	for former, now := range s.Renamed {
		if now == name {
			return " (also accepted: `" + former + "`)"
		}
	}
	return ""
}

// leadsOut matches the names of arguments that have URLs or images.
var leadsOut = regexp.MustCompile(`(^|_)(ur[il]s?|baseurl|gpgkey|image|fetch|artifacts)$`)

func inRehearsal(reaches []providers.Reach) string {
	var texts []string
	for _, r := range reaches {
		if text := providers.InRehearsal[r.Kind]; text != "" && !slices.Contains(texts, text) {
			texts = append(texts, text)
		}
	}
	if texts == nil {
		return ""
	}
	return ". In a rehearsal, " + strings.Join(texts, ", and ")
}
