package bake

import (
	"encoding/csv"
	"fmt"
	"strings"
)

// object returns a value as a map, nil if it is something else.
func object(v any) map[string]any {
	m, _ := v.(map[string]any)
	return m
}

// list returns a value as a list; a single value is a list of one.
func list(v any) []any {
	if l, ok := v.([]any); ok || v == nil {
		return l
	}
	return []any{v}
}

// text returns a value as a string, "" for null.
func text(v any) string {
	if v == nil {
		return ""
	}
	return fmt.Sprint(v)
}

// texts returns the strings of a list. Bake ignores empty ones, which conditions leave.
func texts(v any) (out []string) {
	for _, e := range list(v) {
		if text(e) != "" {
			out = append(out, text(e))
		}
	}
	return out
}

// distinct keeps the last of equal entries.
func distinct(entries []any) (out []any) {
	last := map[string]int{}
	for i, e := range entries {
		last[text(e)] = i
	}
	for i, e := range entries {
		if last[text(e)] == i {
			out = append(out, e)
		}
	}
	return out
}

// options is an entry of a list such as cache-to, which is an object or a text like type=local,dest=out.
type options map[string]string

// optionsOf returns the entries of a list. bare is the key of an entry that is only a value.
func optionsOf(v any, bare string) (out []options) {
	for _, entry := range list(v) {
		o := options{}
		for key, value := range object(entry) {
			if value != nil {
				o[key] = text(value)
			}
		}
		if line, isText := entry.(string); isText && line != "" {
			fields, err := csv.NewReader(strings.NewReader(line)).Read()
			if err != nil {
				fields = strings.Split(line, ",")
			}
			for _, field := range fields {
				key, value, isPair := strings.Cut(field, "=")
				if !isPair {
					key, value = bare, field
				}
				o[strings.TrimSpace(key)] = value
			}
		}
		if len(o) > 0 {
			out = append(out, o)
		}
	}
	return out
}

// take removes the keys, and returns the first value that isn't empty.
func (o options) take(keys ...string) (value string) {
	for _, key := range keys {
		if value == "" {
			value = o[key]
		}
		delete(o, key)
	}
	return value
}
