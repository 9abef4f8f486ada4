package framework

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// Flag is one flag as it reaches the program; a switch of Marathon has no value.
type Flag struct {
	Value  string
	Secret bool
}

// Flags are those of one instance, by the name under which they are given: a switch that
// is turned off may have a disable_ form.
type Flags map[string]Flag

// Set sets a flag that is no secret.
func (f Flags) Set(name, value string) { f[name] = Flag{Value: value} }

// setText sets a flag that may hold a password.
func (f Flags) setText(name string, t providers.Text) { f[name] = Flag{t.Reveal(), t.Sensitive} }

// turn turns a switch on or off. A switch that is off by default isn't written, because it may
// have no disable_ form.
func (s *Software) turn(f Flags, name string, on bool, v *version.Version) {
	row, _ := s.Table().Lookup(s.Component, s.flag(name), v)
	switch def, _ := row.DefaultAt(v); {
	case s.Words:
		f.Set(name, strconv.FormatBool(on))
	case on:
		f.Set(name, "")
	case def == "true":
		f.Set("disable_"+name, "")
	}
}

// read checks the flags attribute against the table of a version and returns those that
// passed.
func (s *Software) read(given providers.Attr[providers.StringMap], v *version.Version) (Flags, diag.List) {
	out, ds := Flags{}, diag.List(nil)
	for _, k := range slices.Sorted(maps.Keys(given.V.Values)) {
		at, value, name := given.Item(k), given.V.Values[k], strings.ToLower(k)
		if use, ok := s.settings()[s.common(name)]; ok {
			ds = append(ds, diag.Errorf(at, "Flag is set elsewhere", "The flag %q of %s is set by %s. Set it there: a flag can be set only once.", k, s.Title, s.placeOf(use))...)
			continue
		}
		row, found := s.Table().Lookup(s.Component, name, v)
		if on, ok := strings.CutPrefix(name, "disable_"); ok && found.Status == release.Unknown {
			if _, of := s.Table().Lookup(s.Component, on, v); of.Accepted() {
				ds = append(ds, diag.Errorf(at, "Switch is written as true or false", "%s turns the flag %s off. Write %s = false.", k, on, on)...)
				continue
			}
		}
		switch {
		case !found.Accepted():
			ds = append(ds, diag.Errorf(at, "Unknown flag", "%s", found.Text(s.unstarted()))...)
			continue
		case found.Status != release.Known:
			ds = append(ds, diag.Advisef(at, "Flag is deprecated", "%s", found.Text(""))...)
		}
		more := s.check(row, &value, at)
		if ds = append(ds, more...); more.HasErrors() {
			continue
		}
		if row.Type == release.Bool {
			s.turn(out, row.Name, value == "true", v)
			continue
		}
		out[row.Name] = Flag{value, row.Secret || given.V.Sensitive}
	}
	return out, ds
}

// unstarted says what a wrong flag leads to.
func (s *Software) unstarted() string { return s.Title + " would fail to start." }

// check refuses a value with which the program wouldn't start, and turns a time with a unit
// into the number that the flag takes.
func (s *Software) check(row release.Flag, value *string, at diag.Range) diag.List {
	if row.Unit != "" {
		if _, err := strconv.Atoi(*value); err != nil {
			d, err := providers.ParseDuration(*value)
			if err != nil {
				return diag.Errorf(at, "Invalid value of a flag", "The flag %q takes a time: write a number and a unit, such as \"30s\", not %q.", row.Name, *value)
			}
			*value = count(d, row.Unit)
		}
	}
	if strings.ContainsAny(*value, "\n\r\x00") {
		return diag.Errorf(at, "Invalid value of a flag", "The value of the flag %q must be one line.", row.Name)
	}
	if row.Type == release.Bool && *value != "true" && *value != "false" {
		return diag.Errorf(at, "Invalid value of a flag", "The flag %q is a switch: write true or false.", row.Name)
	}
	if *value == "" {
		return diag.Errorf(at, "Invalid value of a flag", "The flag %q is empty. %s Leave it out for its default.", row.Name, s.unstarted())
	}
	if err := row.Check(*value); err != nil {
		return diag.Errorf(at, "Invalid value of a flag", "%s", err.Error()+" "+s.unstarted())
	}
	return nil
}

// count returns a duration as the number that a flag takes.
func count(d time.Duration, unit string) string {
	if unit == "ms" {
		return fmt.Sprint(d.Milliseconds())
	}
	return fmt.Sprint(int64(d.Seconds()))
}
