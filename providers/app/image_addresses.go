package app

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
)

// This file finds addresses on which a task can't listen, or can't be reached.

var (
	shellPort = lazy.Compile(`\$([{(]?)(HOST|` + portName + `)\b`)
	shells    = []string{"sh", "ash", "bash", "dash", "zsh", "su"}
)

// unexpandedPort warns of $PORT in a variable, or in a command that no shell reads.
func (f *fitting) unexpandedPort() (found bool) {
	command := strings.Join(f.argv(), " ")
	programs := providers.Map(strings.Fields(command), path.Base)
	check := func(text, place string, at diag.Range) {
		var names []string
		for _, use := range shellPort.FindAllStringSubmatch(text, -1) {
			if use[1] != "{" || !slices.Contains(programs, "java") { // Spring replaces ${NAME}
				names = append(names, "$"+use[2])
			}
		}
		if len(names) == 0 {
			return
		}
		found = true
		f.ds = append(f.ds, diag.Warnf(at, "Variable isn't replaced",
			"No shell reads %s, so the program of %s gets %s as text. Write the value, or use the "+
				"variable in a command line.", place, f.block, diag.Listed(providers.SortedSet(names), 5))...)
	}
	if !f.start.InShell && !slices.ContainsFunc(programs, func(p string) bool { return slices.Contains(shells, p) }) {
		check(command, "a command that is a list", f.Command.Place(f.Image.At))
	}
	env := map[string]string{}
	maps.Copy(env, f.image.Env)
	maps.Copy(env, f.start.Env)
	for _, name := range slices.Sorted(maps.Keys(env)) {
		if !strings.HasPrefix(name, labelVariable) {
			check(env[name], "the value of "+name, f.Env.Place(f.Image.At))
		}
	}
	return found
}

// checkLoopback looks for a target on which the task listens only for itself.
func (l *listening) checkLoopback() {
	for _, t := range l.targets {
		uses := providers.Filter(slices.Concat(l.numbers, l.variables), func(m mention) bool {
			return m.listens && l.valueOf(m) == t.number
		})
		local := len(uses) > 0 && !slices.ContainsFunc(uses, func(m mention) bool { return !m.loopback })
		if local || loopbackSetting.MatchString(l.text) {
			l.ds = append(l.ds, diag.Warnf(t.at, "Task listens only on loopback",
				"The task of %s listens on localhost, where no request from outside reaches it. Make it listen "+
					"on 0.0.0.0.", l.block)...)
			return
		}
	}
}

// hostIsImplied reports whether the platform sets HOST to the name or the address of the task's host.
func (f *fitting) hostIsImplied() bool {
	_, declared := f.Env.V.Values["HOST"]
	value := f.start.Env["HOST"]
	return f.start.Sets("HOST") && !declared && (value == "" || strings.HasPrefix(value, "{{"))
}

// checkHost looks for a task that would listen on the address of its host, which its own network lacks.
func (l *listening) checkHost() {
	own := cmp.Or(l.image.Env["HOST"], l.image.Defaults["HOST"])
	listens := own == "0.0.0.0" || own == "::" || hostSetting.MatchString(l.text)
	if listens && l.hostIsImplied() && l.targets[0].fixed {
		l.ds = append(l.ds, diag.Warnf(l.Env.Place(l.Image.At), "HOST isn't the container's address",
			"The platform sets HOST to the task's host. If the task of %s listens on HOST, it fails to start. Set "+
				"HOST = \"0.0.0.0\" in env.", l.block)...)
	}
}
