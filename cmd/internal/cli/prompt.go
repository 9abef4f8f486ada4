package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/term"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
)

// confirm asks for approval: only the answer yes continues, and only if it is typed after the question. Without
// a terminal, it returns an error that names the flag to use instead.
func (a *app) confirm(ctx context.Context, canAsk bool, question string) diag.List {
	if !canAsk || !a.interactive() {
		return problem("Nobody to ask", "This command asks for confirmation, but there is no terminal (or "+
			"-input=false or -json is set). Add -auto-approve. With apply, you can review a saved plan instead: "+
			"clusterform plan -out=FILE.")
	}
	if err := discardInput(int(a.Stdin.(*os.File).Fd())); err != nil {
		return asList(err, "Terminal cannot be used")
	}
	a.err.Print("\n" + question + "\nOnly \"yes\" goes on: ")
	line, err := a.readLine(ctx)
	if err != nil && !errors.Is(err, io.EOF) {
		return asList(err, "No answer")
	}
	if strings.TrimSpace(line) != "yes" {
		return diag.List{{Summary: "Not confirmed", Detail: "Nothing was changed."}}
	}
	return nil
}

// readLine reads a line from standard input, or gives up when ctx ends.
func (a *app) readLine(ctx context.Context) (string, error) {
	return patiently(ctx, func() (string, error) { return bufio.NewReader(a.Stdin).ReadString('\n') })
}

// patiently waits for what is typed until ctx ends. The read itself cannot be
// interrupted: it ends with the process.
func patiently(ctx context.Context, read func() (string, error)) (string, error) {
	type answer struct {
		text string
		err  error
	}
	got := make(chan answer, 1)
	go func() {
		text, err := read()
		got <- answer{text, err}
	}()
	select {
	case r := <-got:
		return r.text, r.err
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
}

// askVariable asks for the value of a variable, once: a configuration may be evaluated
// again in the same run.
func (a *app) askVariable(ctx context.Context, name, description string, sensitive bool) (string, error) {
	if ctx.Err() != nil {
		return "", context.Cause(ctx)
	}
	if text, ok := a.answers[name]; ok {
		return text, nil
	}
	text := "var." + name
	if description != "" {
		text += "\n  " + description
	}
	a.err.Print("\n" + text + "\nValue: ")
	read := a.readLine
	if sensitive {
		read = a.readHidden
	}
	text, err := read(ctx)
	if !sensitive {
		text = strings.TrimRight(text, "\r\n")
	}
	if err == nil {
		a.answers[name] = text
	}
	return text, err
}

// ask gets a passphrase, password or code for a host. Answers that aren't echoed are redacted from
// then on.
func (a *app) ask(ctx context.Context, question string, echo bool) (string, error) {
	a.err.Print(strings.TrimRight(question, ": ") + ": ")
	if echo {
		line, err := a.readLine(ctx)
		return strings.TrimRight(line, "\r\n"), err
	}
	text, err := a.readHidden(ctx)
	a.secrets.Add(secret.New(text))
	return text, err
}

// readHidden reads a line that is not shown while it is typed.
func (a *app) readHidden(ctx context.Context) (string, error) {
	f, ok := a.Stdin.(*os.File)
	if !ok {
		return "", fmt.Errorf("there is no terminal to ask on")
	}
	fd := int(f.Fd())
	before, err := term.GetState(fd)
	if err != nil {
		return "", err
	}
	text, err := patiently(ctx, func() (string, error) {
		b, err := term.ReadPassword(fd)
		return string(b), err
	})
	if ctx.Err() != nil {
		_ = term.Restore(fd, before) // otherwise the user's next input would be invisible
	}
	a.err.Print("\n")
	return text, err
}
