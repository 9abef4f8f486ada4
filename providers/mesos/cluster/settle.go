package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/providers/source"
)

// settling collects what the attributes and nested blocks of masters, or of a group of
// agents, ask for. Flags are folded once, at the end, so that the order in which they were
// collected doesn't matter.
type settling struct {
	c     *Cluster
	d     *Daemons
	given providers.Attr[map[string]string] // the attribute flags
	// byHand are the valid flags in given. joined has those of them to which clusterform had to add
	// something.
	byHand, joined settings.Flags
	list           []declared
	ds             diag.List
}

// declared is a flag that comes from an attribute or a block, whose place is at. A flag without a
// place is a default that the attribute flags can override.
type declared struct {
	name, value string
	at          diag.Range
}

func (c *Cluster) settle(d *Daemons, flags providers.Attr[map[string]string]) (*settling, diag.List) {
	given, ds := settings.Read(d.Of, flags, d.Version)
	return &settling{c: c, d: d, given: flags, byHand: given, joined: settings.Flags{}}, ds
}

func (s *settling) add(ds diag.List) { s.ds = append(s.ds, ds...) }

func (s *settling) errorf(at diag.Range, summary, detail string, args ...any) {
	s.add(diag.Errorf(at, summary, detail, args...))
}

func (s *settling) note(text string, args ...any) {
	s.d.notes = append(s.d.notes, fmt.Sprintf(text, args...))
}

// file adds a file that the daemons read when they start.
func (s *settling) file(name string, f linux.File) {
	f.Parents = true
	s.d.Files = append(s.d.Files, process.NamedFile{Name: name, File: f})
}

// set declares a flag that belongs to a block or an attribute.
func (s *settling) set(name string, value any, at diag.Range) {
	s.list = append(s.list, declared{name, fmt.Sprint(value), at})
}

// usual declares a default, which the attribute flags can override.
func (s *settling) usual(name string, value any) { s.set(name, value, diag.Range{}) }

// plain declares the flags of the attributes with the tag sets, except for those that the caller checks and declares.
func (s *settling) plain(block any, except ...string) {
	for _, a := range providers.Assignments(block) {
		if !slices.Contains(except, a.Name) {
			s.set(a.Name, a.Value, a.At)
		}
	}
}

func (s *settling) text(name string, a providers.Attr[string]) {
	if a.Set {
		s.set(name, a.V, a.At)
	}
}

func (s *settling) bool(name string, a providers.Attr[bool]) {
	if a.Set {
		s.set(name, a.V, a.At)
	}
}

// belowPrefix tells daemons from an archive where a part of them is: they look below the
// prefix that they were built for, and the archive may be unpacked elsewhere.
func (s *settling) belowPrefix(flag, dir string) {
	if from := s.d.From; fromArchive(from) && !has(s.d.environment, "MESOS_"+strings.ToUpper(flag)) {
		s.usual(flag, from.Prefix+dir)
	}
}

func fromArchive(from process.Origin) bool { return from.Source != nil && from.Kind == source.Archive }

// fold makes the flags of the daemons from everything that was collected.
func (s *settling) fold() diag.List {
	out := settings.Flags{}
	for _, f := range s.list {
		if f.at == (diag.Range{}) {
			out.Set(f.name, f.value)
		}
	}
	maps.Copy(out, s.byHand)
	maps.Copy(out, s.joined)
	for _, f := range s.list {
		switch {
		case f.at == (diag.Range{}):
			continue
		case s.byHand.Has(f.name):
			s.errorf(s.given.Item(f.name), "Flag is set elsewhere",
				"The flag %q is already set by this block (line %d), and a daemon fails to start when a flag is set twice. Remove one of the two.", f.name, f.at.Start.Line)
			continue
		}
		s.add(settings.Check(s.d.Of, f.name, f.value, f.at, s.d.Version))
		out.Set(f.name, f.value)
	}
	s.d.Flags = out
	return s.ds
}

func has(flags map[string]string, name string) bool { _, ok := flags[name]; return ok }
