package marathon

import (
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
)

// problem is one entry of "details".
type problem struct {
	Path   string   `json:"path"`
	Errors []string `json:"errors"`
}

// refusal is an answer that says no.
type refusal struct {
	status      int
	Message     string       `json:"message"`
	Details     any          `json:"details,omitempty"`
	Deployments []deployedID `json:"deployments,omitempty"`
}

func (r *refusal) Error() string { return r.Message }

func say(status int, format string, args ...any) *refusal {
	return &refusal{status: status, Message: fmt.Sprintf(format, args...)}
}

func invalid(message string, list []problem) error {
	if len(list) == 0 {
		return nil
	}
	return &refusal{status: 422, Message: message, Details: list}
}

func notValid(path, format string, args ...any) error {
	return invalid("Object is not valid", []problem{{path, []string{fmt.Sprintf(format, args...)}}})
}

// check reads v, decoded JSON, as a value of type t: it notes wrong types and
// values, drops null, writes fixed words in their usual case and fills in defaults.
// With partial, the members at the top have no defaults.
func check(t reflect.Type, v any, path string, tag reflect.StructTag, partial bool, found *[]problem) any {
	wrong := func(format string, args ...any) any {
		at := path
		if at == "" {
			at = "/"
		}
		*found = append(*found, problem{at, []string{fmt.Sprintf(format, args...)}})
		return nil
	}
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch t.Kind() {
	case reflect.Struct:
		o, ok := v.(map[string]any)
		if !ok {
			return wrong("error.expected.jsobject")
		}
		before := string(endpoint.Encode(o))
		for f := range t.Fields() {
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			at := path + "/" + name
			m, there := o[name]
			if m == nil && (f.Name != "ID" || !there) {
				delete(o, name)
				def, has := f.Tag.Lookup("def")
				switch {
				case f.Tag.Get("need") != "":
					*found = append(*found, problem{at, []string{fmt.Sprintf("'%s' is undefined on object: %s", name, before)}})
				case has && !partial:
					_ = json.Unmarshal([]byte(def), &m) // the tags are our own
					o[name] = m
				}
				continue
			}
			o[name] = check(f.Type, m, at, f.Tag, false, found)
		}
	case reflect.Slice:
		list, ok := v.([]any)
		if !ok {
			return wrong("error.expected.jsarray")
		}
		for i := range list {
			list[i] = check(t.Elem(), list[i], fmt.Sprintf("%s(%d)", path, i), "", false, found)
		}
	case reflect.Map:
		o, ok := v.(map[string]any)
		if !ok {
			return wrong("error.expected.jsobject")
		}
		for k := range o {
			o[k] = check(t.Elem(), o[k], path+"/"+k, "", false, found)
		}
	case reflect.Bool:
		if _, ok := v.(bool); !ok {
			return wrong("error.expected.jsboolean")
		}
	case reflect.Int, reflect.Float64:
		return checkNumber(t, v, tag, wrong)
	case reflect.String:
		if t == reflect.TypeFor[json.Number]() {
			return checkNumber(t, v, tag, wrong)
		}
		return checkText(v, tag, wrong)
	case reflect.Interface: // the values of env
		if _, number := v.(float64); number && strings.HasPrefix(path, "/env/") {
			return wrong("error.expected.jsobject")
		}
	}
	return v
}

func checkNumber(t reflect.Type, v any, tag reflect.StructTag, wrong func(string, ...any) any) any {
	n, ok := v.(float64)
	if !ok {
		return wrong("error.expected.jsnumber")
	}
	if t.Kind() == reflect.Int && n != math.Trunc(n) {
		return wrong("error.expected.int")
	}
	if least, err := strconv.ParseFloat(tag.Get("min"), 64); err == nil && n < least {
		return wrong("error.min")
	}
	if most, err := strconv.ParseFloat(tag.Get("max"), 64); err == nil && n > most {
		return wrong("error.max")
	}
	return v
}

func checkText(v any, tag reflect.StructTag, wrong func(string, ...any) any) any {
	s, ok := v.(string)
	if !ok {
		return wrong("error.expected.jsstring")
	}
	if p := tag.Get("pattern"); p != "" && !regexp.MustCompile(p).MatchString(s) {
		return wrong("error.pattern")
	}
	if _, err := time.Parse(time.RFC3339, s); tag.Get("date") != "" && err != nil {
		return wrong("error.expected.date.isoformat")
	}
	if e := tag.Get("enum"); e != "" {
		words := strings.Split(e, "|")
		at := slices.IndexFunc(words, func(w string) bool { return strings.EqualFold(w, s) })
		if at < 0 {
			return wrong("error.unknown.enum.literal")
		}
		return words[at]
	}
	return s
}
