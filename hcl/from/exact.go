package from

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/diag"
)

// Strings of HCL are text in Unicode's normal form C, and programs that print JSON replace bytes that
// aren't UTF-8. A secret that either of these would change is refused.

// originals are texts of a source that aren't in normal form.
type originals map[string]bool

func (o originals) add(text string) {
	if cty.NormalizeString(text) != text {
		o[text] = true
	}
}

// addJSON adds the strings of a valid document.
func (o originals) addJSON(document []byte) {
	tokens := json.NewDecoder(bytes.NewReader(document))
	tokens.UseNumber()
	for token, err := tokens.Token(); err == nil; token, err = tokens.Token() {
		if text, ok := token.(string); ok {
			o.add(text)
		}
	}
}

// changed reports whether a string has a line that only the normalization of an original has made.
func (o originals) changed(text string) bool {
	for original := range o {
		normal := cty.NormalizeString(original)
		for line := range strings.SplitSeq(text, "\n") {
			if strings.Contains(normal, line) && !strings.Contains(original, line) {
				return true
			}
		}
	}
	return false
}

// checkExact refuses a value with other bytes than its source has.
func (s source) checkExact(v cty.Value) diag.List {
	v, _ = v.UnmarkDeep()
	err := cty.Walk(v, func(_ cty.Path, part cty.Value) (bool, error) {
		switch {
		case part.Type() != cty.String || part.IsNull():
		case strings.ContainsRune(part.AsString(), utf8.RuneError):
			return false, errors.New("is binary data, and strings are always UTF-8 text")
		case s.originals.changed(part.AsString()):
			return false, errors.New("has characters that HCL normalizes, such as combining accents")
		}
		return true, nil
	})
	if err == nil {
		return nil
	}
	return s.errorf("The value %s, so other bytes would arrive. %s", err, useBase64)
}

const useBase64 = `Store it in base64, or read a whole file or output with format = "base64". ` +
	"A file block takes that as content_base64."
