package image

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/entrypoint/rules"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/limits"
	"github.com/clusterform/clusterform/plan/secret/guess"
	"github.com/clusterform/clusterform/providers"
)

func (x *expander) templates() {
	for _, b := range x.b.Templates {
		text, ok := x.templateText(b)
		if !ok {
			continue
		}
		t := images.Template{Name: b.Name, At: b.Range, Content: text, To: b.To.V, Mode: bits(b.Mode), Owner: b.Owner.V,
			Path: b.Path.V, Syntax: b.Syntax.V, Keep: b.Keep.V}
		// "none" is the same as no quoting unless it overrides something, and must not rebuild the image.
		unquoted := b.unquoted(text)
		if b.Quoting.V.Quotes() {
			t.Quoting = b.Quoting.V.Quoting
		} else if b.Path.Set && (b.Quoting.Set || x.b.Envsubst != nil) {
			t.Quoting = rules.None
		} else if unquoted != nil && b.syntax() != "" && x.b.Envsubst == nil {
			t.Quoting, t.Implied, unquoted = b.syntax(), true, nil
		}
		for _, v := range b.Variables.V {
			if t.Quoting == "" && !b.Path.Set && v.Quoting == rules.None {
				v.Quoting = ""
			}
			t.Variables = append(t.Variables, v)
		}
		t.Conditional = t.HasConditions(text)
		x.r.Templates = append(x.r.Templates, t)
		x.checkSyntax(b, t)
		x.checkQuoting(b, text, unquoted)
		x.unlisted(b, text)
	}
	if e := x.b.Envsubst; e != nil {
		x.r.Envsubst = &images.Envsubst{At: e.Range}
		if len(x.b.Templates) == 0 {
			x.errorf(e.Range, "Envsubst without templates", "envsubst needs a template block.")
		}
		if e.From.Set {
			x.r.Envsubst.From = new(x.origin(e.From))
		}
	}
}

func (x *expander) templateText(t templateBlock) (text []byte, ok bool) {
	if providers.Given(t.Source.Set, t.Content.Set, t.Path.Set) != 1 {
		x.errorf(t.Range, "Unclear template", "A template has either source or content, or a path in the image.")
		return nil, false
	}
	if !t.To.Set && !t.Path.Set {
		x.errorf(t.Range, "Missing required argument", "The argument \"to\" is required: the path of the rendered file.")
		return nil, false
	}
	if !t.Source.Set {
		return []byte(t.Content.V), true
	}
	file := x.path(t.Source.V)
	text, err := limits.ReadSmall(file)
	if errors.Is(err, fs.ErrNotExist) {
		x.errorf(t.Source.At, "No such template", "The template %q is unreadable: %s doesn't exist.", t.Name, file)
	} else if err != nil {
		x.errorf(t.Source.At, "Unreadable template", "The template %q is unreadable: %v.", t.Name, err)
	}
	return text, err == nil
}

func (x *expander) checkSyntax(b templateBlock, t images.Template) {
	switch problem := t.Mistake(t.Content); {
	case t.Syntax != "" && t.Syntax != rules.Go:
		x.errorf(b.Syntax.At, "Unknown syntax", "syntax can only be %q, not %q.", rules.Go, t.Syntax)
	case problem != "":
		x.errorf(b.Source.Place(b.Content.At), "Unsuitable template", "In the template %q: %s", t.Name, problem)
	case x.b.Envsubst != nil && (t.Conditional || t.Syntax != ""):
		x.errorf(b.Range, "Envsubst has no conditions", "GNU envsubst knows neither ${NAME:+text}, ${NAME:?message} "+
			"nor Go templates. Remove the envsubst block.")
	case t.Syntax == "" && goAction.Match(t.Content):
		x.ds = append(x.ds, diag.Warnf(b.Range, "Go template isn't rendered", "The template %q has actions with .Env, "+
			"which stay as text. Set syntax = %q.", t.Name, rules.Go)...)
	}
}

var goAction = lazy.Compile(`\{\{[^}\n]*\.Env\.`)

// syntax returns the quoting that fits the rendered file, "" if there is none.
func (t templateBlock) syntax() rules.Quoting { return images.QuotingOf(t.To.V) }

// inOtherQuotes matches a string in single quotes that begins with a variable.
var inOtherQuotes = lazy.Compile(`'\$\{?\w+\}?[^'"\n]*'`)

// unquoted returns the variables without a quoting whose values could break a file of a known syntax, and the secrets
// in any other file.
func (t templateBlock) unquoted(text []byte) (names []string) {
	all := images.Template{Syntax: t.Syntax.V}.Names(text)
	for _, v := range t.Variables.V {
		_, used := slices.BinarySearch(all, v.Name)
		if used && !t.Quoting.Set && v.Quoting == "" && (t.syntax() != "" || v.File || guess.Name(v.Name)) {
			names = append(names, v.Name)
		}
	}
	return names
}

// checkQuoting warns of the variables that no default can quote.
func (x *expander) checkQuoting(t templateBlock, text []byte, names []string) {
	if t.Quoting.V.Quoting == rules.JSON && t.syntax() == rules.JavaScript && inOtherQuotes.Match(text) {
		x.ds = append(x.ds, diag.Warnf(t.Quoting.At, "Quoting doesn't fit the file", "The template %q has a "+
			"variable in single quotes, which JSON lacks, so the app would get another value. Set quoting = %q.",
			t.Name, rules.JavaScript)...)
	}
	if names == nil {
		return
	}
	remedy := `Set the quoting that fits the file, such as "json" for double quotes with backslashes`
	if t.syntax() != "" {
		remedy = "Remove the envsubst block: GNU's program can't quote"
	} else if x.b.Envsubst != nil {
		remedy += " and remove the envsubst block"
	}
	x.ds = append(x.ds, diag.Warnf(t.To.At, "Template has no quoting", "The template %q writes %s unchanged, so a "+
		"value with a quote, a # or a line break can break %s or change its meaning. %s. "+
		"To keep the values unchanged, set quoting = \"none\".",
		t.Name, strings.Join(names, ", "), path.Base(t.To.V), remedy)...)
}

// upperCase matches ${NAME} and the beginning of ${NAME:-default}.
var upperCase = lazy.Compile(`\$\{([A-Z][A-Z0-9_]*)(?:\}|:[-+?])`)

// unlisted warns of references that were probably forgotten in variables. A shell replaces them itself.
func (x *expander) unlisted(t templateBlock, text []byte) {
	if t.syntax() == rules.Shell || t.Quoting.V.Quoting == rules.Shell {
		return
	}
	listed := providers.Map(t.Variables.V, func(v images.Variable) string { return v.Name })
	var names []string
	for _, match := range upperCase.FindAllSubmatch(text, -1) {
		if name := string(match[1]); !slices.Contains(listed, name) && !slices.Contains(t.Keep.V, name) {
			names = append(names, name)
		}
	}
	if names = providers.SortedSet(names); len(names) > 0 {
		x.ds = append(x.ds, diag.Warnf(t.Variables.Place(t.Range), "Variable of a template isn't listed",
			"The template %q refers to ${%s}, which stays in the rendered file.%s Add the name to variables, "+
				"or to keep if the app replaces it.",
			t.Name, strings.Join(names, "}, ${"), diag.DidYouMean(names[0], listed))...)
	}
}
