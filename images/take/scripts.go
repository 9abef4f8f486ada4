package take

import (
	"path"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// This file finds the programs that the shell of a shrunk image may start.

// toolbox are the packages with the commands that a command line takes for granted. Apps build such lines while they
// run, and tar starts gzip, so nothing tells which of them are needed.
var toolbox = []string{"busybox", "coreutils", "findutils", "grep", "gzip", "sed", "tar"}

// takeToolbox completes an image that has a shell.
func (a *advisor) takeToolbox() {
	isShell := func(name string) bool { n := a.find(name); return n != nil && a.present(n) }
	if !isShell("/bin/sh") && !isShell("/bin/bash") {
		return
	}
	a.cover([]Access{{Use: Executes, Path: "/bin/sh"}, {Use: Executes, Path: a.which("awk")}}, true)
	isCat := func(file string) bool { return path.Base(file) == "cat" && a.find(file) == a.find("/bin/cat") }
	for _, p := range a.packages.packages {
		// coreutils may be a metapackage.
		isToolbox := slices.Contains(toolbox, p.name) || slices.ContainsFunc(p.files, isCat)
		if !isToolbox || !slices.ContainsFunc(p.files, a.isWorking) {
			continue
		}
		a.addPackage(p)
		if p.name == "busybox" { // no package lists the links to it
			continue
		}
		a.out.Programs.List = slices.DeleteFunc(a.out.Programs.List, p.hasProgram)
	}
}

// usesOf returns the programs that a script in a directory names, also through the scripts that it includes
// and the user's own that it calls. It skips the scripts in seen.
func (a *advisor) usesOf(script, dir string, seen map[*node]bool) (out []Access) {
	commands, includes := parseScript(script)
	for _, name := range commands {
		file := a.which(name)
		if file == "" {
			continue
		}
		out = append(out, Access{Use: Executes, Path: file})
		if n := a.find(file); n != nil && n.Mode.IsRegular() && !seen[n] && !a.packaged(n) && a.isShellScript(n) {
			seen[n] = true
			out = append(out, a.usesOf(a.content(n), dir, seen)...)
		}
	}
	for _, file := range includes {
		if !path.IsAbs(file) {
			file = path.Join(dir, file)
		}
		if n := a.find(file); n != nil && n.Mode.IsRegular() && !seen[n] {
			seen[n] = true
			out = append(out, Access{Use: Opens, Path: file})
			out = append(out, a.usesOf(a.content(n), n.parent.path, seen)...)
		}
	}
	return out
}

// toolPackages have the small programs that shell scripts are made of.
var toolPackages = slices.Concat(toolbox,
	[]string{"bash", "dash", "debianutils", "diffutils", "gawk", "gettext-base", "hostname", "mawk"})

// toolsOfScripts takes the tools that the app's own scripts and those of whole packages use.
func (a *advisor) toolsOfScripts() {
	isTool, seen := map[*node]bool{}, map[*node]bool{}
	uses := a.usesOfOwnScripts(seen)
	for _, p := range a.packages.packages {
		isWhole, hasTools := slices.Contains(a.out.Packages.List, p.name), slices.Contains(toolPackages, p.name)
		if !isWhole && !hasTools {
			continue
		}
		for _, file := range p.files {
			if !a.isWorking(file) {
				continue
			}
			n := a.find(file)
			isTool[n] = isTool[n] || hasTools
			if isWhole && mayBeObject(n) && n.object() == nil && a.isShellScript(n) {
				uses = append(uses, a.usesOf(a.content(n), n.parent.path, seen)...)
			}
		}
	}
	a.cover(slices.DeleteFunc(slices.Clone(uses), func(x Access) bool { return !isTool[a.find(x.Path)] }), true)
}

// usesOfOwnScripts returns the interpreters and commands of the taken scripts that no package manager installed.
func (a *advisor) usesOfOwnScripts(seen map[*node]bool) (uses []Access) {
	for _, n := range a.sorted() {
		if !n.Mode.IsRegular() || a.isListed(n) || within(n, isInstallDir) || within(n, isEnvironment) {
			continue
		}
		isScript := mayBeObject(n) && n.object() == nil
		if isScript {
			for _, name := range a.interpreters(n) {
				uses = append(uses, Access{Use: Executes, Path: a.which(name)})
			}
		}
		if isScript && a.isShellScript(n) || path.Ext(n.Name) == ".sh" {
			uses = append(uses, a.usesOf(a.content(n), n.parent.path, seen)...)
		}
	}
	return uses
}

func (s *selection) isShellScript(n *node) bool {
	return slices.ContainsFunc(s.interpreters(n), func(name string) bool {
		return slices.Contains(shells, path.Base(name))
	})
}

var (
	shells = []string{"sh", "bash", "dash", "ash"}
	// builtins also exist as programs. Source: POSIX, "Command Search and Execution".
	builtins = []string{"[", "echo", "false", "kill", "printf", "pwd", "test", "true"}
	// wrappers start one of their arguments.
	wrappers = []string{"command", "env", "exec", "gosu", "nice", "nohup", "setpriv", "su-exec", "timeout", "xargs"}
)

// parseScript returns the commands and the included files that a script names, on all of its branches.
func parseScript(script string) (commands, includes []string) {
	file, err := syntax.NewParser().Parse(strings.NewReader(script), "")
	if err != nil {
		return nil, nil // the trace has those that ran
	}
	for n := range syntax.Preorder(file) {
		call, _ := n.(*syntax.CallExpr)
		if call == nil || len(call.Args) == 0 {
			continue
		}
		words := call.Args[:1]
		switch first := words[0].Lit(); {
		case slices.Contains(wrappers, first):
			words = call.Args
		case (first == "." || first == "source") && len(call.Args) > 1:
			includes = append(includes, call.Args[1].Lit())
		}
		for _, word := range words {
			if name := word.Lit(); name != "" && !slices.Contains(builtins, name) {
				commands = appendOnce(commands, name)
			}
		}
	}
	return commands, includes
}
