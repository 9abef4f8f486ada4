package app

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers"
)

func TestVolumesThatWouldSplitTheirData(t *testing.T) {
	text := func(s string) providers.Attr[string] { return providers.Attr[string]{V: s, Set: true} }
	for _, c := range []struct {
		want string
		edit func(*Spec, *Volume)
	}{
		{"can't be shared", func(_ *Spec, v *Volume) { v.Data = text(SharedData) }},
		{"data must be", func(_ *Spec, v *Volume) { v.Data = text("cpoy") }},
		{"runs on one host", func(_ *Spec, v *Volume) { v.Node = text("w2") }},
		{"only one task", func(s *Spec, _ *Volume) { s.Overlap.V = true }},
		{"only one task", func(s *Spec, _ *Volume) { s.Move = &Move{} }},
	} {
		v := Volume{Node: text("w1")}
		v.Size.Set = true
		s := &Spec{}
		s.Volumes = []Volume{v}
		c.edit(s, &v)
		if ds := s.checkVolume(v); !ds.HasErrors() || !strings.Contains(ds[0].Detail, c.want) {
			t.Errorf("want %q, got %v", c.want, ds)
		}
	}
}

func TestAliasesOfVolumes(t *testing.T) {
	for _, c := range []struct {
		alias, want string
		sized       bool
	}{
		{"/pgdata", "", true},
		{"/pgdata", "Volume can't have aliases", false},
		{"pgdata", "Relative path of a volume", true},
		{"/logs", "Path is mounted twice", true},
	} {
		v := Volume{Path: "/data"}
		v.Size.Set, v.Aliases.Set, v.Aliases.V = c.sized, true, []string{c.alias}
		s := &Spec{}
		s.Volumes = []Volume{v, {Path: "/logs"}}
		got := ""
		for _, d := range s.checkAliases(v) {
			got += d.Summary
		}
		if got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
