package setting

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/steps"
)

// Assigned returns the settings in a variable: its options for Java, or else the variable itself.
func Assigned(name, value string) List {
	if HoldsJavaOptions(name) {
		return Java(strings.Fields(value)...)
	}
	return List{Variable(name, value)}
}

// Variables returns the settings in variables, sorted by the names of these.
func Variables(values map[string]string) (out List) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		out = append(out, Assigned(name, values[name])...)
	}
	return out
}

// opaque returns a setting that isn't understood. Nobody knows which part of it is secret, so its
// name has only its length.
func opaque(kind Kind, raw, shown string) Setting {
	return Setting{Kind: kind, Name: fmt.Sprintf("%d characters", len(raw)), Value: raw, Raw: raw, Text: shown,
		Implied: true}
}

var (
	harmlessLine = lazy.Compile(`^(ulimit|umask|cd|\.|source|modprobe|mkdir) [\w ./-]*$`)
	firstWord    = lazy.Compile(`^(export )?[\w./\[-]+[ =]`)
)

// line returns a line that isn't understood.
func line(text string, number int) Setting {
	if harmlessLine.MatchString(text) {
		return Setting{Kind: OfShell, Name: text, Text: text, Raw: text}
	}
	return opaque(OfShell, text, fmt.Sprintf("line %d (%s…)", number, firstWord.FindString(text)))
}

// Shell reads a file that a shell sources.
func Shell(text string) List {
	file, err := syntax.NewParser().Parse(strings.NewReader(text), "")
	if err != nil {
		return EnvironmentFile(text)
	}
	values, lines := map[string]string{}, List{}
	for _, stmt := range file.Stmts {
		raw := strings.TrimSuffix(text[stmt.Pos().Offset():stmt.End().Offset()], ";")
		assigns, plain := assignments(stmt)
		for _, a := range assigns {
			if a.Naked {
				continue
			}
			name := a.Name.Value
			switch value, known, extends := evaluate(a, values); {
			case known && (!extends || HoldsJavaOptions(name)):
				values[name] = value
			case extends, HoldsJavaOptions(name):
				plain = false
			default:
				delete(values, name)
				lines = append(lines, Setting{Kind: OfEnv, Name: name, Value: raw, Text: name, Raw: raw, AnyValue: true})
			}
		}
		if !plain {
			lines = append(lines, line(raw, int(stmt.Pos().Line())))
		}
	}
	return append(Variables(values), lines...)
}

// assignments returns those of a statement, if it consists of nothing else.
func assignments(stmt *syntax.Stmt) ([]*syntax.Assign, bool) {
	switch c := stmt.Cmd.(type) {
	case *syntax.CallExpr:
		if len(c.Args) == 0 {
			return c.Assigns, true
		}
		return nil, c.Args[0].Lit() == "set" // options of the shell
	case *syntax.DeclClause:
		return c.Args, true
	}
	return nil, false
}

// evaluate returns the value of an assignment. It is known if it depends on no command and on no other
// file; extends says that it adds to a value that the variable had before this file.
func evaluate(a *syntax.Assign, values map[string]string) (value string, known, extends bool) {
	if a.Value == nil {
		return "", a.Array == nil, false
	}
	before, set := values[a.Name.Value]
	known = true
	extends = a.Append && !set
	syntax.Walk(a.Value, func(n syntax.Node) bool {
		switch n := n.(type) {
		case *syntax.CmdSubst, *syntax.ProcSubst, *syntax.ArithmExp:
			known = false
		case *syntax.ParamExp:
			_, set := values[n.Param.Value]
			own := n.Param.Value == a.Name.Value
			known = known && (set || own)
			extends = extends || own && !set
		}
		return true
	})
	if !known {
		return "", false, extends
	}
	env := expand.FuncEnviron(func(name string) string { return values[name] })
	value, err := expand.Literal(&expand.Config{Env: env}, a.Value)
	if a.Append {
		value = before + value
	}
	return value, err == nil, extends
}

var (
	// environmentLine matches an assignment with its value in double quotes, in single quotes or bare, or
	// else any line that isn't a comment.
	environmentLine = lazy.Compile(`(?m)^[ \t]*(?:(?:export +)?([A-Za-z_]\w*)[ \t]*=[ \t]*` +
		`(?:"((?:[^"\\]|\\(?s:.))*)"|'([^']*)'|((?:\\\n|.)*?))|[^#;\s].*?)[ \t\r]*$`)
	unescaped = strings.NewReplacer("\\\n", "", `\\`, `\`, `\"`, `"`, `\$`, `$`, "\\`", "`")
)

// EnvironmentFile reads a file of variables as systemd does (systemd.exec(5)).
func EnvironmentFile(text string) List {
	values, lines := map[string]string{}, List{}
	for _, m := range environmentLine.FindAllStringSubmatch(text, -1) {
		if m[1] != "" {
			values[m[1]] = unescaped.Replace(m[2]+m[4]) + m[3]
			continue
		}
		before, _, _ := strings.Cut(text, m[0])
		lines = append(lines, line(strings.TrimSpace(m[0]), 1+strings.Count(before, "\n")))
	}
	return append(Variables(values), lines...)
}

var (
	// supervision are the keys of a unit that only say how systemd follows the process, which
	// clusterform's units do in their own way.
	supervision = strings.Fields(`Description Documentation Type PIDFile RemainAfterExit ExecStop ExecReload KillMode
		Restart RestartSec SuccessExitStatus WantedBy`)
	dependencies = []string{"After", "Before", "Wants", "Requires"}
	usualTarget  = lazy.Compile(`^(network|network-online|syslog|local-fs)\.target$`)
)

// Unit reads a unit or a drop-in of systemd.
func Unit(text string) (out List) {
	for row := range strings.Lines(strings.ReplaceAll(text, "\\\n", " ")) {
		key, value, ok := strings.Cut(row, "=")
		key, value = strings.TrimSpace(key), strings.TrimSpace(value)
		switch {
		case !ok, value == "", strings.IndexAny(key, "#;") == 0, slices.Contains(supervision, key):
		case key == "Environment":
			out = append(out, unitVariables(value)...)
		case key == "ExecStart", key == "EnvironmentFile":
			out = append(out, pair(OfStarting, key, value))
		case slices.Contains(dependencies, key):
			for _, unit := range slices.DeleteFunc(strings.Fields(value), usualTarget.MatchString) {
				out = append(out, Setting{Name: key + "=" + unit, Text: key + "=" + unit})
			}
		default:
			out = append(out, Key(key, value))
		}
	}
	// No block has arguments for the lines of its unit.
	return out.Imply(func(s Setting) bool { return s.Kind == OfFile || s.Kind == OfStarting })
}

func unitVariables(text string) (out List) {
	words, err := steps.Split(text)
	if err != nil {
		return List{Variable("Environment", text)}
	}
	for _, word := range words {
		if name, value, ok := strings.Cut(word, "="); ok {
			out = append(out, Assigned(name, strings.ReplaceAll(value, "%%", "%"))...)
		}
	}
	return out
}
