package cli

import (
	"bytes"
	"context"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/limits"
)

type fmtOptions struct{ check, diff, list, write, recursive bool }

func (a *app) fmtCommand() *cobra.Command {
	var o fmtOptions
	c := &cobra.Command{Use: "fmt [DIR|FILE|-]...", Short: "Formats configuration files",
		Long: `Formats *.cf.hcl, *.cfvars.hcl and *.cftest.hcl files and lists those that changed.
With - it reads standard input and writes standard output. Files with syntax errors
are reported and left alone.`,
		Example: `  clusterform fmt                   the files of this directory
  clusterform fmt -check -diff      change nothing; exit code 3 when a file would change
  clusterform fmt - < prod.cf.hcl   as a filter, for editors`}
	f := c.Flags()
	f.BoolVar(&o.check, "check", false, "write nothing; exit with 3 if a file isn't formatted")
	f.BoolVar(&o.diff, "diff", false, "show what changes")
	f.BoolVar(&o.list, "list", true, "don't list the changed files")
	f.BoolVar(&o.write, "write", true, "don't write the files")
	f.BoolVar(&o.recursive, "recursive", false, "include subdirectories")
	c.RunE = a.run(func(_ context.Context, args []string) int { return a.format(o, args) })
	return c
}

func (a *app) format(o fmtOptions, args []string) int {
	if len(args) == 0 {
		args = []string{"."}
	}
	if len(args) == 1 && args[0] == "-" {
		return a.formatStdin(o)
	}
	sources := map[string][]byte{}
	var ds diag.List
	unformatted := false
	for _, file := range formatFiles(args, o.recursive, &ds) {
		src, err := limits.ReadFile(os.DirFS(filepath.Dir(file)), filepath.Base(file))
		if err != nil {
			ds = append(ds, problem("File cannot be read", "%s: %s.", file, reason(err))...)
			continue
		}
		if !config.IsVarsFile(file) { // its values may be secret
			sources[file] = src
		}
		out, fds := config.Format(src, file)
		ds = append(ds, fds...)
		if bytes.Equal(src, out) {
			continue
		}
		unformatted = true
		if o.list {
			a.out.Println(view.Printable(file))
		}
		if o.diff {
			a.out.PrintDiff(file, string(src), string(out))
		}
		if o.write && !o.check {
			if err := replaceFile(file, out, 0o644); err != nil {
				ds = append(ds, fileProblem(file, "File cannot be written", err)...)
			}
		}
	}
	a.err.PrintDiagnostics(ds, func(f string) []byte { return sources[f] })
	if code := exitCode(ds); code != exitOK {
		return code
	}
	if o.check && unformatted {
		return exitFormat
	}
	return exitOK
}

// formatFiles are the files to look at, in order.
func formatFiles(args []string, recursive bool, ds *diag.List) []string {
	var files []string
	for _, arg := range args {
		st, err := os.Stat(arg)
		switch {
		case err != nil:
			*ds = append(*ds, problem("Nothing to format", "%s: %s.", arg, reason(err))...)
		case !st.IsDir() && !config.IsFormattable(arg):
			*ds = append(*ds, problem("Nothing to format", "fmt formats *.cf.hcl, *.cfvars.hcl and *.cftest.hcl files; %s isn't one.", arg)...)
		case !st.IsDir():
			files = append(files, arg)
		default:
			names, err := config.FormatFiles(os.DirFS(arg), ".", recursive)
			if err != nil {
				*ds = append(*ds, problem("Directory cannot be read", "%s: %s.", arg, reason(err))...)
			}
			for _, n := range names {
				files = append(files, filepath.Join(arg, filepath.FromSlash(n)))
			}
		}
	}
	return files
}

func (a *app) formatStdin(o fmtOptions) int {
	src, err := limits.Read(a.Stdin)
	if err != nil {
		return a.fail(asList(err, "Standard input cannot be read"))
	}
	const name = "<stdin>"
	out, ds := config.Format(src, name)
	if ds.HasErrors() {
		a.err.PrintDiagnostics(ds, func(string) []byte { return src })
		return exitCode(ds)
	}
	same := bytes.Equal(src, out)
	switch {
	case o.diff && !same:
		a.out.PrintDiff(name, string(src), string(out))
	case !o.check && !o.diff:
		a.out.Print(string(out))
	}
	if o.check && !same {
		return exitFormat
	}
	return exitOK
}
