// Package view is the only code that writes to a terminal: it renders
// diagnostics, plans, progress and results for people and, one object per line,
// for programs. Page makes a plan an HTML file for reviewers.
//
// Everything it renders comes in as data and leaves through a
// Stream, which takes the text of known secrets out of all but outputs: those are
// shown or not by their marks. It decides nothing: no exit code, no prompt, no I/O
// besides the streams it was given.
//
// It must not import the planner, the walk or the lanes to hosts and clusters. Start reading at
// Stream (stream.go), then Run (run.go), the interface a command talks to, with
// its two forms human.go and json.go; diagnostics.go and planhuman.go hold what
// users look at most.
package view
