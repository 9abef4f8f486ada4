package view

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/secret"
)

// A secret may be any word, such as true or the name of a JSON field. So in encoded JSON, only
// strings are redacted.

// object writes an object of this program as one line of JSON. The fields by which readers tell
// lines apart are never redacted.
func (s *Stream) object(v any) { s.redactedObject(v, (*secret.Set).Redact) }

func (s *Stream) redactedObject(v any, redact func(*secret.Set, string) string) {
	s.show(codec.JSON(v)+"\n", func(secrets *secret.Set, text string) string {
		return redactJSON(func(value string) string { return redact(secrets, value) }, text, "type", "@level")
	})
}

// printJSON writes encoded JSON and a newline.
func (s *Stream) printJSON(text string) {
	s.show(text+"\n", func(secrets *secret.Set, text string) string { return redactJSON(secrets.Redact, text) })
}

// redactJSON redacts the strings in encoded JSON, except the names of fields, and the values of
// the given fields of the outermost object.
func redactJSON(redact func(string) string, text string, except ...string) string {
	var out strings.Builder
	name, depth := "", 0
	for {
		begin := strings.IndexByte(text, '"')
		if begin < 0 {
			out.WriteString(text)
			return out.String()
		}
		end := begin + 1
		for ; text[end] != '"'; end++ {
			if text[end] == '\\' {
				end++
			}
		}
		word, rest := text[begin:end+1], text[end+1:]
		between := text[:begin]
		out.WriteString(between)
		depth += strings.Count(between, "{") - strings.Count(between, "}")
		if strings.HasPrefix(rest, ":") {
			name = word[1 : len(word)-1]
		} else if depth != 1 || !slices.Contains(except, name) {
			word = redactString(redact, word)
		}
		out.WriteString(word)
		text = rest
	}
}

func redactString(redact func(string) string, quoted string) string {
	var plain string
	if err := json.Unmarshal([]byte(quoted), &plain); err != nil {
		panic("view: JSON of this program cannot be read: " + err.Error())
	}
	if clean := redact(plain); clean != plain {
		return codec.JSON(clean)
	}
	return quoted
}

// Indented is a value of this program as JSON on several lines.
func Indented(v any) string {
	b, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		panic("view: a value cannot be marshalled: " + err.Error())
	}
	return string(b)
}
