// Package adopt writes a configuration for hosts that aren't declared yet. It runs the queries of
// all block kinds on them, and hands what these recognise to hcl/write. It changes nothing on a
// host, and must not import cmd or a particular provider. Start reading at Read.
package adopt

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/hcl/write"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/fleet"
	"github.com/clusterform/clusterform/providers"
)

// Reader reads hosts, all at the same time. A host that fails has an error and no facts.
type Reader func(context.Context, map[string][]plan.Query) (map[string]plan.Facts, map[string]error)

// Read asks the hosts of w until no block kind has another question. Hosts that fail are left
// out of the survey.
func Read(ctx context.Context, read Reader, w *providers.World, ps []providers.Provider) (*providers.Survey, map[string]error) {
	s, failed := providers.NewSurvey(w, ps), map[string]error{}
	for host := range w.Hosts {
		s.Facts[host] = plan.Facts{}
	}
	answers := func(host string) bool { return s.Facts[host] != nil }
	fleet.Inquire(s.Ask, fleet.Source{Covers: answers, Read: func(asked map[string][]plan.Query) {
		facts, errs := read(ctx, asked)
		for host, f := range facts {
			maps.Copy(s.Facts[host], f)
		}
		for host, err := range errs {
			failed[host] = err
			delete(s.Facts, host)
		}
	}})
	return s, failed
}

// Configuration is what declares everything that was found. left are the hosts that it doesn't
// need, with the reason, as in "a1, a2: there is nothing".
func Configuration(s *providers.Survey, hosts []write.Host, ps []providers.Provider) (c write.Configuration, left []string) {
	c = write.Configuration{Name: s.Name, Hosts: hosts, Blocks: s.All(), Kinds: kinds(ps)}
	used, by := c.Used(), map[string][]string{}
	for _, h := range hosts {
		unused := len(c.Blocks) == 0 || !slices.Contains(used, h.Name)
		if s.Facts[h.Name] != nil && (unused || s.Unclear[h.Name] != "") {
			why := cmp.Or(s.Unclear[h.Name], "adopt found no running Mesos, ZooKeeper or swarm there")
			by[why] = append(by[why], h.Name)
		}
	}
	for _, why := range slices.Sorted(maps.Keys(by)) {
		left = append(left, strings.Join(by[why], ", ")+": "+why)
	}
	for _, owner := range slices.Sorted(maps.Keys(s.Foreign)) {
		left = append(left, fmt.Sprintf("%s: labelled as belonging to the configuration %q",
			strings.Join(s.Foreign[owner], ", "), owner))
	}
	return c, append(left, s.Omitted...)
}

// Bare is a configuration of hosts alone, to reach them with.
func Bare(name string, hosts []write.Host, ps []providers.Provider) write.Configuration {
	return write.Configuration{Name: name, Hosts: hosts, Kinds: kinds(ps)}
}

func kinds(ps []providers.Provider) map[string]*providers.Schema {
	all, out := eval.Kinds(), map[string]*providers.Schema{}
	all.AddProviders(ps)
	for name, kind := range all {
		out[name] = providers.SchemaOf(kind.Of)
	}
	return out
}
