package mesos

import (
	"errors"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// oldest is the lowest version that a host of the cluster has, nil where none is
// known.
func (c *deployment) oldest(facts map[string]plan.Facts) *version.Version {
	var low *version.Version
	look := func(n cluster.Node, from process.Origin) {
		if v := c.jumpOf(n, from).From(facts[n.Host.Name]); v != nil && (low == nil || v.LessThan(low)) {
			low = v
		}
	}
	for _, n := range c.Masters.Nodes {
		look(n, c.Masters.From)
	}
	for _, g := range c.Groups {
		for _, n := range g.Nodes {
			look(n, g.From)
		}
	}
	return low
}

// stops returns the passes through the versions between the installed and the declared one. If a
// required stop is neither declared nor available from the repository, there are none: the jump
// itself is refused then.
func (c *deployment) stops(b *cluster.Block, facts map[string]plan.Facts) ([]plan.Pass, diag.List) {
	from := c.oldest(facts)
	if from == nil {
		return nil, nil
	}
	path, err := release.Stops(from, c.Version)
	if err != nil {
		return nil, nil
	}
	var out []plan.Pass
	var ds diag.List
	before := from
	for _, v := range path[:len(path)-1] {
		stop := c.StopAt(b, v)
		if stop == nil {
			return nil, nil
		}
		p, more := c.variant(stop)
		if more.HasErrors() {
			return nil, nil // the jump is refused, and says which stop to declare
		}
		ds = append(ds, more...)
		why := ""
		if r, ok := errors.AsType[*release.Refusal](release.CheckUpgrade(before, c.Version)); ok {
			why = r.Why
		}
		p.Title, p.Why, p.Stop = "Mesos "+stop.Version.V, why, true
		out, before = append(out, p), v
	}
	return out, ds
}
