package linux

import (
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/clusterform/clusterform/plan/lazy"
)

// Assignments reads the variables that a shell script or an environment file sets, as far as
// they can be known without running it: `cat FILE` is what read says of that file.
func Assignments(script string, read func(path string) string) map[string]string {
	out := map[string]string{}
	parsed, err := syntax.NewParser().Parse(strings.NewReader(script), "")
	if err != nil {
		return out
	}
	for _, stmt := range parsed.Stmts {
		var list []*syntax.Assign
		switch c := stmt.Cmd.(type) {
		case *syntax.CallExpr:
			if len(c.Args) == 0 {
				list = c.Assigns
			}
		case *syntax.DeclClause:
			list = c.Args
		}
		for _, a := range list {
			if a.Name == nil {
				continue
			}
			out[a.Name.Value] = ""
			if a.Value != nil {
				out[a.Name.Value] = word(a.Value.Parts, read)
			}
		}
	}
	return out
}

var escape = lazy.Compile(`(?s)\\(.)`)

func word(parts []syntax.WordPart, read func(string) string) string {
	var b strings.Builder
	for _, p := range parts {
		switch p := p.(type) {
		case *syntax.Lit:
			b.WriteString(escape.ReplaceAllString(p.Value, "$1"))
		case *syntax.SglQuoted:
			b.WriteString(p.Value)
		case *syntax.DblQuoted:
			b.WriteString(word(p.Parts, read))
		case *syntax.CmdSubst:
			if len(p.Stmts) != 1 {
				continue
			}
			if c, ok := p.Stmts[0].Cmd.(*syntax.CallExpr); ok && len(c.Args) == 2 && c.Args[0].Lit() == "cat" {
				b.WriteString(strings.TrimRight(read(word(c.Args[1].Parts, read)), "\n"))
			}
		}
	}
	return b.String()
}
