package images

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/images/entrypoint/gotemplate"
	"github.com/clusterform/clusterform/images/entrypoint/rules"
	"github.com/clusterform/clusterform/images/take"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
)

// This file finds the files that templates stand for, and the mistakes in their texts.

// placedTemplate is a template for one file.
type placedTemplate struct {
	Template
	source string // in the image
	// original is the file of the image that is copied there, because the result replaces it.
	original string
}

// alone places a template as if it had one file.
func (t Template) alone() placedTemplate {
	if t.Path != "" && t.To == "" {
		t.To = t.Path
	}
	return placedTemplate{Template: t, source: templatesDir + "/" + t.Name}
}

func (t placedTemplate) spec() entrypoint.Template {
	return entrypoint.Template{Name: t.Name, Source: t.source, Target: t.To, Mode: uint32(mode(t.Mode, 0)),
		Owner: t.Owner, Quoting: t.Quoting, Syntax: t.Syntax, Variables: t.Variables}
}

// findTemplates places the templates of a recipe. For those with a Path, it reads the image.
func (g *Graph) findTemplates(r *Recipe, b *built) (out []placedTemplate, _ error) {
	for _, t := range r.Templates {
		if t.Path == "" {
			out = append(out, t.alone())
			continue
		}
		if g.Open == nil {
			return nil, errors.New("only a builder can read the files of a template with path")
		}
		files, err := g.Open(b.state, b.platform)
		if err != nil {
			return nil, err
		}
		image, texts := take.NewLookup(files), map[string]string{}
		for _, file := range image.Glob(t.Path) {
			texts[file] = image.Text(file)
		}
		found, ds := t.among(texts)
		if err := cmp.Or(image.Err(), ds.Err()); err != nil {
			return nil, err
		}
		for _, x := range found {
			if copies := image.Glob(take.Literal(x.To) + ".{gz,br,zst}"); copies != nil {
				return nil, diag.Errorf(t.At, "Template has a compressed copy", "Web servers would send %s instead of "+
					"the rendered file. Remove it from the image.", copies[0])
			}
		}
		out = append(out, found...)
	}
	return out, nil
}

// among places a template at the files that its Path matches. Of several, it takes those with one of its variables.
func (t Template) among(texts map[string]string) (out []placedTemplate, _ diag.List) {
	for _, file := range slices.Sorted(maps.Keys(texts)) {
		text := []byte(texts[file])
		if len(texts) > 1 && !slices.ContainsFunc(t.Names(text), t.lists) {
			continue
		}
		if problem := t.Mistake(text); problem != "" {
			return nil, diag.Errorf(t.At, "Unsuitable template", "In %s: %s", file, problem)
		}
		x := placedTemplate{Template: t, source: file}
		if t.To == "" || t.To == file {
			x.To, x.original, x.source = file, file, path.Join(templatesDir, t.Name, file)
		}
		if x.Quoting == "" {
			x.Quoting = QuotingOf(x.To)
		}
		out = append(out, x)
	}
	switch {
	case len(texts) == 0:
		return nil, diag.Errorf(t.At, "No such template", "No file of the image matches %q. Correct the path, or copy "+
			"the file into the image.", t.Path)
	case out == nil:
		return nil, diag.Errorf(t.At, "No such template", "None of the %d files that match %q refers to a variable of "+
			"the template %q. Have the build write references such as ${NAME} there.", len(texts), t.Path, t.Name)
	case len(out) > 1 && t.To != "":
		return nil, diag.Errorf(t.At, "Several files to one name", "%q matches %d templates. Remove to, so that each "+
			"is rendered in its place.", t.Path, len(out))
	}
	return out, nil
}

// Names returns those that a text refers to, sorted.
func (t Template) Names(text []byte) []string {
	names := rules.Names(text)
	if t.Syntax == rules.Go {
		more, _ := gotemplate.Names(t.Name, text) // Mistake reports it
		names = append(names, more...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (t Template) lists(name string) bool {
	return slices.ContainsFunc(t.Variables, func(v Variable) bool { return v.Name == name })
}

// shellForm matches what follows ${ in a reference of a shell. Its groups are a prefix, the name, and an operator.
var shellForm = lazy.Compile(`^([#!]?)([A-Za-z_]\w*)(?:(:?[-+?=]|[:#%/^,@])[^\n}]{0,40}\}?|\})`)

// forms calls yield for each reference to a listed variable that has an operator.
func (t Template) forms(text []byte, yield func(at int, reference, operator string)) {
	at := 0
	for i, part := range strings.Split(string(text), "${") {
		m := shellForm.FindStringSubmatch(part)
		if i > 0 && m != nil && m[1]+m[3] != "" && t.lists(m[2]) && !slices.Contains(t.Keep, m[2]) {
			yield(at-len("${"), "${"+m[0], m[1]+m[3])
		}
		at += len(part) + len("${")
	}
}

// HasConditions reports whether a text uses ${NAME:+text} or ${NAME:?text}.
func (t Template) HasConditions(text []byte) (found bool) {
	t.Keep = nil
	t.forms(text, func(_ int, _, operator string) { found = found || operator == ":+" || operator == ":?" })
	return found
}

// Mistake says in sentences what the entrypoint couldn't render in a text, or returns "".
func (t Template) Mistake(text []byte) (problem string) {
	t.forms(text, func(at int, reference, operator string) {
		if problem == "" && !slices.Contains([]string{":-", ":+", ":?"}, operator) {
			problem = fmt.Sprintf("%s in line %d isn't supported. The forms are ${NAME}, ${NAME:-default}, "+
				"${NAME:+text} and ${NAME:?message}. If the app replaces it, add the name to keep.",
				reference, 1+strings.Count(string(text[:at]), "\n"))
		}
	})
	if problem != "" || t.Syntax != rules.Go {
		return problem
	}
	names, err := gotemplate.Names(t.Name, text)
	if err != nil {
		return strings.TrimPrefix(err.Error(), "template: ") + "."
	}
	if names = slices.DeleteFunc(names, t.lists); len(names) > 0 {
		return "it reads " + strings.Join(names, ", ") + ". Add that to variables."
	}
	return ""
}

// quotings are those for files, by their extension.
var quotings = map[string]rules.Quoting{
	".json": rules.JSON, ".yaml": rules.YAML, ".yml": rules.YAML, ".sh": rules.Shell, ".bash": rules.Shell,
	".xml": rules.XML, ".toml": rules.TOML, ".properties": rules.Properties, ".env": rules.Env,
	".js": rules.JavaScript, ".mjs": rules.JavaScript, ".cjs": rules.JavaScript,
}

// QuotingOf returns the quoting that fits a rendered file, "" if there is none.
func QuotingOf(file string) rules.Quoting {
	known := quotings[strings.ToLower(path.Ext(file))]
	if known == "" && strings.HasPrefix(path.Base(file), ".env.") {
		return rules.Env
	}
	return known
}
