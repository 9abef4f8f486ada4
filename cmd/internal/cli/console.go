package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/clusterform/clusterform/hcl/eval"
)

func (a *app) consoleCommand() *cobra.Command {
	var f loadFlags
	c := &cobra.Command{Use: "console [DIR]", Short: "Evaluates expressions of the configuration",
		Args: argsBetween(0, 1, "at most one directory"),
		Long: `Evaluates expressions with the variables, locals, blocks and functions of a
configuration. On a terminal it prompts for them (up and down recall earlier ones,
tab completes names, ^D or exit ends it); from a pipe it reads one expression per
line. It contacts no host.`,
		Example: `  clusterform console
  echo 'cidrhost("10.0.1.0/24", 10)' | clusterform console`}
	f.register(c.Flags())
	c.RunE = a.run(func(ctx context.Context, args []string) int {
		f.input = f.input && a.interactive()
		res, code := a.loaded(ctx, f, dirOf(args), true)
		if code != exitOK {
			return code
		}
		if a.interactive() && a.out.TTY {
			return a.repl(ctx, res)
		}
		return a.lines(res)
	})
	return c
}

// lines evaluates one expression per line.
func (a *app) lines(res *eval.Result) int {
	code := exitOK
	in := bufio.NewScanner(a.Stdin)
	in.Buffer(nil, 1<<20)
	for in.Scan() {
		if c := a.evaluate(res, in.Text()); c != exitOK {
			code = c
		}
	}
	if err := in.Err(); err != nil {
		return a.fail(asList(err, "Standard input cannot be read"))
	}
	return code
}

func (a *app) evaluate(res *eval.Result, text string) int {
	if text = strings.TrimSpace(text); text == "" {
		return exitOK
	}
	v, ds := res.Eval(text)
	a.err.PrintDiagnostics(ds, sourcesOf(res))
	if ds.HasErrors() {
		return exitCode(ds)
	}
	a.out.Reveal(literal(v) + "\n")
	return exitOK
}

// repl asks for expressions on a terminal.
func (a *app) repl(ctx context.Context, res *eval.Result) int {
	in := a.Stdin.(*os.File) // interactive says so
	nodes, _ := res.Graph()
	for ctx.Err() == nil {
		line, err := a.editLine(in, nodes)
		switch {
		case errors.Is(err, io.EOF):
			return exitOK
		case err != nil:
			return a.fail(asList(err, "Standard input cannot be read"))
		}
		switch strings.TrimSpace(line) {
		case "exit", "quit":
			return exitOK
		}
		a.evaluate(res, line)
	}
	return exitInterrupted
}

// editLine reads one line with the editor of x/term. The terminal is in raw mode only while the
// line is edited, so other output needs no special care.
func (a *app) editLine(in *os.File, names []string) (string, error) {
	old, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return "", err
	}
	defer func() { _ = term.Restore(int(in.Fd()), old) }()
	if a.editor == nil {
		a.editor = term.NewTerminal(struct {
			io.Reader
			io.Writer
		}{in, a.out}, "> ")
		a.editor.AutoCompleteCallback = func(line string, pos int, key rune) (string, int, bool) {
			return complete(names, line, pos, key)
		}
	}
	if a.out.Columns != nil {
		if w := a.out.Columns(); w > 0 {
			_ = a.editor.SetSize(w, 24)
		}
	}
	return a.editor.ReadLine()
}

// complete extends the word before the cursor by what all names that begin with it have in common.
func complete(names []string, line string, pos int, key rune) (string, int, bool) {
	if key != '\t' {
		return "", 0, false
	}
	start := strings.LastIndexAny(line[:pos], " ([{,=!?:\"") + 1
	word := line[start:pos]
	common := ""
	for _, n := range names {
		if word != "" && strings.HasPrefix(n, word) {
			common = cmp.Or(common, n)
			for !strings.HasPrefix(n, common) {
				common = common[:len(common)-1]
			}
		}
	}
	if len(common) <= len(word) {
		return line, pos, true
	}
	return line[:start] + common + line[pos:], start + len(common), true
}
