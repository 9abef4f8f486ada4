package cli

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/hcl/config"
)

// isConfiguration reports whether an argument is a directory with a configuration.
func isConfiguration(arg string) bool { return arg != "" && config.Found(os.DirFS(arg)) }

// inDirectory lets a command whose arguments are names also take a directory after them, which becomes a.dir.
func (a *app) inDirectory(c *cobra.Command) *cobra.Command {
	accepts, body := c.Args, c.RunE
	before, command, hasCommand := strings.Cut(c.Use, " --")
	if c.Use = before + " [DIR]"; hasCommand {
		c.Use += " --" + command
	}
	c.Args = cobra.ArbitraryArgs // -chdir has to come first
	c.RunE = func(c *cobra.Command, args []string) error {
		last := len(args) - 1
		if dash := c.ArgsLenAtDash(); hasCommand {
			last = dash - 1
		}
		if last >= 0 && (!hasCommand || last > 0) {
			names := slices.Delete(slices.Clone(args), last, last+1)
			if accepts(c, names) == nil && a.isDirectory(args[last], accepts(c, args) != nil) {
				a.dir, args = args[last], names
			}
		}
		if err := accepts(c, args); err != nil {
			return err
		}
		return body(c, args)
	}
	return c
}

func (a *app) inDirectories(commands ...*cobra.Command) []*cobra.Command {
	for _, c := range commands {
		a.inDirectory(c)
	}
	return commands
}

// isDirectory reports whether an argument is meant as a directory. spare says that the command has no place for another
// name. Otherwise a word is a name, as long as there is a configuration here.
func (a *app) isDirectory(arg string, spare bool) bool {
	here := "."
	if a.cwd == "" { // -chdir is still to come
		here = cmp.Or(a.chdir, here)
	}
	dir := arg
	if !filepath.IsAbs(arg) {
		dir = filepath.Join(here, arg)
	}
	info, err := os.Stat(dir)
	exists := err == nil && info.IsDir() && arg != ""
	isPath := strings.Contains(arg, "/") || arg == "." || arg == ".."
	if spare {
		return exists || isPath
	}
	return exists && (isPath || isConfiguration(dir) && !isConfiguration(here))
}
