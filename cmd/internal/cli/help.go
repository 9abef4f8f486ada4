package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/clusterform/clusterform/cmd/internal/view"
)

func (a *app) help(c *cobra.Command, to *view.Stream) { to.Print(helpText(c)) }

// helpText renders the help of a command: what it does, its commands, its flags with
// the form and unit of their values, examples.
func helpText(c *cobra.Command) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Usage: %s\n", useLine(c))
	b.WriteString("\n" + cmp.Or(c.Long, c.Short+".") + "\n")
	commands(&b, c)
	flags(&b, "Flags", c.LocalNonPersistentFlags())
	if c.HasParent() {
		flags(&b, "Flags of every command", c.InheritedFlags())
	} else {
		flags(&b, "Flags of every command", c.PersistentFlags())
	}
	if c.Example != "" {
		b.WriteString("\nExamples:\n" + strings.TrimRight(c.Example, "\n") + "\n")
	}
	if !c.HasParent() {
		b.WriteString("\nExit codes:\n")
		for _, e := range exitCodes {
			fmt.Fprintf(&b, "  %-4d %s\n", e.code, e.meaning)
		}
		b.WriteString("\nEvery command explains itself: clusterform COMMAND -help\n")
	}
	return b.String()
}

// commands lists what is below a command. Where there are groups, an annotation gives the order in each.
func commands(b *strings.Builder, c *cobra.Command) {
	list := func(title, group string) {
		fmt.Fprintf(b, "\n%s:\n", title)
		order := strings.Fields(c.Annotations[group])
		inOrder := func(x, y *cobra.Command) int { return slices.Index(order, x.Name()) - slices.Index(order, y.Name()) }
		for _, s := range slices.SortedStableFunc(slices.Values(c.Commands()), inOrder) {
			if s.IsAvailableCommand() && s.GroupID == group {
				fmt.Fprintf(b, "  %-12s %s\n", s.Name(), s.Short)
			}
		}
	}
	for _, g := range c.Groups() {
		list(g.Title, g.ID)
	}
	if len(c.Groups()) == 0 && c.HasAvailableSubCommands() {
		list("Commands", "")
	}
}

// onlyParent reports whether a command does nothing without a subcommand.
func onlyParent(c *cobra.Command) bool { return c.HasAvailableSubCommands() && c.Use == c.Name() }

func useLine(c *cobra.Command) string {
	if !c.HasParent() {
		return "clusterform [-chdir=DIR] COMMAND [flags] [DIR]"
	}
	path := strings.TrimPrefix(c.CommandPath(), "clusterform ")
	_, args, _ := strings.Cut(c.Use, " ")
	if onlyParent(c) {
		args = "COMMAND [flags]"
	} else if c.LocalNonPersistentFlags().HasAvailableFlags() {
		args = strings.TrimSpace("[flags] " + args)
	}
	return strings.TrimSpace("clusterform [-chdir=DIR] " + path + " " + args)
}

const flagColumn = 26

func flags(b *strings.Builder, title string, fs *pflag.FlagSet) {
	var list strings.Builder
	fs.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && f.Name != "help" {
			list.WriteString(flagHelp(f))
		}
	})
	if list.Len() > 0 {
		fmt.Fprintf(b, "\n%s:\n%s", title, &list)
	}
}

// flagHelp returns the lines that explain a flag.
func flagHelp(f *pflag.Flag) string {
	value, usage := pflag.UnquoteUsage(f)
	head := "  -" + f.Name
	switch {
	case f.Value.Type() != "bool":
		head += "=" + value
	case f.DefValue == "true":
		head += "=false"
	}
	zero, shown := map[string]string{"duration": "0s", "int": "0", "string": ""}[f.Value.Type()]
	if shown && f.DefValue != zero {
		usage += " (default " + f.DefValue + ")"
	}
	indent := "\n" + strings.Repeat(" ", flagColumn)
	if len(head)+2 > flagColumn {
		head += indent
	}
	usage = strings.TrimRight(view.Wrap(usage, 100-flagColumn), "\n")
	return fmt.Sprintf("%-*s%s\n", flagColumn, head, strings.ReplaceAll(usage, "\n", indent))
}

func (a *app) helpCommand(root *cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: "help [COMMAND]", Short: "Explains a command", Hidden: true}
	c.RunE = a.run(func(_ context.Context, args []string) int {
		at := root
		for _, name := range args {
			i := slices.IndexFunc(at.Commands(), func(s *cobra.Command) bool { return s.Name() == name })
			if i < 0 {
				return a.unknownCommand(at, name)
			}
			at = at.Commands()[i]
		}
		a.help(at, a.out)
		return exitOK
	})
	return c
}

// parentOf makes a command that only has commands below it. Its examples are the first one of each.
func (a *app) parentOf(use, short, long string, children ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: use, Short: short, Long: long, Args: cobra.ArbitraryArgs}
	c.AddCommand(children...)
	for _, s := range children {
		call := "clusterform " + use + " " + s.Name()
		if _, rest, ok := strings.Cut(s.Example, call); ok {
			rest, _, _ = strings.Cut(rest, "\n")
			args, _, _ := strings.Cut(rest, "  ") // without the explanation
			c.Example += "  " + call + args + "\n"
		}
	}
	c.RunE = a.run(func(_ context.Context, args []string) int {
		if len(args) > 0 {
			return a.unknownCommand(c, args[0])
		}
		a.help(c, a.err)
		return exitError
	})
	return c
}
