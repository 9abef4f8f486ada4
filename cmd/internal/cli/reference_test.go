package cli

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

var update = flag.Bool("update", false, "write the generated parts of docs/reference")

// visible returns a command and the commands below it that -help lists.
func visible(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, s := range c.Commands() {
		if s.IsAvailableCommand() {
			all = append(all, visible(s)...)
		}
	}
	return all
}

// exampleCall matches a call in an example, up to its explanation or the next shell command.
var exampleCall = regexp.MustCompile(`(?m)clusterform ((?:[^ \n|&>]| [^ \n|&>])+)`)

// Every command has an example of itself, and all examples have valid commands, flags and arguments.
func TestHelpHasExamples(t *testing.T) {
	for _, c := range visible((&app{}).root()) {
		if !strings.Contains(c.Example, c.CommandPath()) {
			t.Errorf("%s -help has no example", c.CommandPath())
		}
		for _, m := range exampleCall.FindAllStringSubmatch(c.Example, -1) {
			words := regexp.MustCompile(`(?:[^ '"]|'[^']*'|"[^"]*")+`).FindAllString(m[1], -1)
			called, rest, err := (&app{}).root().Find(normalize(words))
			if err == nil {
				err = called.ParseFlags(rest)
			}
			if err == nil {
				err = called.ValidateArgs(called.Flags().Args())
			}
			if err != nil || onlyParent(called) {
				t.Errorf("%s -help: the example %q is invalid: %v", c.CommandPath(), m[0], err)
			}
		}
	}
}

// TestReference keeps the pages of commands and exit codes in line with -help.
func TestReference(t *testing.T) {
	contents, sections, codes := "\n| command | |\n|---|---|\n", "", "\n| exit code | meaning |\n|---|---|\n"
	root := (&app{}).root()
	var global strings.Builder
	flags(&global, "Flags of every command", root.PersistentFlags())
	for _, c := range visible(root)[1:] {
		name := strings.TrimPrefix(c.CommandPath(), "clusterform ")
		contents += fmt.Sprintf("| [`%s`](#%s) | %s |\n", name, strings.ReplaceAll(name, " ", "-"), c.Short)
		sections += fmt.Sprintf("\n## %s\n\n```\n%s```\n", name, strings.Replace(helpText(c), global.String(), "", 1))
	}
	for _, e := range exitCodes {
		codes += fmt.Sprintf("| %d | %s |\n", e.code, e.meaning)
	}
	keepPage(t, "commands.md", contents+"\n```"+global.String()+"```\n"+sections)
	keepPage(t, "exit-codes.md", codes)
}

// keepPage compares the generated part of a page with text, or writes it.
func keepPage(t *testing.T, name, text string) {
	const generated = "<!-- generated -->\n"
	file := filepath.Join(checkout, "docs", "reference", name)
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	head, got, _ := strings.Cut(string(page), generated)
	switch {
	case *update:
		if err := os.WriteFile(file, []byte(head+generated+text), 0o644); err != nil {
			t.Fatal(err)
		}
	case got != text:
		t.Errorf("%s differs from -help. Run: go test ./cmd/internal/cli -run Reference -update", file)
	}
}
