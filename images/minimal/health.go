package minimal

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// healthCheck follows the programs of the image's health check. Swarm sends no traffic to a task that fails it.
func (c *chain) healthCheck() {
	config := c.t.config.Config
	h := config.Healthcheck
	if h == nil || len(h.Test) < 2 {
		return
	}
	switch h.Test[0] {
	case "CMD":
		c.command(h.Test[1], "The command of the health check", Warning)
	case "CMD-SHELL":
		shell := "/bin/sh"
		if len(config.Shell) > 0 {
			shell = config.Shell[0]
		}
		c.command(shell, "The shell of the health check", Warning)
		for _, name := range ProgramsOf(h.Test[1]) {
			// A shell also runs scripts without "#!", which the kernel rejects.
			if n, _ := c.t.lookup(c.which(name), true); n == nil || n.content == nil || n.content.script != "" {
				c.command(name, "A command of the health check", Warning)
			}
		}
	}
}

var (
	// plainBuiltins need no program.
	plainBuiltins = strings.Fields(": [ test true false echo printf read kill exit set pwd trap wait umask ulimit")
	// opaqueBuiltins can change which commands run after them, or where the shell finds these.
	opaqueBuiltins = strings.Fields(". source cd eval exec command builtin type hash alias unset")
)

// ProgramsOf returns the programs that a command line needs, up to the first part that only a shell can judge.
func ProgramsOf(line string) (names []string) {
	file, err := syntax.NewParser().Parse(strings.NewReader(line), "")
	if err != nil {
		return nil
	}
	for queue := file.Stmts; len(queue) > 0; {
		next, rest := queue[0], queue[1:]
		if pair, ok := next.Cmd.(*syntax.BinaryCmd); ok {
			if pair.Op == syntax.OrStmt && !slices.Contains([]string{"exit", "false"}, commandName(pair.Y)) {
				break // one of the two is enough
			}
			queue = append([]*syntax.Stmt{pair.X, pair.Y}, rest...)
			continue
		}
		name := commandName(next)
		if name == "" || slices.Contains(opaqueBuiltins, name) {
			break
		}
		if !slices.Contains(plainBuiltins, name) {
			names = append(names, name)
		}
		queue = rest
	}
	return names
}

// commandName returns the literal name of a simple command that sets no variables, or "".
func commandName(s *syntax.Stmt) string {
	call, ok := s.Cmd.(*syntax.CallExpr)
	if !ok || len(call.Args) == 0 || strings.ContainsAny(call.Args[0].Lit(), `~*?\`) ||
		slices.ContainsFunc(call.Assigns, func(a *syntax.Assign) bool { return a.Name.Value == "PATH" }) {
		return ""
	}
	return call.Args[0].Lit()
}
