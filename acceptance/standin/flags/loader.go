// Package flags loads the flags of the doubles as Mesos loads its own: from
// MESOS_ variables, then from the command line, against the flag table of the
// built version, with the real messages (stout flags/flags.hpp).
//
// It belongs to the stand-in core, a test double of Apache Mesos. Start reading
// at Load.
package flags

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/daemon"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// Set is the flags of one process. The zero value is empty.
type Set struct {
	defs   map[string]release.Flag // by canonical name
	values map[string]any          // by canonical name; absent means unset
	shown  map[string]string       // canonical name -> value as /flags prints it
	name   map[string]string       // canonical name -> name it was loaded under
	// Warnings are the texts that the daemon logs right after start.
	Warnings []string
}

// Options of Load.
type Options struct {
	Component release.Component
	Build     daemon.Build
	Environ   []string          // as os.Environ
	Defaults  map[string]string // defaults that depend on the host
}

// Load reads args (without the program name). When it fails, the Set still holds
// what was read before, so that --help works.
func Load(args []string, o Options) (*Set, error) {
	s := &Set{defs: map[string]release.Flag{}, values: map[string]any{}, shown: map[string]string{}, name: map[string]string{}}
	canon := s.define(o)

	type given struct {
		name    string // as written, lower case
		value   *string
		fromEnv bool
	}
	byName := map[string][]given{}
	for _, a := range args {
		a = strings.TrimSpace(a)
		if a == "--" {
			break
		}
		if !strings.HasPrefix(a, "--") {
			continue // the daemons ignore positional arguments
		}
		name, value, has := strings.Cut(a[2:], "=")
		g := given{name: strings.ToLower(name)}
		if has {
			g.value = &value
		}
		byName[g.name] = append(byName[g.name], g)
	}
	for _, e := range o.Environ {
		key, value, _ := strings.Cut(e, "=")
		if !strings.HasPrefix(key, "MESOS_") {
			continue
		}
		name := strings.ToLower(strings.TrimPrefix(key, "MESOS_"))
		if _, known := canon[strings.TrimPrefix(name, "no-")]; !known {
			continue
		}
		if len(byName[name]) > 0 && !byName[name][0].fromEnv { // the command line wins
			continue
		}
		byName[name] = append(byName[name], given{name: name, value: &value, fromEnv: true})
	}
	for _, n := range slices.Sorted(maps.Keys(byName)) {
		for _, g := range byName[n] {
			if err := s.set(g.name, g.value, canon); err != nil {
				return s, err
			}
		}
	}
	for _, f := range release.Flags().Required(o.Component, o.Build.Parsed()) {
		if _, ok := s.values[f.Name]; !ok && f.Required && f.RequiredIf == "" {
			return s, info.Says("Flag '%s' is required, but it was not provided", f.Name)
		}
	}
	return s, nil
}

// define fills in the flags of this build with their defaults and returns every
// name that may be used, old ones included, with the flag it stands for.
func (s *Set) define(o Options) map[string]string {
	canon := map[string]string{}
	rows := release.Flags().Of(o.Component, o.Build.Parsed())
	for _, f := range rows {
		if !o.Build.Has(f.Build) || f.Platform != "" && f.Platform != "linux" {
			continue
		}
		s.defs[f.Name] = f
		canon[f.Name] = f.Name
	}
	for _, f := range rows {
		if _, ok := s.defs[f.RenamedTo]; ok && s.defs[f.Name].Name != "" {
			canon[f.Name] = f.RenamedTo
			delete(s.defs, f.Name)
		}
	}
	s.defs["help"] = release.Flag{Name: "help", Type: release.Bool}
	canon["help"] = "help"
	for name, f := range s.defs {
		def, ok := f.DefaultAt(o.Build.Parsed())
		if d, host := o.Defaults[name]; host {
			def, ok = d, true
		}
		if name == "help" {
			def, ok = "false", true
		}
		if !ok {
			continue
		}
		v, err := f.Read(def)
		if err != nil {
			panic("flag table: " + name + ": " + err.Error())
		}
		s.values[name], s.shown[name] = v, show(v, def)
	}
	return canon
}

func (s *Set) set(written string, value *string, canon map[string]string) error {
	name, negated := written, false
	if _, ok := canon[name]; !ok && strings.HasPrefix(name, "no-") {
		name, negated = strings.TrimPrefix(name, "no-"), true
	}
	to, ok := canon[name]
	if !ok {
		via := ""
		if negated {
			via = " via '" + written + "'"
		}
		return info.Says("Failed to load unknown flag '%s'%s", name, via)
	}
	if via, dup := s.name[to]; dup {
		return info.Says("Flag '%s' is already loaded via name '%s'", to, via)
	}
	f := s.defs[to]
	var text string
	switch {
	case f.Type == release.Bool && negated:
		if value != nil && *value != "" {
			return info.Says("Failed to load boolean flag '%s' via '%s' with value '%s'", name, written, *value)
		}
		text = "false"
	case f.Type == release.Bool && value == nil:
		text = "true"
	case negated:
		return info.Says("Failed to load non-boolean flag '%s' via '%s'", name, written)
	case value == nil:
		return info.Says("Failed to load non-boolean flag '%s': Missing value", name)
	default:
		text = *value
	}
	v, shown, err := s.read(f, text)
	if err != nil {
		return info.Says("Failed to load flag '%s': Failed to load value '%s': %s", name, text, err)
	}
	s.values[to], s.shown[to], s.name[to] = v, shown, written
	if negated {
		s.name[to] = name
	}
	if name != to {
		s.Warnings = append(s.Warnings, fmt.Sprintf("Loaded deprecated flag '%s'", name))
	}
	return nil
}

// keepsPath: these flags show and keep file:///path; the daemon opens the file
// later by itself.
var keepsPath = map[string]bool{"zk": true, "master": true}

func (s *Set) read(f release.Flag, text string) (any, string, error) {
	file := ""
	switch {
	case f.Type == release.Path:
		text = strings.TrimPrefix(text, "file://")
		return text, text, nil
	case keepsPath[f.Name]:
		return text, text, nil
	case strings.HasPrefix(text, "file://"):
		file = strings.TrimPrefix(text, "file://")
	case f.Type == release.PathOrJSON && strings.HasPrefix(text, "/"):
		file = text
		s.Warnings = append(s.Warnings, "Specifying an absolute filename to read a command line option out of without using 'file:// is deprecated and will be removed in a future release. Simply adding 'file://' to the beginning of the path should eliminate this warning.")
	}
	if file != "" {
		data, err := os.ReadFile(file)
		if err != nil {
			return nil, "", info.Says("Error reading file '%s': %s", file, daemon.Reason(err))
		}
		text = string(data)
	}
	v, err := f.Read(text)
	if err != nil {
		return nil, "", err
	}
	if err := protobuf(f.Name, v); err != nil {
		return nil, "", err
	}
	return v, show(v, text), nil
}

func show(v any, text string) string {
	switch x := v.(type) {
	case bool:
		return strconv.FormatBool(x)
	case int64:
		return strconv.FormatInt(x, 10)
	case float64:
		return strconv.FormatFloat(x, 'g', -1, 64)
	case time.Duration:
		return release.FormatDuration(x)
	case release.Size:
		return x.String()
	case json.RawMessage:
		return string(x)
	}
	return text
}
