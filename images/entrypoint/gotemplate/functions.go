package gotemplate

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/template"

	"github.com/clusterform/clusterform/images/entrypoint/rules"
)

// raw is a text that no quoting changes.
type raw string

// functions have the names and the order of arguments of Helm's. split, isTrue and atoi are those of dockerize.
var functions = template.FuncMap{
	"default": func(fallback, value any) any {
		if isSet, _ := template.IsTrue(value); isSet {
			return value
		}
		return fallback
	},
	"required": func(message, value string) (string, error) {
		if value == "" {
			return "", errors.New(message)
		}
		return value, nil
	},
	"isTrue":    func(s string) bool { return slices.Contains([]string{"true", "1", "yes", "on"}, strings.ToLower(s)) },
	"split":     split,
	"splitList": func(separator, s string) []string { return split(s, separator) },
	"join":      func(separator string, list []string) string { return strings.Join(list, separator) },
	"trim":      strings.TrimSpace,
	"lower":     strings.ToLower,
	"upper":     strings.ToUpper,
	"replace":   func(old, with, s string) string { return strings.ReplaceAll(s, old, with) },
	"contains":  func(part, s string) bool { return strings.Contains(s, part) },
	"hasPrefix": func(prefix, s string) bool { return strings.HasPrefix(s, prefix) },
	"hasSuffix": func(suffix, s string) bool { return strings.HasSuffix(s, suffix) },
	"atoi":      atoi,
	"add":       func(a, b int) int { return a + b },
	"sub":       func(a, b int) int { return a - b },
	"mul":       func(a, b int) int { return a * b },
	"raw":       func(value any) raw { return raw(fmt.Sprint(value)) },
	"quote":     func(value any) raw { return quote(fmt.Sprint(value)) },
	"toJson":    toJSON,
	"toJSON":    toJSON,
}

// split returns no item for an empty text, so that an unset list is empty.
func split(s, separator string) []string {
	if s == "" {
		return nil
	}
	return strings.Split(s, separator)
}

// atoi keeps the value out of its error: it may be a secret.
func atoi(s string) (int, error) {
	n, err := strconv.Atoi(s)
	return n, errors.Unwrap(err)
}

func quote(s string) raw { return raw(rules.JSONString(s)) }

func toJSON(value any) raw {
	switch v := value.(type) {
	case string:
		return quote(v)
	case []string:
		items := make([]string, len(v))
		for i, item := range v {
			items[i] = rules.JSONString(item)
		}
		return raw("[" + strings.Join(items, ",") + "]")
	}
	return raw(fmt.Sprint(value))
}
