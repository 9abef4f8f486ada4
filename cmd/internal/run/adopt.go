package run

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/adopt"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/hcl/inventory"
	"github.com/clusterform/clusterform/hcl/write"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos"
	"github.com/clusterform/clusterform/providers/zookeeper"
	"github.com/clusterform/clusterform/steps"
)

// Adoption is what to adopt, and what came of it.
type Adoption struct {
	Name  string // of the new configuration
	SSH   providers.Body
	Hosts []write.Host

	Written []write.File
	Left    []string // hosts that aren't declared, with the reason
}

// Adopt reads hosts and writes a configuration that declares what it finds on them. Unreachable
// hosts are reported and left out. The returned session is on the new configuration, over the same
// connections, so that its plan can show whether anything would change. The view has already shown
// all errors.
func Adopt(ctx context.Context, o Options, a *Adoption) (next *Session, ds diag.List) {
	dir, err := os.MkdirTemp("", "clusterform-adopt-")
	if err != nil {
		return nil, Problems(err, "Temporary directory can't be made")
	}
	defer os.RemoveAll(dir)
	bare := adopt.Bare(a.Name, a.Hosts, o.Providers)
	bare.SSH = a.SSH
	if err := save(dir, bare.Files()); err != nil {
		return nil, Problems(err, "Temporary file can't be written")
	}
	target, hosts := o.Dir, o.Hosts
	lanes := &kept{stay: true, names: map[string]string{}}
	o.Dir = dir
	o.Hosts = func(res *eval.Result, ho HostOptions) (Hosts, diag.List) {
		h, ds := hosts(res, ho)
		lanes.Hosts = h
		return lanes, ds
	}
	defer func() {
		if next == nil && lanes.Hosts != nil {
			lanes.Hosts.Close()
		}
	}()
	s, ds := Open(ctx, o)
	if s == nil {
		return nil, ds
	}
	defer s.Close()
	tell := func(more diag.List) diag.List {
		s.View().Diagnostics(more)
		return append(ds, more...)
	}
	known, failed := s.Read(ctx, ask(a.Hosts, steps.System{}, mesos.MasterSeal, zookeeper.Seal))
	if closed := sealed(known); len(closed) > 0 {
		return nil, tell(Problem("Cluster has a configuration", "A secret has closed the daemons on %s, and only a "+
			"configuration with a secret can describe them. Use theirs. If it is lost, declare the cluster again, "+
			"as in docs/operate/access.md: plan shows what differs.", diag.Listed(closed, 5)))
	}
	a.rename(known, lanes.names)
	w := &providers.World{Name: a.Name, Hosts: map[string]*providers.Host{}, Lookup: o.Lookup}
	for _, h := range a.Hosts {
		if failed[lanes.before(h.Name)] == nil {
			w.Hosts[h.Name] = &providers.Host{Name: h.Name, Address: h.Address}
		}
	}
	survey, more := adopt.Read(ctx, s.Read, w, o.Providers)
	maps.Copy(failed, more)
	if ended := Ended(ctx, nil); ended != nil {
		return nil, tell(ended)
	}
	for _, host := range slices.Sorted(maps.Keys(failed)) {
		ds = tell(diag.List{HostProblem(host, failed[host])})
	}
	if len(survey.Facts) == 0 {
		return nil, ds
	}
	c, left := adopt.Configuration(survey, a.Hosts, o.Providers)
	if c.SSH = a.SSH; len(c.Blocks) == 0 || len(c.Used()) == 0 {
		return nil, tell(Problem("Nothing to adopt", "%s. Name all hosts of your cluster.", strings.Join(left, "; ")))
	}
	a.Left, o.Dir = left, target
	o.Hosts = func(*eval.Result, HostOptions) (Hosts, diag.List) { return lanes, nil }
	draft := o
	draft.View = func(res *eval.Result) view.Run { return draftView{o.View(res)} }
	noted := false
	for round := 1; ; round++ {
		a.Written = c.Files()
		if err := save(target, a.Written); err != nil {
			return nil, tell(Problems(err, "Configuration can't be written"))
		}
		after, wrong := Open(ctx, draft)
		if after == nil {
			return nil, append(ds, wrong...)
		}
		// Differences go into the baseline, so that plans leave them alone. A daemon may only
		// differ once its files are in the baseline, so plan until there are no more differences.
		p, _ := planner.Make(ctx, after.config.Desired, after.lanes, plan.Options{Baseline: true})
		after.Close()
		more, opened := p.Baseline(), adopt.DeclareOpen(&c, after.config.Desired)
		settled := len(more) == 0 && !opened || round >= rounds
		if settled && (noted || !adopt.NoteUndeclared(&c, p)) {
			next, wrong = Open(ctx, o)
			lanes.stay = false
			return next, append(ds, wrong...)
		}
		c.Leave(more)
		noted = settled
	}
}

// draftView hides the warnings about files that will be written again: their lines may still move.
type draftView struct{ view.Run }

// Diagnostics shows only lists with errors, after which the files stay as they are.
func (v draftView) Diagnostics(list diag.List) {
	if list.HasErrors() {
		v.Run.Diagnostics(list)
	}
}

// rounds bounds how often a plan is made for a baseline.
const rounds = 6

func sealed(known map[string]plan.Facts) []string {
	return providers.Filter(slices.Sorted(maps.Keys(known)), func(host string) bool {
		master, _ := mesos.MasterSeal.In(known[host])
		server, _ := zookeeper.Seal.In(known[host])
		return master.Kind == steps.Regular || server.Kind == steps.Regular
	})
}

func ask(hosts []write.Host, queries ...plan.Query) map[string][]plan.Query {
	out := map[string][]plan.Query{}
	for _, h := range hosts {
		out[h.Name] = queries
	}
	return out
}

func save(dir string, files []write.File) error {
	for _, f := range files {
		mode := os.FileMode(0o644)
		if f.Secret {
			mode = 0o600
		}
		file := filepath.Join(dir, f.Name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(f.Content), mode)); err != nil {
			return err
		}
	}
	return nil
}

// rename replaces names that are IP addresses by the hosts' own names, if no other host has them.
// names maps new names to the old ones, which the lanes keep.
func (a *Adoption) rename(known map[string]plan.Facts, names map[string]string) {
	taken := map[string]int{}
	own := func(name string) string {
		sys, _ := steps.System{}.In(known[name])
		return sys.Hostname
	}
	for _, h := range a.Hosts {
		taken[h.Name]++
		taken[own(h.Name)]++
	}
	for i, h := range a.Hosts {
		if name := own(h.Name); net.ParseIP(h.Name) != nil && inventory.HostName.MatchString(name) && taken[name] == 1 && name != "localhost" {
			a.Hosts[i].Name, names[name] = name, h.Name
		}
	}
}

// kept are hosts whose connections outlive a session, some of them under another name.
type kept struct {
	Hosts
	names map[string]string
	stay  bool
}

func (k *kept) before(name string) string { return cmp.Or(k.names[name], name) }

func (k *kept) Open(ctx context.Context, name string) (plan.Lane, error) {
	return k.Hosts.Open(ctx, k.before(name))
}

// Close leaves the connections to the session that comes after this one.
func (k *kept) Close() {
	if !k.stay {
		k.Hosts.Close()
	}
}
