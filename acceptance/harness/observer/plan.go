package observer

import (
	"encoding/json"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Plan has the planned changes of a run. Reasons, notes, operations and diagnostics are left out:
// a mention in prose names nothing.
type Plan []change

type change struct {
	Resource     struct{ Addr, Host string }
	Path, Action string
	Deltas       []delta
	Effects      []effect
}

type delta struct {
	Field, Before, After string
	Sensitive            bool
}

type effect struct{ Kind, Object, Detail string }

// ReadPlan reads the output of a command with -json, and skips all lines but the planned changes.
// For a run that was refused, use an empty Plan: it must have changed nothing.
func ReadPlan(output string) Plan {
	var p Plan
	for text := range strings.Lines(output) {
		var line struct {
			Type   string
			Change change
		}
		if json.Unmarshal([]byte(text), &line) == nil && line.Type == "planned_change" {
			p = append(p, line.Change)
		}
	}
	return p
}

// Unnamed returns the differences between two snapshots that no change of the plan names.
func (p Plan) Unnamed(before, after Snapshot) []Difference {
	return slices.DeleteFunc(Differences(before, after), func(d Difference) bool {
		return slices.ContainsFunc(p, func(c change) bool { return c.names(d) })
	})
}

func (c change) names(d Difference) bool {
	if d.Host != "" && d.Host != c.Resource.Host {
		return false
	}
	switch d.kind {
	case address:
		return c.namesAddress(d)
	case data:
		return c.namesData(d)
	case object:
		return c.namesObject(d)
	case setting:
		return c.namesSetting(d)
	default:
		return c.namesField(d)
	}
}

// namesAddress accepts only an effect in the right direction, unless the address gains a login.
func (c change) namesAddress(d Difference) bool {
	switch {
	case Access(d.Before) == Closed:
		return c.hasEffect(d.Name, "opens", "exposes")
	case Access(d.After) == Closed:
		return c.hasEffect(d.Name, "closes")
	case Access(d.After) == Open:
		return c.hasEffect(d.Name, "exposes")
	}
	return c.hasEffect(d.Name, "protects", "closes") || c.isAbout(d.Thing) && len(c.Deltas) > 0
}

// namesData accepts a change of exactly that path, or an effect on it or on a directory above it.
// Removing the resource that holds the data isn't enough.
func (c change) namesData(d Difference) bool {
	if d.Before == "" && c.isAbout(d.Thing) {
		return true
	}
	rewrites := slices.ContainsFunc(c.Deltas, func(l delta) bool {
		return l.Field == d.Name || c.Path == d.Name && (l.Field == "content" || l.Field == "sha256")
	})
	return rewrites || c.Path == d.Name && c.Action == "delete" || c.loses(d.Name)
}

func (c change) namesObject(d Difference) bool {
	if d.Before == "" {
		return c.hasEffect(d.Name, "starts") || c.isAbout(d.Thing) && c.Action == "create"
	}
	return c.hasEffect(d.Name, "stops") || c.loses(d.Name) || c.isAbout(d.Thing) && c.Action == "delete"
}

// namesSetting accepts a delta that has the setting on the right side only, either whole or as a field
// with its value. A lost setting may also be named by an effect.
func (c change) namesSetting(d Difference) bool {
	lost := d.After == ""
	if lost && c.hasEffect(d.part, "drops") {
		return true
	}
	name, value, _ := strings.Cut(strings.TrimLeft(d.part, "-"), "=")
	return c.isAbout(d.Thing) && slices.ContainsFunc(c.Deltas, func(l delta) bool {
		with, without := l.After, l.Before
		if lost {
			with, without = without, with
		}
		if l.isField(name) {
			return l.Sensitive || value == "" || mentions(with, value)
		}
		return mentions(with, d.part) && !mentions(without, d.part)
	})
}

func (c change) namesField(d Difference) bool {
	if c.hasEffect(d.Name, "takes over", "restarts") {
		return true
	}
	if !c.isAbout(d.Thing) {
		return false
	}
	dropped := d.After == "" && c.hasEffect(d.part, "drops")
	return dropped || slices.ContainsFunc(c.Deltas, func(l delta) bool { return l.isField(d.part) })
}

func (l delta) isField(name string) bool {
	return l.Field == name || strings.HasSuffix(l.Field, "."+name) || strings.HasSuffix(l.Field, "/"+name)
}

// isAbout reports whether the change's action and deltas speak of the thing.
func (c change) isAbout(t Thing) bool {
	rest, below := strings.CutPrefix(c.Resource.Addr, t.Resource)
	declares := t.Resource != "" && below && (rest == "" || rest[0] == '.' || rest[0] == '[')
	return declares || c.Path == t.Name
}

func (c change) hasEffect(name string, kinds ...string) bool {
	return slices.ContainsFunc(c.Effects, func(e effect) bool {
		return slices.Contains(kinds, e.Kind) && mentions(e.Object, name)
	})
}

// loses reports whether an effect takes the thing away: itself, with a directory above it, or among the
// listed contents of something that is deleted.
func (c change) loses(name string) bool {
	for at := name; len(at) > 1; at = path.Dir(at) {
		if c.hasEffect(at, "deletes", "leaves behind", "sets aside") {
			return true
		}
		if !path.IsAbs(at) {
			break
		}
	}
	return slices.ContainsFunc(c.Effects, func(e effect) bool { return e.Kind == "deletes" && mentions(e.Detail, name) })
}

// mentions reports whether text has the name as a whole: "port 10001" doesn't mention "port 1000",
// and "/shop/db" mentions neither "/shop" nor "/db". A slash at the end doesn't count.
func mentions(text, name string) bool {
	const start, end = `(^|[\s"'(\[,=])`, `/?($|[\s"')\],;]|[.:](\s|$))`
	return regexp.MustCompile(start + regexp.QuoteMeta(strings.TrimSuffix(name, "/")) + end).MatchString(text)
}
