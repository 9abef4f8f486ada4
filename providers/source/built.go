package source

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/distro"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// Built is the result of a Build, unpacked into its prefix. It comes from a
// builder of the host's kind, with the libraries that it needs.
type Built struct {
	Build    Build
	Builders []string
	// Here says that the host is a builder itself.
	Here bool
	// Packages are what it needs to run; nil takes the row of the host's
	// distribution.
	Packages []string
}

// archive returns the pack as an archive. Its digest is that of the build's inputs, because
// only the builder knows the digest of the pack, which is verified during the transfer.
func (s Built) archive() linux.Archive {
	return linux.Archive{URL: s.Build.Name + ".tar.gz", Digest: s.Build.key(), Dir: s.Build.Prefix, Exclusive: true}
}

// Queries implements plan.Spec. It asks for the libraries of all known distributions, because
// the same answer tells which distribution this host has.
func (s Built) Queries() []plan.Query {
	qs := append(s.archive().Queries(), steps.System{})
	for _, n := range s.asked() {
		qs = append(qs, steps.Package{Name: n})
	}
	return qs
}

func (s Built) asked() []string {
	if s.Packages != nil {
		return s.Packages
	}
	var names []string
	for _, r := range distro.Rows() {
		names = append(names, r.Run...)
	}
	return providers.SortedSet(names)
}

func (s Built) Claim() plan.Claim { return s.archive().Claim() }

func (s Built) Diff(in plan.Input) plan.Change {
	sys, ok := steps.System{}.In(in.Facts)
	c := s.archive().Diff(in)
	if !ok || c.Action == plan.Unknown || c.Refusal != nil {
		return c
	}
	for i, op := range c.Ops {
		f, ok := op.(steps.Fetch)
		switch {
		case ok && s.Here:
			c.Ops[i] = steps.Copy{From: s.Build.pack(sys), To: f.Path}
		case ok:
			c.Ops[i] = steps.Relay{Lanes: s.Builders, From: s.Build.pack(sys), Path: f.Path, Mode: f.Mode}
		}
	}
	for i := range c.Deltas {
		if c.Deltas[i].Field == "sha256" {
			c.Deltas[i].Field = "build"
		}
	}
	if missing := s.missing(sys, in.Facts); len(missing) > 0 {
		c.Ops = slices.Insert(c.Ops, 0, installs(missing))
		c.Deltas = append(c.Deltas, plan.Delta{Field: "libraries", After: strings.Join(missing, ", ")})
		if c.Action == plan.None {
			c.Action, c.Why = plan.Update, []string{"packages needed at run time are missing"}
		}
	}
	return c
}

func (s Built) missing(sys steps.SystemFact, f plan.Facts) []string {
	needs := s.Packages
	if needs == nil {
		row, _ := distro.Of(sys)
		needs = row.Run
	}
	return providers.Filter(needs, func(n string) bool {
		p, ok := steps.Package{Name: n}.In(f)
		return ok && p.Version == ""
	})
}

// refuse says that no builder is of a host's kind.
func (s Built) refuse(lane string) func(map[string]plan.Facts) *plan.Refusal {
	return func(facts map[string]plan.Facts) *plan.Refusal {
		here, ok := steps.System{}.In(facts[lane])
		if !ok {
			return nil
		}
		var kinds []string
		for _, b := range s.Builders {
			sys, ok := steps.System{}.In(facts[b])
			if !ok || sys.Kind() == here.Kind() {
				return nil
			}
			kinds = append(kinds, fmt.Sprintf("%s (%s)", b, sys.Kind()))
		}
		return plan.Impossiblef("Programs run only on the kind of host they were built on. This host is %s; the builders are %s. Add a host of this kind to builders.", here.Kind(), strings.Join(kinds, ", "))
	}
}
