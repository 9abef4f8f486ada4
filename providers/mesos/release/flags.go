package release

import (
	"slices"
	"sort"
	"strings"
	"sync"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
)

// Table has flags. It never changes and may be shared.
type Table struct {
	flags  []Flag
	byName map[Component]map[string][]int
}

// Flags has the flags of masters and agents, the environment variables of libprocess, and those of the
// packages' start wrapper.
var Flags = sync.OnceValue(func() *Table {
	raw, _ := files.ReadFile("flags.json")
	return ReadFlags(raw)
})

// ReadFlags reads a table of this form that another package embeds.
func ReadFlags(raw []byte) *Table {
	rows := read[struct {
		about
		Flags []Flag
	}](raw)
	t := &Table{flags: rows.Flags, byName: map[Component]map[string][]int{}}
	for i, f := range t.flags {
		for _, c := range t.readers(f) {
			if t.byName[c] == nil {
				t.byName[c] = map[string][]int{}
			}
			key := t.key(c, f.Name)
			t.byName[c][key] = append(t.byName[c][key], i)
		}
	}
	return t
}

func (t *Table) readers(f Flag) []Component {
	if f.Component == both {
		return []Component{Master, Agent}
	}
	return []Component{f.Component}
}

// key: flag names are case-insensitive (stout flags loader), variables are not.
func (t *Table) key(c Component, name string) string {
	if c == Env {
		return name
	}
	return strings.ToLower(name)
}

// Of returns the rows that component c reads in version v, by name. A nil
// version returns the rows of every version.
func (t *Table) Of(c Component, v *version.Version) []Flag {
	var out []Flag
	for name := range t.byName[c] {
		for _, i := range t.byName[c][name] {
			if f := t.flags[i]; v == nil || f.In(v) {
				f.Component = c
				out = append(out, f)
			}
		}
	}
	sort.Slice(out, func(i, j int) bool { return out[i].Name < out[j].Name })
	return out
}

// Required returns the flags without which component c of version v does not
// start, and those that a condition makes required (see Flag.RequiredIf).
func (t *Table) Required(c Component, v *version.Version) []Flag {
	return slices.DeleteFunc(t.Of(c, v), func(f Flag) bool {
		return f.Required && !f.RequiredSince.In(v) || !f.Required && f.RequiredIf == ""
	})
}

// Lookup finds a flag of component c by name for version v (nil: the newest).
// The Flag is the row of that name whenever there is one, even when the finding
// is NotYet or Removed; it is the zero Flag when the finding is Unknown.
func (t *Table) Lookup(c Component, name string, v *version.Version) (Flag, Finding) {
	at := Finding{Name: name, Component: c, Version: v}
	rows := t.byName[c][t.key(c, name)]
	if len(rows) == 0 {
		at.Status = Unknown
		at.Nearest = t.nearest(c, name, v)
		for _, other := range []Component{Master, Agent} {
			if _, ok := t.byName[other][strings.ToLower(name)]; ok && other != c && c != Env {
				at.OtherComponent = other
			}
		}
		return Flag{}, at
	}
	f := t.flags[rows[0]]
	for _, i := range rows { // several rows: the one that this version has
		if t.flags[i].In(v) {
			f = t.flags[i]
		}
	}
	f.Component = c
	at.Row, at.Name = f.Row, name
	if n, ok := t.row(c, f.RenamedTo); ok && n.In(v) {
		at.UseInstead = n.Name
	}
	switch {
	case f.RemovedIn.Gone(v):
		at.Status = Removed
	case !f.since(v):
		at.Status = NotYet
		for _, old := range f.OldNames {
			if o, ok := t.row(c, old); ok && o.In(v) {
				at.UseInstead = o.Name
			}
		}
	case f.DeprecatedSince.Gone(v) && at.UseInstead != "":
		at.Status = Renamed
	case f.DeprecatedSince.Gone(v):
		at.Status = Deprecated
	}
	return f, at
}

// Flag is Lookup without a finding, whose search for a similar name is slow.
func (t *Table) Flag(c Component, name string, v *version.Version) (f Flag) {
	if _, known := t.row(c, name); known {
		f, _ = t.Lookup(c, name, v)
	}
	return f
}

func (t *Table) row(c Component, name string) (Flag, bool) {
	if rows := t.byName[c][t.key(c, name)]; name != "" && len(rows) > 0 {
		return t.flags[rows[0]], true
	}
	return Flag{}, false
}

// nearest returns the name that the version reads and that may have been meant.
func (t *Table) nearest(c Component, name string, v *version.Version) string {
	key, known := t.key(c, name), []string{}
	for _, f := range t.Of(c, v) {
		if c != Env && "no-"+f.Name == key && f.Type == Bool {
			return f.Name
		}
		known = append(known, f.Name)
	}
	return diag.Suggest(key, known)
}
