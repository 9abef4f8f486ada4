package run

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// Problem makes a list of one error that has no place in a source.
func Problem(summary, format string, args ...any) diag.List {
	return diag.Errorf(diag.Range{}, summary, format, args...)
}

// Problems makes diagnostics of an error: those it carries, or one with the given
// summary.
func Problems(err error, summary string) diag.List {
	if err == nil {
		return nil
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, errStopped) {
		return diag.List{{Kind: diag.Interrupted, Summary: "Interrupted", Detail: "The command was interrupted."}}
	}
	if list, ok := errors.AsType[diag.List](err); ok {
		return list
	}
	return Problem(summary, "%s", Sentence(err))
}

// HostProblem is an error about one host.
func HostProblem(host string, err error) diag.Diagnostic {
	var lost *plan.UnreachableError
	switch {
	case errors.As(err, &lost) && lost.API:
		return diag.Diagnostic{Kind: diag.Unreachable, Summary: "Cluster cannot be reached",
			Detail: host + ": " + lost.Reason}
	case errors.As(err, &lost):
		return diag.Diagnostic{Kind: diag.Unreachable, Summary: "Host cannot be reached", Host: host, Detail: lost.Reason}
	case errors.Is(err, context.Canceled), errors.Is(err, errStopped):
		return diag.Diagnostic{Kind: diag.Interrupted, Summary: "Interrupted", Host: host, Detail: "The command was interrupted."}
	}
	return diag.Diagnostic{Summary: "Host failed", Host: host, Detail: Sentence(err)}
}

// HostProblems are the errors of several hosts, in the order of their names.
func HostProblems(errs map[string]error) (ds diag.List) {
	for _, host := range slices.Sorted(maps.Keys(errs)) {
		ds = append(ds, HostProblem(host, errs[host]))
	}
	return ds
}

// Sentence is what an error says, from a capital letter to a full stop.
func Sentence(err error) string {
	text := strings.TrimRight(err.Error(), ".")
	if text == "" {
		return ""
	}
	return strings.ToUpper(text[:1]) + text[1:] + "."
}

// Reason is what the operating system said, without the path that the message
// names anyway.
func Reason(err error) string {
	if pe, ok := errors.AsType[*fs.PathError](err); ok {
		return pe.Err.Error()
	}
	return err.Error()
}

// FileProblem is an error about a file of the user.
func FileProblem(file, summary string, err error) diag.List {
	return Problem(summary, "%s: %s.", file, Reason(err))
}
