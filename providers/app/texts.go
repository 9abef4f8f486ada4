package app

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// This file finds the strings of a block, and the addresses in them.

// text is a string in a block.
type text struct {
	name  string
	at    diag.Range
	value string
}

// silent are the arguments and blocks that call nobody.
var silent = []string{"platform", "after", "name", "dns_name", "vips", "description", "route", moveBlock}

// textsOf returns all strings of a block, also those in an attribute json, without the nested blocks of some types.
func textsOf(b providers.Body, prefix string, without []string) (out []text) {
	for _, name := range slices.Sorted(maps.Keys(b.Attrs)) {
		a := b.Attrs[name]
		if slices.Contains(silent, name) {
			continue
		}
		walk(prefix+name, a.Value, func(path, value string) {
			key := strings.TrimPrefix(path, prefix+name+".")
			out = append(out, text{path, cmp.Or(a.Items[key], a.At), value})
		})
	}
	for _, n := range b.Blocks {
		if !slices.Contains(silent, n.Type) && !slices.Contains(without, n.Type) {
			name := strings.Join(append([]string{n.Type}, n.Labels...), ".")
			out = append(out, textsOf(n.Body, prefix+name+".", nil)...)
		}
	}
	return withPorts(out)
}

var (
	hostVariable = regexp.MustCompile(`^((?:.+\.)?env\.\w+_)(?i:HOST|HOSTNAME|ADDR|ADDRESS|SERVER)$`)
	hostAndPort  = regexp.MustCompile(`^[\w.-]+:\d{1,5}$`)
)

// withPorts adds the port in a variable such as DB_PORT to the host in DB_HOST.
func withPorts(texts []text) []text {
	for i, t := range texts {
		m := hostVariable.FindStringSubmatch(t.name)
		if m == nil || t.value == "0.0.0.0" {
			continue
		}
		port, _ := providers.First(texts, func(other text) bool { return strings.EqualFold(other.name, m[1]+"PORT") })
		if address := t.value + ":" + port.value; hostAndPort.MatchString(address) {
			texts[i].value = address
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

// mentions finds the names of other kinds of platforms. It never quotes a text, which may be sensitive.
func (d *declaration) mentions(texts []text) (out []Finding) {
	texts = slices.Clone(texts)
	for i, t := range texts {
		_, texts[i].value = d.lookUp(t)
	}
	for _, k := range d.kinds {
		for _, m := range k.Mentions {
			for _, t := range texts {
				if k.Block != d.kind.Block && m.Fit != Same && m.isIn(t) {
					s := Setting{Name: t.name, At: t.at, Fit: m.Fit, Says: m.Says, Guess: true, Key: m.Pattern.String(),
						Framework: m.Framework}
					out = append(out, Finding{Setting: s, mention: true})
				}
			}
		}
	}
	return out
}

func (m Mention) isIn(t text) bool {
	return m.Field != nil && m.Field.MatchString(t.name) || len(m.matches(t.value)) > 0
}

// matches returns those of its pattern that count.
func (m Mention) matches(text string) [][]string {
	return slices.DeleteFunc(m.Pattern.FindAllStringSubmatch(text, -1), func(match []string) bool {
		return m.Except != nil && m.Except.MatchString(match[0])
	})
}

// PortKey is the key of a port on the proxies.
func PortKey(port any) string { return fmt.Sprint("port ", port) }

// addressInText matches a host, and the port after it.
var addressInText = regexp.MustCompile(`([\w.-]*[\w}])(?::(\d{1,5})\b)?`)

// hasAddress reports whether a text has a host and a port that meet a condition. A missing port is 0.
func (t text) hasAddress(is func(host string, port int) bool) bool {
	return slices.ContainsFunc(addressInText.FindAllStringSubmatch(t.value, -1), func(m []string) bool {
		port, _ := strconv.Atoi(m[2])
		return is(strings.ToLower(m[1]), port)
	})
}

// ownTexts returns the texts of an accepted block.
func (d *declaration) ownTexts() []text {
	t, _ := d.translate(d.from())
	return d.texts(t)
}
