package image

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/images/entrypoint/rules"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret/guess"
	"github.com/clusterform/clusterform/providers"
)

// This file expands what the entrypoint does besides templates.

type waitBlock struct {
	Range   diag.Range                         `cf:",range"`
	Address providers.Attr[string]             `cf:"address,required" reaches:"nothing" doc:"HOST:PORT, or a URL such as that of a database; an http URL must respond with a status from 200 to 399"`
	Timeout providers.Attr[providers.Duration] `cf:"timeout" doc:"time after which the container exits with status 69; default: 1m"`
}

type beforeBlock struct {
	Range   diag.Range              `cf:",range"`
	Command providers.Attr[Command] `cf:"command,required" doc:"a list of an executable and its arguments, or a command line for the image's /bin/sh"`
}

// unreplaced is the word in allow that accepts a reference in an argument that stays as text.
const unreplaced = "unreplaced"

// startup needs the stages, the configuration and the templates of the recipe.
func (x *expander) startup() {
	b, s := x.b, &x.r.Startup
	if b.Dockerfile != nil || x.ds.HasErrors() || images.HasCycles(x.r) {
		return
	}
	if s.Variables = slices.Clone(b.Variables.V); b.Init.Set {
		s.Init = &b.Init.V
	}
	declared := x.declared()
	app := slices.Concat(x.r.Config.Entrypoint, x.r.Config.Command)
	x.arguments(app, b.Entrypoint.Place(b.Command.At), declared)
	for _, before := range b.Before {
		command := before.Command.V.exec()
		if len(command) == 0 {
			x.errorf(before.Command.At, "Empty command", "Name a program, or remove the block.")
			continue
		}
		s.Before = append(s.Before, command)
		x.arguments(command, before.Command.At, declared)
	}
	for _, w := range b.Waits {
		limit := cmp.Or(w.Timeout.V.Duration, time.Minute)
		s.Waits = append(s.Waits, rules.Wait{Address: w.Address.V, Seconds: max(1, int(limit.Seconds()))})
		x.address(w.Address.V, w.Address.At, declared)
	}
	if h := b.Healthcheck; h.address() != "" {
		x.address(h.address(), h.URL.Place(h.Port.At), declared)
	}
	if b.Envsubst != nil && (len(s.Variables)+len(s.Arguments)+len(s.Before) > 0 || b.Init.V) {
		x.errorf(b.Envsubst.Range, "Envsubst only renders templates", "An init, variables in arguments, wait, before, "+
			"and health with url or port need the built-in entrypoint. Remove the envsubst block.")
	}
}

// declared returns the variables that arguments can refer to, by name.
func (x *expander) declared() map[string]images.Variable {
	all, known := map[string]images.Variable{}, imageStart(x.r)
	for name := range maps.Keys(known.Env) {
		all[name] = images.Variable{Name: name}
	}
	for _, t := range known.templates {
		for _, v := range t.Variables {
			v.Quoting = "" // that of a file
			all[v.Name] = v
		}
	}
	for _, v := range known.startup.Variables {
		all[v.Name] = v
	}
	return all
}

// replace has the entrypoint replace some variables in a text.
func (x *expander) replace(text string, at diag.Range, variables []images.Variable) {
	s := &x.r.Startup
	if problem := (images.Template{Variables: variables}).Mistake([]byte(text)); problem != "" {
		form, _, _ := strings.Cut(strings.Replace(problem, " in line 1", "", 1), " If the app")
		x.errorf(at, "Unsuitable reference", "%s", form)
	}
	s.Arguments = append(s.Arguments, text)
	for _, v := range variables {
		if !slices.ContainsFunc(s.Variables, func(other images.Variable) bool { return other.Name == v.Name }) {
			s.Variables = append(s.Variables, v)
		}
	}
}

// arguments finds the words of a command that have declared variables.
func (x *expander) arguments(command []string, at diag.Range, declared map[string]images.Variable) {
	warn := func(format string, args ...any) {
		if !slices.Contains(x.b.Allow.V, unreplaced) {
			x.ds = append(x.ds, diag.Warnf(at, "Variable in an argument stays as text", format+" If the app replaces "+
				"it, set allow = [%q].", append(args, unreplaced)...)...)
		}
	}
	for i, word := range command {
		if isCode(command, i) {
			continue
		}
		var used []images.Variable
		secret := ""
		for _, name := range rules.Names([]byte(word)) {
			switch v, isDeclared := declared[name]; {
			case isDeclared && (v.File || guess.Name(name)):
				secret = name
			case isDeclared:
				used = append(used, v)
			case name == strings.ToUpper(name) && strings.Contains(word, "${"+name):
				warn("%s isn't declared, so the app gets %q. Add the name to variables or env.", name, word)
			}
		}
		switch {
		case secret != "":
			warn("%s looks like a secret, and every user of a host sees arguments. So the app gets %q. Have it read "+
				"the variable, or a template.", secret, word)
		case used != nil && x.b.Envsubst != nil:
			warn("GNU envsubst only renders templates, so the app gets %q. Remove the envsubst block.", word)
		case used != nil:
			x.replace(word, at, used)
		}
	}
}

// codeOptions are those after which an interpreter takes code. A value must never become a part of that.
var codeOptions = map[string]*lazy.Regexp{
	"sh bash dash ash ksh zsh su runuser python pypy": lazy.Compile(`^-[A-Za-z]*c[A-Za-z]*$`),
	"node nodejs perl ruby lua":                       lazy.Compile(`^(-[A-Za-z]*[eEp]|--eval|--print)$`),
	"php":                                             lazy.Compile(`^-r$`),
}

// isCode reports whether a word of a command is the script of a shell, or other code.
func isCode(command []string, i int) bool {
	options := i
	for options > 0 && strings.HasPrefix(command[options-1], "-") {
		options--
	}
	for _, earlier := range command[:options] {
		program := strings.TrimRight(path.Base(earlier), "0123456789.")
		for programs, option := range codeOptions {
			if slices.Contains(strings.Fields(programs), program) &&
				slices.ContainsFunc(command[options:i], option.MatchString) {
				return true
			}
		}
	}
	return false
}

// address checks one that the entrypoint asks. Its variables may be secrets, since no argument shows their values.
func (x *expander) address(text string, at diag.Range, declared map[string]images.Variable) {
	var used []images.Variable
	for _, name := range rules.Names([]byte(text)) {
		v, isDeclared := declared[name]
		if used = append(used, v); !isDeclared {
			x.errorf(at, "Unknown variable", "%s isn't declared.%s Add the name to variables or env.", name,
				diag.DidYouMean(name, slices.Sorted(maps.Keys(declared))))
			return
		}
	}
	if _, valid := rules.ParseAddress(text); !valid && used == nil {
		x.errorf(at, "Invalid address", "Expected a host with a port from 1 to 65535, such as db:5432, or a URL.")
	}
	x.replace(text, at, used)
}

// address returns what the entrypoint asks as a health check, or "".
func (h *healthBlock) address() string {
	switch {
	case h == nil:
		return ""
	case h.Port.Set:
		return "localhost:" + h.Port.V
	}
	return h.URL.V
}

var localURL = lazy.Compile(`^http://(localhost|127\.0\.0\.1|0\.0\.0\.0|\[::1\])([:/]|$)`)

// healthTest returns the command of a health block, as Docker has it.
func (x *expander) healthTest(h *healthBlock) []string {
	switch {
	case h.Disable.V:
		return []string{"NONE"}
	case providers.Given(h.Command.Set, h.URL.Set, h.Port.Set) != 1:
		x.errorf(h.Range, "Unclear health check", "Set one of url, port and command, or disable = true.")
	case h.URL.Set && !localURL.MatchString(h.URL.V):
		x.errorf(h.URL.At, "Invalid URL", "Expected a URL of the container itself, such as "+
			"http://localhost:8080/health. For a server with TLS, set port instead.")
	case !h.Command.Set:
		return []string{"CMD", entrypoint.ProgramPath, rules.CheckFlag, h.address()}
	case h.Command.V.Args != nil:
		return append([]string{"CMD"}, h.Command.V.Args...)
	}
	return []string{"CMD-SHELL", h.Command.V.Line}
}
