package cli

import (
	"context"
	"io"
	"os"

	"github.com/clusterform/clusterform/plan/debuglog"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/plan/secret/guess"
)

// debugVariable names the file of the debug log, or is one of toStderr.
const debugVariable = "CLUSTERFORM_DEBUG"

var toStderr = map[string]bool{"-": true, "1": true, "true": true}

// errorStream writes between the rows of progress.
type errorStream struct{ a *app }

func (w errorStream) Write(p []byte) (int, error) {
	w.a.err.Print(string(p))
	return len(p), nil
}

// debugging returns a context with the debug log that the environment asks for, and the function that closes it.
func (a *app) debugging(ctx context.Context) (context.Context, func(), diag.List) {
	name := a.env(debugVariable)
	if name == "" || name == "0" || name == "false" || completing(a.Args) {
		return ctx, func() {}, nil
	}
	var to io.Writer = errorStream{a}
	end := func() {}
	if !toStderr[name] {
		file, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
		if err != nil {
			return ctx, end, problem("Debug log can't be written", "%s=%s: %s. Give it a file that you may write, "+
				"or - for standard error.", debugVariable, name, reason(err))
		}
		to, end = file, func() { _ = file.Close() } // each line is written already
	}
	redact := func(text string) string { return guess.Hide(a.err.Redact(text), secret.Redacted) }
	return debuglog.Into(ctx, to, redact), end, nil
}
