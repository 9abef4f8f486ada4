package write

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret/guess"
	"github.com/clusterform/clusterform/providers"
)

const (
	lineLength = 100 // of a list or an object in one line
	fileLines  = 3   // texts with at least this many lines get a file of their own
)

// place is the value that is being written.
type place struct {
	at     string   // where it was read: a host and a path
	within []string // types, labels and names around it, for the names of variables and files
	texts  bool     // values are texts whatever they look like, so that 4 may stand for "4"
}

// expression is the text of a value.
func (w *writer) expression(v providers.Value, s providers.AttrSchema, within []string) string {
	return w.value(v.Value, place{v.At.File, within, strings.HasPrefix(s.Type, "map of strings")})
}

func (w *writer) value(v cty.Value, p place) string {
	if v.IsMarked() {
		plain, _ := v.Unmark()
		return w.secret(plain.AsString(), p)
	}
	if names, ok := hostsIn(v); ok {
		return w.hostsNamed(names)
	}
	if id, ok := idOf(v); ok {
		return id
	}
	switch t := v.Type(); {
	case v.IsNull():
		return "null"
	case t == cty.String && (guess.Text(v.AsString()) || guess.Login(p.within[len(p.within)-1], v.AsString())):
		return w.guessed(v.AsString(), p)
	case t == cty.String:
		return w.text(v.AsString(), p)
	case t.IsObjectType() || t.IsMapType():
		var parts []string
		for it := v.ElementIterator(); it.Next(); {
			k, x := it.Element()
			inner := p
			inner.within = append(slices.Clone(p.within), k.AsString())
			text := ""
			if secretMember(p, k.AsString(), plainText(x)) {
				text = w.guessed(x.AsString(), inner)
			} else {
				text = w.value(x, inner)
			}
			parts = append(parts, key(k.AsString())+" = "+text)
		}
		return list("{", parts, "}")
	case t.IsTupleType() || t.IsListType() || t.IsSetType():
		var parts []string
		c := w.entrypoint
		for it := v.ElementIterator(); it.Next(); {
			_, x := it.Element()
			inner, word := p, plainText(x)
			inner.texts = false
			if isSecret := c.Read(word); isSecret {
				parts = append(parts, w.guessed(word, inner))
			} else {
				parts = append(parts, w.value(x, inner))
			}
		}
		return list("[", parts, "]")
	}
	return string(hclwrite.TokensForValue(v).Bytes())
}

// plainText returns the text of a string that isn't sensitive, and "" for any other value.
func plainText(v cty.Value) string {
	if v.IsMarked() || v.Type() != cty.String || v.IsNull() {
		return ""
	}
	return v.AsString()
}

var plain = regexp.MustCompile(`^(0|[1-9][0-9]{0,14}|true|false)$`)

// text writes a text, a long one into a file beside the configuration.
func (w *writer) text(s string, p place) string {
	if p.texts && plain.MatchString(s) {
		return s
	}
	if w.inline || strings.Count(s, "\n") < fileLines {
		return quoted(s)
	}
	_, from, _ := strings.Cut(p.at, ":")
	name := path.Base(from)
	if from == "" || strings.Contains(name, " ") { // a command
		name = strings.Join(p.within[max(0, len(p.within)-2):], "-")
	}
	f := File{Name: "files/" + name, Content: s}
	for n := 2; slices.ContainsFunc(w.files, func(o File) bool { return o.Name == f.Name && o.Content != s }); n++ {
		f.Name = fmt.Sprintf("files/%d-%s", n, name)
	}
	if !slices.Contains(w.files, f) {
		w.files = append(w.files, f)
	}
	return "file(" + quoted(f.Name) + ")"
}

var notInName = lazy.Compile(`[^A-Za-z0-9]+`)

// guessed is secret for a value that its block hasn't marked, because the argument may not accept a sensitive one. The
// variable is still sensitive, so that runs keep its text out of their output.
func (w *writer) guessed(value string, p place) string {
	return "nonsensitive(" + w.secret(value, p) + ")"
}

// secret declares a sensitive variable for a secret, and refers to it. Its name is as short as possible:
// marathon_secret for the secret of the credential "marathon".
func (w *writer) secret(value string, p place) string {
	v := variable{value: value, about: "A secret."}
	if host, file, ok := strings.Cut(p.at, ":"); ok {
		v.about = fmt.Sprintf("Read from %s on %s.", file, host)
	}
	for n := 2; ; n++ {
		v.name = strings.Trim(notInName.ReplaceAllString(strings.ToLower(strings.Join(p.within[max(0, len(p.within)-n):], "_")), "_"), "_")
		if !hclsyntax.ValidIdentifier(v.name) {
			v.name = "secret_" + v.name
		}
		i := slices.IndexFunc(w.variables, func(o variable) bool { return o.name == v.name })
		if i >= 0 && w.variables[i].value == value {
			return "var." + v.name
		}
		if i >= 0 && n > len(p.within) {
			v.name += "_" + strconv.Itoa(len(w.variables))
			i = -1
		}
		if i < 0 {
			w.variables = append(w.variables, v)
			return "var." + v.name
		}
	}
}

func quoted(s string) string { return Literal(cty.StringVal(s)) }

// Literal returns the expression of a value without secrets.
func Literal(v cty.Value) string { return string(hclwrite.TokensForValue(v).Bytes()) }

// endOfHeredoc is a line that ends one, wherever it stands in the text.
var endOfHeredoc = lazy.Compile(`(?m)^\s*EOT\s*$`)

// long is a text, as a heredoc where that reads better.
func long(s string) string {
	if strings.Count(s, "\n") < 2 || !strings.HasSuffix(s, "\n") || strings.ContainsAny(s, "\r\x00") || endOfHeredoc.MatchString(s) {
		return quoted(s)
	}
	return "<<EOT\n" + strings.NewReplacer("${", "$${", "%{", "%%{").Replace(s) + "EOT"
}

func key(s string) string {
	if hclsyntax.ValidIdentifier(s) && s != "for" { // that would begin a for expression
		return s
	}
	return quoted(s)
}

// list writes the parts of an object or a list, in one line if they fit.
func list(begin string, parts []string, end string) string {
	if len(parts) == 0 {
		return begin + end
	}
	blank := map[string]string{"{": " "}[begin]
	one := begin + blank + strings.Join(parts, ", ") + blank + end
	if len(one) <= lineLength && !strings.Contains(one, "\n") {
		return one
	}
	if begin == "{" {
		return begin + "\n" + strings.Join(parts, "\n") + "\n" + end
	}
	return begin + "\n" + strings.Join(parts, ",\n") + ",\n" + end
}

// idOf is the address of a block that a value refers to.
func idOf(v cty.Value) (string, bool) {
	if !v.Type().IsObjectType() || !v.Type().HasAttribute("id") || len(v.Type().AttributeTypes()) > 1 {
		return "", false
	}
	return v.GetAttr("id").AsString(), true
}
