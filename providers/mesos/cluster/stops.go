package cluster

import (
	"fmt"
	"slices"
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/source"
)

// stopBlock is a version on the way to the declared one, where Mesos allows no
// jump (Mesos docs/versioning.md): all masters and agents go there first.
type stopBlock struct {
	Version string                        `cf:",label"`
	Range   diag.Range                    `cf:",range"`
	Source  providers.Attr[providers.Ref] `cf:"source" doc:"a package_source with this version; default: the cluster's, which must be a repository"`
}

// at returns the block as it is at a stop. Flags that this version doesn't support yet are left out
// until the next one. Flags that it knows under an older name get that name.
func (b *Block) at(s stopBlock, v *version.Version) *Block {
	out := *b
	out.Version.V, out.Stops = s.Version, nil
	masters := *b.Masters
	masters.Flags = flagsAt(release.Master, b.Masters.Flags, v)
	if s.Source.Set {
		out.Source, masters.Source = s.Source, providers.Attr[providers.Ref]{}
	}
	out.Masters, out.Agents = &masters, slices.Clone(b.Agents)
	for i := range out.Agents {
		out.Agents[i].Flags = flagsAt(release.Agent, b.Agents[i].Flags, v)
		if s.Source.Set {
			out.Agents[i].Source = providers.Attr[providers.Ref]{}
		}
	}
	return &out
}

func flagsAt(c release.Component, given providers.Attr[map[string]string], v *version.Version) providers.Attr[map[string]string] {
	out := given
	out.V = map[string]string{}
	table := release.Flags()
	for name, value := range given.V {
		row, found := table.Lookup(c, name, v)
		if found.Accepted() {
			out.V[name] = value
			continue
		}
		for _, old := range row.OldNames {
			if _, f := table.Lookup(c, old, v); f.Accepted() {
				out.V[old] = value
				break
			}
		}
	}
	return out
}

// CheckStops checks the cluster as it would be at each stop, before any host is
// read.
func CheckStops(in *providers.Instance, b *Block, to *version.Version) diag.List {
	var ds diag.List
	for _, s := range b.Stops {
		v, err := version.NewVersion(s.Version)
		switch {
		case err != nil:
			ds = append(ds, diag.Errorf(s.Range, "Not a version", "The label of a stop must be a version, such as stop \"1.0.4\"; this is %q.", s.Version)...)
			continue
		case !v.LessThan(to):
			ds = append(ds, diag.Errorf(s.Range, "Stop isn't an intermediate version", "The cluster is declared with version %s, and %s isn't older.", to, v)...)
			continue
		}
		stop := b.at(s, v)
		c, more := New(in, stop)
		if !more.HasErrors() {
			more = c.CheckRights(stop)
		}
		for _, d := range more {
			if d.Severity == diag.Error {
				d.Detail = fmt.Sprintf("At the stop %s on the way to %s: %s", v, to, d.Detail)
				ds = append(ds, d)
			}
		}
	}
	return ds
}

// StopAt returns the block at the declared stop for v's minor version, or at v itself if a
// repository may have it; nil if there is neither.
func (c *Cluster) StopAt(b *Block, v *version.Version) *Block {
	line := func(s string) string { return strings.Join(strings.SplitN(s, ".", 3)[:2], ".") }
	for _, s := range b.Stops {
		if strings.Count(s.Version, ".") > 0 && line(s.Version) == line(v.String()) {
			at, err := version.NewVersion(s.Version)
			if err != nil {
				return nil
			}
			return b.at(s, at)
		}
	}
	pinned := slices.ContainsFunc(c.origins(), func(o process.Origin) bool {
		return o.Source != nil &&
			(o.Kind != source.APT && o.Kind != source.YUM && o.Kind != source.Repositories || o.Version != "")
	})
	if pinned {
		return nil
	}
	return b.at(stopBlock{Version: v.String()}, v)
}
