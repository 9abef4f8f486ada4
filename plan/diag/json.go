package diag

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/clusterform/clusterform/plan/lazy"
)

// InvalidJSON returns the offset of the first character that keeps a text from being one JSON value. That is the length
// of the text if it ends too early. The offsets of encoding/json differ between versions of Go.
func InvalidJSON(text []byte) (offset int, invalid bool) {
	err := json.Unmarshal(text, new(jsontext.Value), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	if syntax, is := errors.AsType[*jsontext.SyntacticError](err); is && !errors.Is(err, io.ErrUnexpectedEOF) {
		return int(syntax.ByteOffset), true
	}
	return len(text), err != nil
}

// jsonMistakes are the usual reasons why a file isn't JSON, by the text at the error.
var jsonMistakes = []struct {
	at     *lazy.Regexp
	remedy string
}{
	{lazy.Compile(`^(//|/\*|#)`), "JSON has no comments. Remove them"},
	{lazy.Compile(`^(\{|[%$<])`), "If the file is a template, fill it in with templatefile"},
	{lazy.Compile(`^['“”‘’]`), "JSON needs straight double quotes"},
	{lazy.Compile(`^[\]}]`), "Check for a missing value, or a comma after the last item"},
	{lazy.Compile(`^\x{a0}`), "This is a non-breaking space. Replace it with a plain one"},
	{lazy.Compile(`^\x{feff}`), "This is a byte order mark. Save the file as UTF-8 without one"},
	{lazy.Compile(`^(?i:true|false|null|none)\b`), "Write true, false and null in lower case"},
	{lazy.Compile(`^\\`), `Write a backslash in a string as \\`},
	{lazy.Compile(`^\.\d`), "Write a digit before the point"},
	{lazy.Compile(`^"`), "Check for a missing comma or colon"},
	{lazy.Compile(`^[\r\n\t]`), `Write line breaks and tabs in strings as \n and \t`},
}

// JSONMistake says where and why a text isn't JSON, as the end of a sentence; "" if it is. It never quotes the text,
// which may hold passwords.
func JSONMistake(text string) string {
	offset, invalid := InvalidJSON([]byte(text))
	if !invalid {
		return ""
	}
	before, rest, remedy := text[:offset], text[offset:], "Check for a missing comma, or text without double quotes"
	if r, _ := utf8.DecodeRuneInString(rest); r >= utf8.RuneSelf { // it may be invisible, or look like another one
		remedy = fmt.Sprintf("The character %U isn't allowed here. Remove or replace it", r)
	}
	for _, m := range jsonMistakes {
		if m.at.MatchString(rest) {
			remedy = m.remedy
		}
	}
	if _, invalid := InvalidJSON([]byte(before)); !invalid {
		remedy = "Remove the text after the value, or put several values into a list"
	} else if rest == "" {
		remedy = "The text ends too early. Check for a missing bracket or quote"
	}
	column := utf8.RuneCountInString(before[strings.LastIndexByte(before, '\n')+1:]) + 1
	return fmt.Sprintf("isn't valid JSON at line %d, column %d. %s", strings.Count(before, "\n")+1, column, remedy)
}
