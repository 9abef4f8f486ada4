package app

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
)

// This file finds the strings of a block, and the addresses in them.

// Text is a string in a block.
type Text struct {
	Name  string
	At    diag.Range
	Value string
}

// isImage reports whether it is the name of an image, which nodes resolve.
func (t Text) isImage() bool { return strings.HasSuffix("."+t.Name, ".image") }

// silent are the arguments and blocks that call nobody.
var silent = []string{"platform", "after", "name", "dns_name", "vips", "description", "route", moveBlock}

// TextsOf returns all strings of a block, also those in an attribute json, without the nested blocks of some types.
func TextsOf(b providers.Body, prefix string, without []string) (out []Text) {
	for _, name := range slices.Sorted(maps.Keys(b.Attrs)) {
		a := b.Attrs[name]
		if slices.Contains(silent, name) {
			continue
		}
		walk(prefix+name, a.Value, func(path, value string) {
			key := strings.TrimPrefix(path, prefix+name+".")
			out = append(out, Text{path, cmp.Or(a.Items[key], a.At), value})
		})
	}
	for _, n := range b.Blocks {
		if !slices.Contains(silent, n.Type) && !slices.Contains(without, n.Type) {
			name := strings.Join(append([]string{n.Type}, n.Labels...), ".")
			out = append(out, TextsOf(n.Body, prefix+name+".", nil)...)
		}
	}
	return WithPorts(out)
}

var (
	hostVariable = lazy.Compile(`^((?:.+\.)?env\.\w+_)(?i:HOST|HOSTNAME|ADDR|ADDRESS|SERVER)$`)
	hostAndPort  = lazy.Compile(`^[\w.-]+:\d{1,5}$`)
)

// WithPorts adds the port in a variable such as DB_PORT to the host in DB_HOST.
func WithPorts(texts []Text) []Text {
	for i, t := range texts {
		m := hostVariable.FindStringSubmatch(t.Name)
		if m == nil || t.Value == "0.0.0.0" {
			continue
		}
		port, _ := providers.First(texts, func(other Text) bool { return strings.EqualFold(other.Name, m[1]+"PORT") })
		if address := t.Value + ":" + port.Value; hostAndPort.MatchString(address) {
			texts[i].Value = address
		}
	}
	return texts
}

// walk finds the strings of a value. A list of strings is one text, as in a command line.
func walk(path string, v cty.Value, found func(path, value string)) {
	v, _ = v.Unmark()
	var inner ctyjson.SimpleJSONValue
	switch all := entries(v); {
	case v.IsNull() || !v.IsKnown():
	case v.Type() == cty.String && strings.HasSuffix(path, ".json") &&
		json.Unmarshal([]byte(v.AsString()), &inner) == nil:
		walk(strings.TrimSuffix(path, ".json"), inner.Value, found)
	case v.Type() == cty.String:
		found(path, v.AsString())
	case v.Type() == cty.Number && strings.Contains(path, "env."): // as adopt writes DB_PORT
		found(path, v.AsBigFloat().Text('g', 10))
	case path == "image" && all != nil: // an image block
		walk(path, all["ref"], found)
	case all != nil:
		for _, name := range slices.Sorted(maps.Keys(all)) {
			walk(path+"."+name, all[name], found)
		}
	case isList(v):
		var words []string
		for _, item := range elements(v) {
			walk(path, item, func(_, value string) { words = append(words, value) })
		}
		found(path, strings.Join(words, " "))
	}
}

// mentions finds the names of other kinds of platforms. Only Given quotes a text, which may be sensitive.
func (d *Declaration) mentions(texts []Text) (out []Finding) {
	texts = slices.Clone(texts)
	for i, t := range texts {
		_, texts[i].Value = d.LookUp(t)
	}
	for _, k := range d.Kinds {
		for _, m := range k.Mentions {
			for _, t := range texts {
				if k.Block != d.Kind.Block && m.Fit != Same && m.isIn(t) {
					s := Setting{Name: t.Name, At: t.At, Given: t.Quote(m.Matches(t.Value)), Guess: true,
						Key: m.Pattern.String()}.Judged(m.Equal)
					out = append(out, Finding{Setting: s, mention: true})
				}
			}
		}
	}
	return out
}

func (m Mention) isIn(t Text) bool {
	return m.Field != nil && m.Field.MatchString(t.Name) || len(m.Matches(t.Value)) > 0
}

// Quote returns the matches in a text for people, or without any the whole text. They are sensitive if the text looks
// like a secret, unless they follow the login of a URL.
func (t Text) Quote(matches [][]string) string {
	words := providers.Map(matches, func(match []string) string {
		word := strings.TrimPrefix(strings.Trim(match[0], delimiters), "//")
		if strings.Count(word, "/") == 1 {
			return strings.TrimSuffix(word, "/") // a path follows the name
		}
		return word
	})
	if len(words) == 0 {
		words = []string{t.Value}
	}
	login := strings.LastIndexByte(t.Value, '@') + 1
	inLogin := slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(t.Value[login:], word) })
	if providers.LikelySecret(t.Name, t.Value[login:]) || inLogin && providers.LikelySecret(t.Name, t.Value) {
		return secret.Redacted
	}
	return strings.Join(slices.Compact(words), ", ")
}

// delimiters are what a Mention may match around a name.
const delimiters = " \t\n\"'`,;:=@.()[]{}<>|&?#"

// Matches returns those of its pattern that count.
func (m Mention) Matches(text string) [][]string {
	return slices.DeleteFunc(m.Pattern.FindAllStringSubmatch(text, -1), func(match []string) bool {
		return m.Except != nil && m.Except.MatchString(match[0])
	})
}

// PortKey is the key of a port on the proxies.
func PortKey(port any) string { return fmt.Sprint("port ", port) }

// AddressInText matches a host, and the port after it.
var AddressInText = lazy.Compile(`([\w.-]*[\w}])(?::(\d{1,5})\b)?`)

// HasAddress reports whether a text has a host and a port that meet a condition. A missing port is 0.
func (t Text) HasAddress(is func(host string, port int) bool) bool {
	return slices.ContainsFunc(AddressInText.FindAllStringSubmatch(t.Value, -1), func(m []string) bool {
		port, _ := strconv.Atoi(m[2])
		return is(strings.ToLower(m[1]), port)
	})
}

// OwnTexts returns the texts of an accepted block.
func (d *Declaration) OwnTexts() []Text {
	t, _ := d.Translate(d.from())
	return d.Texts(t)
}
