package cli

import (
	"slices"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/plan/diag"
)

// The exit codes, in all commands.
const (
	exitOK          = 0
	exitError       = 1
	exitChanges     = 2 // plan -detailed-exitcode: changes; drift: drift
	exitFormat      = 3 // fmt -check: a file is not in its usual layout
	exitLocked      = 4
	exitUnreachable = 5
	exitStale       = 6
	exitRefused     = 7
	exitInterrupted = 130
)

// exitCodes explains the exit codes, for -help and the manual.
var exitCodes = []struct {
	code    int
	meaning string
}{
	{exitOK, "done, or nothing to do"},
	{exitError, "error"},
	{exitChanges, "changes (plan -detailed-exitcode), drift (drift), problems (status, doctor), newer packages (image outdated)"},
	{exitFormat, "files are not formatted (fmt -check)"},
	{exitLocked, "another run holds the lock of a host"},
	{exitUnreachable, "a host is unreachable"},
	{exitStale, "the plan is stale: hosts or configuration changed since it was made"},
	{exitRefused, "rejected by a check, or as unsafe"},
	{exitInterrupted, "interrupted"},
}

// exitCode is the only place that turns errors into an exit code. If there are several errors, the
// one that running again helps least decides. An interruption comes first, because it explains the
// others.
func exitCode(ds diag.List) int {
	for _, k := range []struct {
		kind diag.Kind
		code int
	}{
		{diag.Interrupted, exitInterrupted}, {diag.General, exitError}, {diag.Unreachable, exitUnreachable},
		{diag.Refused, exitRefused}, {diag.Stale, exitStale}, {diag.LockHeld, exitLocked},
	} {
		is := func(d diag.Diagnostic) bool { return d.Severity == diag.Error && d.Kind == k.kind }
		if slices.ContainsFunc(ds, is) {
			return k.code
		}
	}
	return exitOK
}

// These turn the errors of runs into diagnostics, and find the sources that they quote.
var (
	problem     = run.Problem
	fileProblem = run.FileProblem
	reason      = run.Reason
	asList      = run.Problems
	withTimeout = run.WithTimeout
	ended       = run.Ended
	sourcesOf   = run.SourcesOf
)

// fail shows diagnostics and returns their exit code.
func (a *app) fail(ds diag.List) int {
	a.err.PrintDiagnostics(ds, nil)
	return exitCode(ds)
}
