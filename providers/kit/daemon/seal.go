package daemon

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// Seal is a file that says with which key a daemon was closed: the seed, and a word that tells secrets apart. It is
// written after the daemons of its block have got their logins. The seed outlasts a rename of the block or of the
// configuration; see Seeds.
type Seal struct {
	Path string
	Key  *providers.Key
	// Service and Hosts are those of the daemon and its peers. Title is its name in a sentence.
	Service, Title string
	Hosts          []string
	Block          string
	// Ports are those that begin to ask for a login, and Known the addresses of the clients that get one.
	Ports []int
	Known func() []string
	// Finish are operations that come before it is written.
	Finish []plan.Operation
}

var _ plan.StatusReporter = Seal{}

// Seal adds the seal of a daemon, after the barrier that its block is ready. It belongs to no rollout.
func (d *Daemon) Seal(s Seal, ready string) *plan.Resource {
	s.Service, s.Block = d.Service.Name, string(d.in.Addr)
	r := d.Add("seal", s, ready)
	r.Group, r.Words.Verb = "", "record the secret's fingerprint"
	return r
}

func (s Seal) file() steps.File { return steps.File{Path: s.Path, Content: 4 << 10} }
func (s Seal) check() string    { return s.Key.Word("seal")[:12] }
func (s Seal) text() string     { return s.check() + " " + s.Key.Seed + "\n" }

func (s Seal) found(f plan.Facts) (check, seed string) {
	have, _ := s.file().In(f)
	check, seed, _ = strings.Cut(strings.TrimSuffix(string(have.Content), "\n"), " ")
	return check, seed
}

// Foreign reports whether the daemon was closed with another secret.
func (s Seal) Foreign(f plan.Facts) bool {
	check, _ := s.found(f)
	return check != "" && check != s.check()
}

func (s Seal) Queries() []plan.Query { return []plan.Query{s.file(), steps.Service{Name: s.Service}} }

func (s Seal) Claim() plan.Claim {
	return plan.Claim{Kind: "file", ID: s.Path, Data: map[string]string{"parents": "true"}}
}

// MarshalJSON returns the declaration.
func (s Seal) MarshalJSON() ([]byte, error) { return fmt.Appendf(nil, `"%s"`, s.check()), nil }

var (
	loginsReplaced = plan.Rule{Kind: plan.Closes, Needs: plan.AllowAccess,
		When: "The configuration has another secret than the one that closed ZooKeeper, Mesos or Marathon."}
	loginsRequired = plan.Rule{Kind: plan.Protects, Needs: plan.AllowAccess,
		When:      "The secret closes a running ZooKeeper, Mesos or Marathon.",
		Unchecked: "clients that aren't connected while the plan is made"}
)

func (s Seal) Diff(in plan.Input) plan.Change {
	if _, read := s.file().In(in.Facts); !read {
		return plan.Change{Action: plan.Unknown}
	}
	check, _ := s.found(in.Facts)
	if check == s.check() {
		return plan.NoChange()
	}
	c := plan.Change{Action: plan.Create, Deltas: []plan.Delta{{Field: "secret", Secrecy: plan.Secret,
		Action: plan.Create}},
		Ops: append(slices.Clip(s.Finish), steps.MakeDir{Path: path.Dir(s.Path)},
			steps.WriteFile{Path: s.Path, Content: []byte(s.text()), Mode: 0o600})}
	if check != "" {
		c.Action, c.Deltas[0].Action = plan.Update, ""
	}
	c.Guards = []plan.Guard{s}
	return c
}

// Effects implements plan.Guard. The first host whose seal changes speaks for all.
func (s Seal) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	first := q.Once("seal of "+s.Title, func() string {
		isSeal := func(p plan.Planned) bool { planned, _ := p.Spec.(Seal); return planned.Path == s.Path }
		host, _ := providers.First(s.Hosts, func(h string) bool { return slices.ContainsFunc(q.PlannedOn(h), isSeal) })
		return host
	})
	if lane != first {
		return nil
	}
	var running []string
	sealed, other := false, false
	for _, host := range s.Hosts {
		check, _ := s.found(q.Known[host])
		sealed, other = sealed || check != "", other || s.Foreign(q.Known[host])
		if unit, _ := (steps.Service{Name: s.Service}).In(q.Known[host]); unit.Running() {
			running = append(running, host)
		}
	}
	switch {
	case other:
		return []plan.Effect{loginsReplaced.On("the present logins of "+s.Title,
			"they come from another secret, so all logins and the CA are replaced"+s.clients(q, running),
			"Get the cluster's secret from whoever has it, or replace it in all blocks with -allow=access.")}
	case !sealed && s.changesAny(q, running):
		return []plan.Effect{loginsRequired.On(s.Title,
			"clients need a login of the secret from now on"+s.clients(q, running),
			"Give your own clients their logins: clusterform logins.")}
	}
	return nil
}

// changesAny is false if the daemons have had these logins from their first start, in a run that didn't finish.
func (s Seal) changesAny(q *plan.Inquiry, hosts []string) bool {
	return slices.ContainsFunc(hosts, func(host string) bool {
		return slices.ContainsFunc(q.PlannedOn(host), func(p plan.Planned) bool {
			service, _ := p.Spec.(Service)
			return service.Name == s.Service
		})
	})
}

// clients ends a phrase with the undeclared clients that are connected now.
func (s Seal) clients(q *plan.Inquiry, hosts []string) string {
	if others := Clients(q, hosts, s.Ports, s.Known()); others != nil {
		return "; undeclared clients that are connected now: " + diag.Listed(others, 8)
	}
	return ""
}

func (s Seal) StatusQueries() []plan.Query { return s.Queries() }

// Status implements plan.StatusReporter.
func (s Seal) Status(in plan.Input) []plan.Report {
	unit, _ := steps.Service{Name: s.Service}.In(in.Facts)
	switch check, _ := s.found(in.Facts); {
	case !unit.Running() || check == s.check():
		return nil
	case check == "":
		return []plan.Report{{Open: []string{s.Block + " (the secret isn't applied yet)"}}}
	}
	return []plan.Report{{Kind: "cluster", Name: s.Block, Notes: []plan.Finding{{
		Problem: "its logins come from another secret than the configuration's",
		Remedy:  "Get the cluster's secret from whoever has it. To replace it: clusterform apply -allow=access"}}}}
}

// Witnesses returns the seals of the first three daemons of each kind.
func Witnesses(all []*plan.Resource) []*plan.Resource {
	return providers.Filter(all, func(r *plan.Resource) bool {
		s, ok := r.Spec.(Seal)
		return ok && slices.Contains(s.Hosts[:min(len(s.Hosts), 3)], r.Lane)
	})
}

// SealQueries asks for the seals of the Witnesses, by host.
func SealQueries(all []*plan.Resource) map[string][]plan.Query {
	asked := map[string][]plan.Query{}
	for _, r := range Witnesses(all) {
		asked[r.Lane] = append(asked[r.Lane], r.Spec.(Seal).file())
	}
	return asked
}

// ForeignBlocks returns those that another secret has closed. facts has the SealQueries.
func ForeignBlocks(all []*plan.Resource, facts map[string]plan.Facts) (blocks []string) {
	for _, r := range Witnesses(all) {
		if s := r.Spec.(Seal); s.Foreign(facts[r.Lane]) {
			blocks = append(blocks, s.Block)
		}
	}
	return providers.SortedSet(blocks)
}

// Seeds returns the seeds that the hosts of blocks have instead of the declared ones, by block. facts has the SealQueries.
func Seeds(all []*plan.Resource, facts map[string]plan.Facts) map[plan.Addr]string {
	seeds, agreed := map[plan.Addr]string{}, map[plan.Addr]bool{}
	for _, r := range Witnesses(all) {
		s, block := r.Spec.(Seal), r.Addr.Instance()
		if _, seed := s.found(facts[r.Lane]); seed == s.Key.Seed {
			agreed[block] = true // the others come from another cluster
		} else if seed != "" && seeds[block] == "" {
			seeds[block] = seed
		}
	}
	for block := range agreed {
		delete(seeds, block)
	}
	return seeds
}
