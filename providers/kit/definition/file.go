package definition

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
)

// mistakes are the usual reasons why a file isn't JSON, by the text at the error.
var mistakes = []struct {
	at     *lazy.Regexp
	remedy string
}{
	{lazy.Compile(`^(//|/\*|#)`), "JSON has no comments. Remove them"},
	{lazy.Compile(`^(\{|[%$<])`), "If the file is a template, fill it in with templatefile"},
	{lazy.Compile(`^['“”‘’]`), "JSON needs straight double quotes"},
	{lazy.Compile(`^[\]}]`), "Check for a missing value, or a comma after the last item"},
	{lazy.Compile(`^\x{a0}`), "This is a non-breaking space. Replace it with a plain one"},
	{lazy.Compile(`^"`), "Check for a missing comma or colon"},
	{lazy.Compile(`^[\r\n\t]`), `Write line breaks and tabs in strings as \n and \t`},
}

var (
	yamlStart = lazy.Compile(`(?m)\A(\s*#.*\n)*\s*(---|(- )?\w+:(\s|$))`)
	fileName  = lazy.Compile(`^\S+\.json$`)
)

// Parse reads the text of the attribute json. Its error completes a sentence that starts with "json".
// It never quotes the text, which may hold passwords.
func Parse(text string) (v any, err error) {
	text = strings.TrimPrefix(text, "\ufeff")
	offset, invalid := diag.InvalidJSON([]byte(text))
	switch err = json.Unmarshal([]byte(text), &v); {
	case err == nil:
		return v, nil
	case strings.TrimSpace(text) == "":
		return nil, errors.New("is empty")
	case fileName.MatchString(text):
		return nil, fmt.Errorf("needs the content of a file, not its name. Write file(%q)", text)
	case yamlStart.MatchString(text):
		return nil, errors.New("looks like YAML. Write jsonencode(yamldecode(file(\"…\")))")
	case !invalid:
		return nil, errors.New("has a number that is too large")
	}
	before, rest, remedy := text[:offset], text[offset:], "Correct the file"
	if r, _ := utf8.DecodeRuneInString(rest); r >= utf8.RuneSelf { // it may be invisible, or look like another one
		remedy = fmt.Sprintf("The character %U isn't allowed here. Remove or replace it", r)
	}
	for _, m := range mistakes {
		if m.at.MatchString(rest) {
			remedy = m.remedy
		}
	}
	if json.Valid([]byte(before)) {
		remedy = "Remove the text after the definition, or put several definitions into a list"
	} else if rest == "" {
		remedy = "The text ends too early. Check for a missing bracket or quote"
	}
	column := len([]rune(before[strings.LastIndexByte(before, '\n')+1:])) + 1
	return nil, fmt.Errorf("isn't valid JSON at line %d, column %d. %s", strings.Count(before, "\n")+1, column, remedy)
}
