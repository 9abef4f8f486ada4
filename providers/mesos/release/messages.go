package release

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// messages has what flags with JSON must hold: the fields of each message, and the values of enums.
var messages = table[struct {
	about
	Messages map[string]map[string]string
	Enums    map[string][]string
}]("messages.json")

// messageProblem says why a daemon can't read JSON as the flag's message, as the end of a sentence; "" if it can. It
// quotes nothing of the value, which may be a secret.
func (f Flag) messageProblem(text json.RawMessage) string {
	var value any
	_ = json.Unmarshal(text, &value) // it has been parsed before
	if _, isObject := value.(map[string]any); !isObject {
		return "must be a JSON object"
	}
	return fieldProblem("", f.Message, value)
}

// fieldProblem checks the value at a path as stout's protobuf.hpp does. That ignores unknown fields and nulls, takes
// one element for a list, and also reads numbers and switches from text.
func fieldProblem(path, kind string, value any) string {
	kind, repeated := strings.CutPrefix(strings.TrimSuffix(kind, "!"), "[]")
	if list, isList := value.([]any); isList && repeated {
		for i, element := range list {
			if problem := fieldProblem(fmt.Sprintf("%s[%d]", path, i), "[]"+kind, element); problem != "" {
				return problem
			}
		}
		return ""
	}
	if value == nil {
		return ""
	}
	fields, isMessage := messages().Messages[kind]
	if !isMessage {
		if want := scalarWanted(kind, value); want != "" {
			return fmt.Sprintf("needs %s in %s", want, path)
		}
		return ""
	}
	object, isObject := value.(map[string]any)
	if !isObject {
		return "needs an object in " + path
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		below := strings.TrimPrefix(path+"."+name, ".")
		if object[name] == nil && strings.HasSuffix(fields[name], "!") {
			return "lacks the required field " + below
		}
		if problem := fieldProblem(below, fields[name], object[name]); problem != "" {
			return problem
		}
	}
	return ""
}

// scalarWanted names what a value should have been, "" if it is of its kind.
func scalarWanted(kind string, value any) string {
	text, isText := value.(string)
	if isText && (kind == "number" || kind == "bool") {
		_ = json.Unmarshal([]byte(text), &value) // otherwise it stays text
	}
	_, isNumber := value.(float64)
	_, isBool := value.(bool)
	switch values, isEnum := messages().Enums[kind]; {
	case kind == "number" && !isNumber && !strings.HasSuffix(text, "Infinity"):
		return "a number"
	case kind == "bool" && !isBool:
		return "true or false"
	case kind == "text" && !isText:
		return "text in quotes"
	case isEnum && !slices.Contains(values, text):
		return alternatives(values)
	}
	return ""
}
