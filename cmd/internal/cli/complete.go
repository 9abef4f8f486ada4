package cli

import (
	"bytes"
	"context"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/collect"
	"github.com/clusterform/clusterform/cmd/internal/configtest"
	"github.com/clusterform/clusterform/examples"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/lab"
)

// completing reports whether a shell asks for completions: cobra's scripts call a hidden command
// for that.
func completing(args []string) bool {
	return len(args) > 1 && (args[0] == cobra.ShellCompRequestCmd || args[0] == cobra.ShellCompNoDescRequestCmd)
}

// complete answers a shell. If the word begins with a single dash, the answers do too, because
// shells ignore completions that don't begin with the typed word.
func (a *app) complete(ctx context.Context) int {
	args := slices.Clone(a.Args)
	last := &args[len(args)-1]
	single := strings.HasPrefix(*last, "-") && !strings.HasPrefix(*last, "--")
	if single {
		*last = "-" + *last
	}
	root := a.root()
	var out bytes.Buffer
	root.SetOut(&out)
	root.SetErr(io.Discard)
	root.SetArgs(append(normalize(args[:len(args)-1]), *last))
	if root.ExecuteContext(ctx) != nil {
		return exitError
	}
	for line := range strings.Lines(out.String()) {
		if single {
			line = strings.TrimPrefix(line, "-")
		}
		a.out.Print(line)
	}
	return exitOK
}

// words returns names from the configuration as completions. It asks no questions and downloads no
// modules.
func (a *app) words(of func(*eval.Result) []string) []string {
	if a.chdir != "" && os.Chdir(a.chdir) != nil {
		return nil
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel() // modules that are not on this machine are left out
	// Variables without a value get a placeholder: names seldom depend on them.
	something := func(string, string, bool) (string, error) { return "0", nil }
	res, _ := a.load(ctx, loadFlags{prompt: something}, ".", false)
	if res == nil {
		return nil
	}
	return of(res)
}

// completions offers words for an argument or the value of a flag.
func completions(words func() []string) cobra.CompletionFunc {
	return func(_ *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
		return startingWith(words(), begun), cobra.ShellCompDirectiveNoFileComp
	}
}

// listed completes the entries of a comma-separated list. An entry may begin with an exclamation
// mark.
func listed(words func() []string) cobra.CompletionFunc {
	return func(_ *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
		at := strings.LastIndexAny(begun, ",!") + 1
		given := strings.FieldsFunc(begun[:at], func(r rune) bool { return r == ',' || r == '!' })
		var out []string
		for _, w := range startingWith(words(), begun[at:]) {
			if !slices.Contains(given, w) {
				out = append(out, begun[:at]+w)
			}
		}
		return out, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveNoSpace
	}
}

// negatable completes one word, which may begin with an exclamation mark.
func negatable(words func() []string) cobra.CompletionFunc {
	return func(_ *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
		list := words()
		if strings.HasPrefix(begun, "!") {
			list = prefixed("!", list)
		}
		return startingWith(list, begun), cobra.ShellCompDirectiveNoFileComp
	}
}

// consents completes the last entry of -allow: a danger, or after its colon an address.
func (a *app) consents(_ *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
	at := strings.LastIndexAny(begun, ",:") + 1
	words := plan.Dangers()
	if strings.HasSuffix(begun[:at], ":") {
		words = a.words(addresses)
	}
	return startingWith(prefixed(begun[:at], words), begun), cobra.ShellCompDirectiveNoFileComp
}

func prefixed(prefix string, words []string) []string {
	return providers.Map(words, func(w string) string { return prefix + w })
}

func startingWith(words []string, begun string) []string {
	return slices.DeleteFunc(words, func(w string) bool { return !strings.HasPrefix(w, begun) })
}

// flagCompletions completes the values of flags, by the flag's name, in every command that has it.
func (a *app) flagCompletions() map[string]cobra.CompletionFunc {
	hosts := listed(func() []string { return a.words(hostNames) })
	return map[string]cobra.CompletionFunc{
		"limit":  hosts,
		"target": negatable(func() []string { return a.words(addresses) }),
		"allow":  a.consents,
		"from":   completions(examples.Names),
		"os":     completions(collect.Systems),
		"filter": completions(tests),
		"name":   completions(labs),
	}
}

// complement registers the completions for a command and its subcommands.
func (a *app) complement(c *cobra.Command) {
	for name, f := range a.flagCompletions() {
		if c.Flags().Lookup(name) != nil {
			_ = c.RegisterFlagCompletionFunc(name, f) // fails for a flag that is not there
		}
	}
	for _, sub := range c.Commands() {
		a.complement(sub)
	}
}

// addresses are the completions of -target: blocks, their instances, and modules. The resources
// within them are left out, because there are too many.
func addresses(res *eval.Result) []string {
	seen := map[string]bool{}
	if res.Desired != nil {
		for _, r := range res.Desired.Resources {
			for _, in := range r.In {
				if !strings.HasSuffix(in, ")") { // a barrier that isn't a block
					seen[in] = true
				}
			}
		}
	}
	return slices.Sorted(maps.Keys(seen))
}

// tests are the names of the test files here and of their runs.
func tests() (names []string) {
	files, _ := configtest.Files(".", nil)
	for _, f := range files {
		names = append(names, strings.TrimSuffix(f.File, ".cftest.hcl"))
		for _, r := range f.Runs {
			names = append(names, r.Name)
		}
	}
	return names
}

func labs() []string {
	names, _ := lab.List() // without a list there is nothing to offer
	return names
}

func labHosts(name string) []string {
	s, err := lab.Find(name)
	if err != nil {
		return nil
	}
	var names []string
	for _, h := range s.Hosts {
		names = append(names, h.Name)
	}
	return names
}
