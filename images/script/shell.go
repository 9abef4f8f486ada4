package script

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/clusterform/clusterform/images/entrypoint/rules"
)

// errUnknown is for a statement that the entrypoint has no means for.
var errUnknown = errors.New("unknown statement")

func isShell(program string) bool {
	return slices.Contains([]string{"sh", "bash", "dash", "ash"}, path.Base(program))
}

// script translates the text of a script. With isLast, it ends with the app.
func (t *translation) script(text string, args []string, isLast bool) error {
	file, err := syntax.NewParser().Parse(strings.NewReader(text), "")
	if err != nil {
		return err
	}
	if t.args = args; strings.Contains(text, "\r\n") {
		return errors.New("it has the line ends of Windows")
	}
	if err := t.statements(file.Stmts, isLast); err != nil {
		return err
	}
	if isLast && t.app == nil {
		return errors.New("it doesn't end with a program")
	}
	return nil
}

func (t *translation) statements(list []*syntax.Stmt, isLast bool) error {
	for i := 0; i < len(list) && t.app == nil; i++ {
		if err := t.statement(list[i], isLast && i == len(list)-1); errors.Is(err, errUnknown) {
			var text strings.Builder
			_ = syntax.NewPrinter().Print(&text, list[i]) // a builder accepts everything
			first, _, _ := strings.Cut(text.String(), "\n")
			return fmt.Errorf("line %d needs a shell: %.80s", list[i].Pos().Line(), first)
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (t *translation) statement(s *syntax.Stmt, isLast bool) error {
	call, isCall := s.Cmd.(*syntax.CallExpr)
	switch {
	case s.Background || s.Negated:
		return errUnknown
	case isCall:
		return t.call(call, s.Redirs, isLast)
	case s.Redirs != nil:
		return errUnknown
	}
	switch c := s.Cmd.(type) {
	case *syntax.DeclClause:
		if c.Variant.Value == "export" {
			return t.assign(c.Args, true)
		}
	case *syntax.BinaryCmd:
		return t.pair(c, isLast)
	case *syntax.WhileClause:
		return t.loop(c)
	case *syntax.IfClause:
		return t.choice(c, isLast)
	}
	return errUnknown
}

// builtins of a shell have no program, or none that does the same.
var builtins = strings.Fields(". source alias eval exit getopts read return shift trap ulimit umask unset wait test [")

func (t *translation) call(c *syntax.CallExpr, redirects []*syntax.Redirect, isLast bool) error {
	if len(c.Args) == 0 {
		return t.assign(c.Assigns, false)
	}
	if isRemark(c, redirects) {
		return nil
	}
	argv, err := t.words(c.Args)
	if err != nil || len(argv) == 0 {
		return errUnknown
	}
	isExec := argv[0] == "exec" && len(argv) > 1 && !strings.HasPrefix(argv[1], "-")
	if isExec || isLast {
		if err := t.assign(c.Assigns, true); err != nil {
			return err
		}
	} else if c.Assigns != nil {
		return errUnknown
	}
	switch name := path.Base(argv[0]); {
	case name == "envsubst":
		return t.envsubst(argv[1:], "", redirects)
	case redirects != nil:
		return errUnknown
	case name == ":" || name == "true":
	case name == "set":
		return t.set(argv[1:])
	case name == "cd" && len(argv) == 2 && isConstant(argv[1]) && t.Before == nil:
		t.Workdir = t.locate(argv[1])
	case (name == "." || name == "source") && len(argv) == 2 && strings.HasSuffix(argv[1], "/bin/activate"):
		dir := path.Dir(t.locate(argv[1]))
		t.Path, t.Env["VIRTUAL_ENV"] = append([]string{dir}, t.Path...), path.Dir(dir)
	case isExec:
		t.become(argv[1:])
	case slices.Contains(builtins, name) || name == "exec" || name == "cd":
		return errUnknown
	case isLast:
		t.become(argv)
	default:
		return t.prepare(argv)
	}
	return nil
}

// isRemark reports whether a command only writes to the log.
func isRemark(c *syntax.CallExpr, redirects []*syntax.Redirect) bool {
	toLog := !slices.ContainsFunc(redirects, func(r *syntax.Redirect) bool { return r.Op != syntax.DplOut })
	return len(c.Args) > 0 && slices.Contains([]string{"echo", "printf"}, c.Args[0].Lit()) && toLog
}

// only reports whether statements are nothing but remarks, and calls of one command.
func only(list []*syntax.Stmt, command string) bool {
	return !slices.ContainsFunc(list, func(s *syntax.Stmt) bool {
		c, isCall := s.Cmd.(*syntax.CallExpr)
		return !isCall || len(c.Args) == 0 || !isRemark(c, s.Redirs) && c.Args[0].Lit() != command
	})
}

func (t *translation) set(args []string) error {
	for i, arg := range args {
		switch {
		case arg == "--":
			t.args = args[i+1:]
			return nil
		case arg == "errexit" || arg[:min(1, len(arg))] == "-" && strings.Trim(arg, "-euxo") == "":
			t.stopsAtErrors = t.stopsAtErrors || strings.Contains(arg, "e")
		case arg != "pipefail" && arg != "nounset" && arg != "xtrace":
			return errUnknown
		}
	}
	return nil
}

// assign sets variables. The entrypoint can give the app a value or a default, but none that follows from another.
func (t *translation) assign(list []*syntax.Assign, exports bool) error {
	for _, a := range list {
		if a.Name == nil || a.Append || a.Array != nil || a.Index != nil {
			return errUnknown
		}
		name := a.Name.Value
		value, isLocal := t.local[name]
		if a.Naked && !isLocal {
			continue
		} else if !a.Naked {
			var err error
			if value, err = t.word(a.Value); err != nil {
				return err
			}
		}
		_, inImage := t.variable(name)
		fallback, hasDefault := strings.CutPrefix(value, "${"+name+":-")
		dirs, extendsPath := strings.CutSuffix(value, ":${PATH}")
		switch delete(t.local, name); {
		case !exports && !inImage:
			t.local[name] = value
		case name == "PATH" && extendsPath && isConstant(dirs):
			t.Path = append(strings.Split(dirs, ":"), t.Path...)
		case value == "${"+name+"}" || hasDefault && inImage:
		case hasDefault && isConstant(fallback) && strings.Index(fallback, "}") == len(fallback)-1:
			t.Env[name] = asText(strings.TrimSuffix(fallback, "}"))
		case isConstant(value):
			t.Env[name] = asText(value)
		default:
			return errUnknown
		}
	}
	return nil
}

func (t *translation) pair(c *syntax.BinaryCmd, isLast bool) error {
	switch c.Op {
	case syntax.AndStmt:
		defer func(was bool) { t.stopsAtErrors = was }(t.stopsAtErrors)
		t.stopsAtErrors = true
		return t.statements([]*syntax.Stmt{c.X, c.Y}, isLast)
	case syntax.Pipe:
		from, to := t.command(c.X), t.command(c.Y)
		if len(from) == 2 && from[0] == "cat" && len(to) > 0 && to[0] == "envsubst" {
			return t.envsubst(to[1:], from[1], c.Y.Redirs)
		}
	}
	return errUnknown
}

// command returns the words of a simple command, or nil.
func (t *translation) command(s *syntax.Stmt) []string {
	c, isCall := s.Cmd.(*syntax.CallExpr)
	if !isCall {
		return nil
	}
	argv, _ := t.words(c.Args)
	return argv
}

// loop translates one that only waits for a server.
func (t *translation) loop(c *syntax.WhileClause) error {
	if len(c.Cond) != 1 || c.Cond[0].Negated == c.Until || !only(c.Do, "sleep") {
		return errUnknown
	}
	const endless = 600 // seconds
	t.Notes = append(t.Notes, "A wait block ends the container after ten minutes; the script waits without a limit.")
	return t.wait(probed(t.command(c.Cond[0])), endless)
}

// choice translates a check for a variable, and a condition that is the same in each container.
func (t *translation) choice(c *syntax.IfClause, isLast bool) error {
	if c.Cond == nil {
		return t.statements(c.Then, isLast)
	}
	test := t.command(c.Cond[0])
	if len(c.Cond) != 1 || c.Cond[0].Negated || len(test) < 4 || test[0] != "[" {
		return errUnknown
	}
	if test = test[1 : len(test)-1]; len(test) == 3 && test[0] == "!" && test[1] == "-n" {
		test = []string{"-z", test[2]}
	}
	names := rules.Names([]byte(test[1]))
	isCheck := len(test) == 2 && test[0] == "-z" && len(names) == 1 && c.Else == nil && only(c.Then, "exit") &&
		!only(c.Then, "") && slices.Contains([]string{"${" + names[0] + "}", "${" + names[0] + ":-}"}, test[1])
	holds := false
	switch {
	case isCheck:
		t.require(names[0])
		return nil
	case !isConstant(test...):
		return errUnknown
	case len(test) == 2 && (test[0] == "-z" || test[0] == "-n"):
		holds = test[1] == "" == (test[0] == "-z")
	case len(test) == 3 && (test[1] == "=" || test[1] == "==" || test[1] == "!="):
		holds = test[0] == test[2] == (test[1] != "!=")
	default:
		return errUnknown
	}
	if strings.Contains(conditionText(c), "$1") {
		t.Notes = append(t.Notes, fmt.Sprintf("The condition in line %d is decided for the image's own command.",
			c.Pos().Line()))
	}
	if holds {
		return t.statements(c.Then, isLast)
	} else if c.Else != nil {
		return t.choice(c.Else, isLast)
	}
	return nil
}

func conditionText(c *syntax.IfClause) string {
	var text strings.Builder
	_ = syntax.NewPrinter().Print(&text, c.Cond[0]) // a builder accepts everything
	return text.String()
}

func (t *translation) require(name string) {
	if value, _ := t.variable(name); value == "" {
		t.Variables[name], t.Unset = rules.Variable{Name: name}, append(t.Unset, name)
	}
}

// words expands the arguments of a command.
func (t *translation) words(list []*syntax.Word) (out []string, _ error) {
	for _, w := range list {
		parts := w.Parts
		quoted, isQuoted := parts[0].(*syntax.DblQuoted)
		if isQuoted && len(parts) == 1 && len(quoted.Parts) == 1 {
			parts = quoted.Parts
		}
		p, isParameter := parts[0].(*syntax.ParamExp)
		isParameter = isParameter && len(parts) == 1 && p.Param != nil
		if isParameter && p.Param.Value == "@" && p.Exp == nil && p.Slice == nil {
			out = append(out, t.args...)
			continue
		}
		word, err := t.word(w)
		switch {
		case err != nil:
			return nil, err
		case hasPattern(w):
			return nil, errUnknown
		case !isParameter || isQuoted:
			out = append(out, word)
		case isConstant(word):
			out = append(out, strings.Fields(word)...)
		default:
			out = append(out, word)
			for _, name := range rules.Names([]byte(word)) {
				t.split(name)
			}
		}
	}
	return out, nil
}

// split has a variable stand for its words, as one without quotes does.
func (t *translation) split(name string) {
	v, known := t.Variables[name]
	if !known {
		v = rules.Variable{Name: name, Default: new("")}
	}
	if !strings.HasSuffix(name, "PORT") && !strings.HasSuffix(name, "HOST") { // these are always one word
		v.Split = true
		t.Variables[name] = v
	}
}

// hasPattern reports whether a shell would match a word with files.
func hasPattern(w *syntax.Word) bool {
	return w.Lit() != "[" && slices.ContainsFunc(w.Parts, func(part syntax.WordPart) bool {
		text, isText := part.(*syntax.Lit)
		return isText && (strings.ContainsAny(text.Value, "*?[{") || strings.HasPrefix(text.Value, "~"))
	})
}

// word expands a word without splitting it.
func (t *translation) word(w *syntax.Word) (string, error) {
	if w == nil {
		return "", nil
	}
	return t.parts(w.Parts)
}

func (t *translation) parts(parts []syntax.WordPart) (word string, err error) {
	for _, part := range parts {
		text := ""
		switch p := part.(type) {
		case *syntax.Lit:
			if text = strings.NewReplacer(`\$`, dollar, "$", dollar).Replace(p.Value); strings.Contains(text, `\`) {
				err = errUnknown
			}
		case *syntax.SglQuoted:
			if text = strings.ReplaceAll(p.Value, "$", dollar); p.Dollar {
				err = errUnknown
			}
		case *syntax.DblQuoted:
			text, err = t.parts(p.Parts)
		case *syntax.ParamExp:
			text, err = t.parameter(p)
		default:
			err = errUnknown
		}
		if word += text; err != nil {
			return "", err
		}
	}
	return word, nil
}

// shellsOwn are variables that only a shell has.
var shellsOwn = []string{"PWD", "RANDOM", "UID", "EUID", "PPID", "BASH_SOURCE"}

func (t *translation) parameter(p *syntax.ParamExp) (string, error) {
	if p.Param == nil || p.Excl || p.Length || p.Index != nil || p.Slice != nil || p.Repl != nil {
		return "", errUnknown
	}
	name := p.Param.Value
	value, isLocal := t.local[name]
	switch {
	case len(name) == 1 && name >= "1" && name <= "9":
		if isLocal = true; int(name[0]-'1') < len(t.args) {
			value = t.args[name[0]-'1']
		}
	case !rules.ValidName(name) || slices.Contains(shellsOwn, name):
		return "", errUnknown
	case !isLocal:
		value = "${" + name + "}"
	}
	if p.Exp == nil {
		return value, nil
	}
	text, err := t.word(p.Exp.Word)
	switch op := p.Exp.Op; {
	case err != nil || isLocal || strings.ContainsAny(strings.NewReplacer("${", "", "}", "").Replace(text), "{\n"):
	case op == syntax.DefaultUnsetOrNull || op == syntax.DefaultUnset:
		return "${" + name + ":-" + text + "}", nil
	case op == syntax.AssignUnsetOrNull || op == syntax.AssignUnset:
		t.local[name] = "${" + name + ":-" + text + "}"
		return t.local[name], nil
	case op == syntax.ErrorUnsetOrNull || op == syntax.ErrorUnset:
		t.require(name)
		return value, nil
	}
	return "", errUnknown
}
