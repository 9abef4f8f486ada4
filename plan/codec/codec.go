// Package codec turns bytes into text and back, in one way for all readers and writers. It imports nothing of the
// project.
package codec

import (
	"bytes"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"

	"github.com/docker/go-units"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
	"pault.ag/go/debian/control"
)

// UTF8 decodes what begins with a byte order mark, and returns all else as it is.
func UTF8[T string | []byte](src T) T {
	text, _, _ := transform.String(unicode.BOMOverride(transform.Nop), string(src)) // the decoders replace bad bytes
	return T(text)
}

var lineEnds = strings.NewReplacer("\r\r\n", "\n", "\r\n", "\n", "\r", "\n")

// Text is UTF8 with lines that end in LF. Every reader of a user's configuration begins with it.
func Text[T string | []byte](src T) T { return T(lineEnds.Replace(UTF8(string(src)))) }

// EndingAs gives a Text the CRLF line ends of the file that it replaces, if that has any.
func EndingAs(file, text []byte) []byte {
	if !bytes.Contains(UTF8(file), []byte("\r\n")) {
		return text
	}
	return bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n"))
}

// JSON encodes a value as encoding/json does, but leaves <, > and & readable. It panics if the value has no such form.
func JSON(v any, more ...json.Options) string {
	text, err := json.Marshal(v, jsonv1.DefaultOptionsV1(), jsontext.EscapeForHTML(false), json.JoinOptions(more...))
	if err != nil {
		panic("codec: " + err.Error())
	}
	return string(text)
}

// Size is a number of bytes for people, in the decimal units of registries and Docker.
func Size(n int64) string {
	if n < 1000 {
		return fmt.Sprint(n, " B")
	}
	return units.CustomSize("%.1f %s", float64(n), 1000, []string{"B", "kB", "MB", "GB"})
}

// Stanzas yields the fields of each paragraph of a deb822 text, by their names in lower case. An error ends it.
func Stanzas(text io.Reader) iter.Seq2[map[string]string, error] {
	return func(yield func(map[string]string, error) bool) {
		r, err := control.NewParagraphReader(text, nil)
		for err == nil {
			var p *control.Paragraph
			if p, err = r.Next(); err != nil {
				break
			}
			fields := make(map[string]string, len(p.Values))
			for name, value := range p.Values {
				fields[strings.ToLower(name)] = strings.TrimSpace(value)
			}
			if !yield(fields, nil) {
				return
			}
		}
		if !errors.Is(err, io.EOF) {
			yield(nil, err)
		}
	}
}
