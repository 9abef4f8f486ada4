package backup

import (
	"bytes"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/depend"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/tls"
	"github.com/clusterform/clusterform/steps"
)

// A restore installs new members as they are declared. An installed daemon keeps its programs and settings, whatever
// the configuration says: it has worked with them, and all members restart at once, without a way back.

// Queries returns what Restore.Facts must answer, by host.
func (r Restore) Queries(declared *plan.Desired) map[string][]plan.Query {
	asked := r.WorkloadQueries(declared)
	r.Facts = nil
	d, targets := r.Desired(declared)
	planned := map[string]bool{}
	for _, res := range depend.Selected(plan.Options{Targets: targets}, d) {
		planned[res.Key()] = true
	}
	for _, res := range declared.Resources {
		s, _ := res.Spec.(daemon.Service)
		if _, isHost := declared.Members[res.Lane]; !isHost || !planned[res.Key()] {
			continue
		}
		queries := slices.Clone(res.Spec.Queries())
		if file, ok := res.Spec.(linux.File); ok {
			queries = append(queries, headOf(file.Path))
		}
		for _, file := range slices.Sorted(maps.Keys(s.Peers)) {
			queries = append(queries, contentOf(file), readdressed(declared.Name, s))
		}
		if r.replaces(s) {
			queries = append(queries, s.Store.Queries...)
		}
		asked[res.Lane] = append(asked[res.Lane], queries...)
	}
	for _, w := range r.workers(declared) {
		asked[w.host] = append(asked[w.host], w.AskVolumes...)
	}
	return asked
}

func headOf(file string) steps.File    { return steps.File{Path: file, Content: 64} }
func contentOf(file string) steps.File { return steps.File{Path: file, Content: 1 << 20} }

// estate says which resources a restore leaves as they are.
type estate struct {
	Restore
	// installed is by plan.MemberKey, and has only members with a service.
	installed map[string]bool
	// installs has the hosts with a new member, and adopted the members with a baseline.
	installs, adopted map[string]bool
	// resealed has the blocks on hosts, by plan.Key, whose logins the restore replaces; see resealed.
	resealed map[string]bool
	members  Members
	// moved: a store has other members than in the backup.
	moved bool
}

func memberOf(res *plan.Resource) string { return plan.MemberKey(res.Group, res.Lane) }

func (r Restore) estate(declared *plan.Desired) estate {
	e := estate{Restore: r, installed: map[string]bool{}, installs: map[string]bool{}, adopted: map[string]bool{}}
	e.resealed = r.resealed(declared)
	byKey, services := map[string]*plan.Resource{}, map[string]*plan.Resource{}
	for _, res := range declared.Resources {
		byKey[res.Key()] = res
		e.adopted[memberOf(res)] = e.adopted[memberOf(res)] || res.Baseline != ""
		if s, ok := res.Spec.(daemon.Service); ok && (res.Group != "" || s.Store != nil) {
			services[memberOf(res)] = res // the last one needs the others
		}
	}
	for member, res := range services {
		s := res.Spec.(daemon.Service)
		e.installed[member] = r.isInstalled(res, byKey) && (s.Worker != nil || !e.reseals(res))
		_, planned := steps.Service{Name: s.Name}.In(r.Facts[res.Lane])
		if !e.installed[member] && (planned || r.Facts[res.Lane] == nil) {
			e.installs[res.Lane] = true
		}
		if r.replaces(s) {
			e.members = append(e.members, Member{Store: e.located(res, s.Store), Host: res.Lane})
			e.moved = e.moved || !e.installed[member]
		}
	}
	for name, members := range Of(declared) {
		if c := r.Copies[name]; c != nil && !slices.Equal(c.Members, members.Hosts()) {
			e.moved = true
		}
	}
	return e
}

// resealed returns the daemons that have the logins of another secret than the declared one, unless all have: they
// couldn't work with new members.
func (r Restore) resealed(declared *plan.Desired) map[string]bool {
	foreign, mixed := map[string]bool{}, false
	for _, res := range declared.Resources {
		if seal, is := res.Spec.(daemon.Seal); is && seal.Foreign(r.Facts[res.Lane]) {
			foreign[plan.Key(res.Addr.Instance(), res.Lane)] = true
		} else if is {
			_, read := r.Facts[res.Lane][seal.Queries()[0].Key()]
			mixed = mixed || read
		}
	}
	if !mixed {
		return nil
	}
	return foreign
}

func (e estate) reseals(res *plan.Resource) bool {
	return e.resealed[plan.Key(res.Addr.Instance(), res.Lane)]
}

func isLogin(spec plan.Spec) bool {
	switch spec := spec.(type) {
	case linux.File:
		return spec.Secret.IsSet()
	case tls.Certificate, daemon.Seal:
		return true
	}
	return false
}

// isInstalled reports whether a service was completely set up, by clusterform or before it was adopted.
func (r Restore) isInstalled(service *plan.Resource, byKey map[string]*plan.Resource) bool {
	facts, l := r.Facts[service.Lane], r.Ledgers[service.Lane]
	if unit, _ := (steps.Service{Name: service.Spec.(daemon.Service).Name}).In(facts); !unit.Loaded || l == nil {
		return false
	}
	// A package may bring a service that the ledger has as a disabled one.
	if entry, owned := l.EntryOf(service, service.Spec.Claim()); owned {
		updated := l.Last != nil && l.Last.Changed[string(service.Addr)].Entry != nil &&
			!l.Last.Changed[string(service.Addr)].Entry.Applying
		return entry.Data["running"] != "" && (!entry.Applying || entry.Adopted || entry.Existed || updated)
	}
	// The ledger was lost, or the daemon was adopted and never applied. Its files tell it from a mere package.
	configured := false
	for _, key := range service.Triggers {
		part := byKey[key]
		if part == nil || part.Lane != service.Lane || part.Group != service.Group {
			continue
		}
		change := part.Compare(plan.Input{Facts: facts})
		configured = configured || change.Left && exists(facts, part)
		if file, ok := part.Spec.(linux.File); ok {
			if _, begun := l.EntryOf(part, file.Claim()); begun {
				return false
			}
			head, _ := headOf(file.Path).In(facts)
			configured = configured || bytes.Contains(head.Content, []byte("clusterform"))
		}
	}
	return configured || r.served(service)
}

// exists reports whether a resource is on its host in any form.
func exists(f plan.Facts, res *plan.Resource) bool {
	return res.Spec.Diff(plan.Input{Facts: f}).Action != plan.Create
}

// served reports whether the server of a store runs with data that clients have written.
func (r Restore) served(service *plan.Resource) bool {
	s := service.Spec.(daemon.Service)
	if !r.replaces(s) {
		return false
	}
	last := s.Store.Read(r.Facts[service.Lane]).Last
	copied := r.Copies[s.Store.Name]
	return last > 0 && last >= copied.Last && slices.Contains(copied.Members, service.Lane)
}

// located returns a store with the directories in which its server will look.
func (e estate) located(service *plan.Resource, s *daemon.Store) *daemon.Store {
	if !e.installed[memberOf(service)] {
		return s
	}
	replica := s.Read(e.Facts[service.Lane])
	found := within(s, replica.AtStart, replica.InUse)
	if !maps.Equal(found.Dirs, s.Dirs) {
		found.Membership = nil // it is for the declared directories
	}
	return found
}

// keeps reports whether the restore leaves a resource as it is.
func (e estate) keeps(res *plan.Resource) bool {
	if e.reseals(res) && isLogin(res.Spec) {
		return false
	}
	installed, isMember := e.installed[memberOf(res)]
	if !isMember {
		installed = e.Facts[res.Lane] != nil && !e.installs[res.Lane]
	}
	return installed && !e.lost(res) && !slices.ContainsFunc(e.members, func(m Member) bool {
		return m.Membership != nil && m.Membership(res)
	})
}

// lost reports whether a directory or a file went with the data. Making it again overwrites nothing.
func (e estate) lost(res *plan.Resource) bool {
	switch spec := res.Spec.(type) {
	case linux.Directory:
		for _, m := range e.members {
			for _, dir := range m.Dirs {
				if m.Host == res.Lane && path.Dir(dir) == spec.Path {
					return !exists(e.Facts[res.Lane], res)
				}
			}
		}
	case linux.File:
	default:
		return false
	}
	l := e.Ledgers[res.Lane]
	if l == nil {
		return false
	}
	entry, owned := l.EntryOf(res, res.Spec.Claim())
	return owned && entry.Digest == l.Digest(res.Spec) && !exists(e.Facts[res.Lane], res)
}

// kept is a resource that stays as it is. It claims nothing, so its entry in the ledger also stays.
type kept struct{ plan.Spec }

func (kept) Diff(plan.Input) plan.Change { return plan.NoChange() }
func (kept) Claim() plan.Claim           { return plan.Claim{} }

func keep(res *plan.Resource) {
	res.Spec = kept{res.Spec}
	res.Guards = nil
	res.Baseline = ""
	res.Audit = nil
	res.RecordedTriggers = nil
}

// restarted is a service that starts with the files that it has.
type restarted struct {
	daemon.Service
	declared plan.Spec
}

func (s restarted) Queries() []plan.Query {
	return slices.Concat(s.Service.Queries(), s.declared.Queries())
}
func (restarted) Claim() plan.Claim { return plan.Claim{} }

// restartAsItIs makes a service react only to its last trigger. A reaction to its files would end their baseline.
func restartAsItIs(res *plan.Resource) {
	s := res.Spec.(daemon.Service)
	bare := daemon.Service{Check: s.Check, Restored: true, Store: s.Store,
		Service: linux.Service{Name: s.Name, Running: linux.On(), Settle: s.Settle}}
	if _, compares := s.Role.(daemon.Comparer); !compares {
		bare.Role = s.Role
	} else if s.Worker != nil {
		bare.Role = s.Worker.Restart
	}
	keep(res)
	res.Spec = restarted{bare, s}
	last := len(res.Triggers) - 1
	res.Needs = slices.Concat(res.Needs, res.Triggers[:last])
	res.Triggers = res.Triggers[last:]
}

// readdressed exists from when a daemon's files get other addresses until it has restarted.
func readdressed(configuration string, s daemon.Service) steps.File {
	return steps.File{Path: own(configuration, "readdressed-"+s.Name)}
}

// addresses returns the step that corrects the Peers of an installed daemon, and whether any are wrong. The files of an
// adopted daemon may have other names for the same hosts.
func (e estate) addresses(res *plan.Resource, s daemon.Service, first ...plan.Operation) (out step, wrong bool) {
	files := slices.Sorted(maps.Keys(s.Peers))
	for _, file := range files {
		out.queries = append(out.queries, contentOf(file))
	}
	out.change = func(f plan.Facts) plan.Change {
		c := plan.Change{Ops: slices.Clip(first), Why: []string{"the members have changed; all other settings stay"}}
		for _, file := range files {
			have, _ := contentOf(file).In(f)
			want := s.Peers[file](string(have.Content))
			if have.Kind != steps.Regular || have.Truncated || want == string(have.Content) {
				continue
			}
			c.Deltas = append(c.Deltas, plan.Delta{Field: file, Before: "other members", After: "the declared members"})
			c.Ops = append(c.Ops, steps.WriteFile{Path: file, Secret: secret.New(want), Mode: fs.FileMode(have.Mode),
				Owner: have.Owner, Group: have.Group})
		}
		return c
	}
	return out, len(out.change(e.Facts[res.Lane]).Deltas) > 0 && (e.moved || !e.adopted[memberOf(res)])
}

// readdress returns the steps for an installed daemon that the restore doesn't stop, such as an agent.
func (e estate) readdress(configuration string, res *plan.Resource, s daemon.Service) []*plan.Resource {
	mark := readdressed(configuration, s)
	correct, wrong := e.addresses(res, s, steps.WriteFile{Path: mark.Path, Mode: 0o600})
	if begun, _ := mark.In(e.Facts[res.Lane]); !wrong && !e.reseals(res) && begun.Kind == steps.Absent {
		keep(res)
		return nil
	}
	seq := e.sequence(configuration, res, s.Name)
	corrected := seq.add("addresses", correct, "", res.Needs...)
	res.Triggers = append(slices.Clip(res.Triggers), corrected.Key())
	if unit, _ := (steps.Service{Name: s.Name}).In(e.Facts[res.Lane]); unit.Running() {
		restartAsItIs(res)
	} else {
		keep(res)
	}
	seq.add("release", always("it has the new addresses", steps.Remove{Path: mark.Path}), "", res.Key())
	return seq.list
}

// Rejected refuses the restore if an installed member wouldn't start afterwards. It warns of daemons whose addresses
// can't be corrected.
func (r Restore) Rejected(declared *plan.Desired) (ds diag.List) {
	e := r.estate(declared)
	for _, res := range declared.Resources {
		s, ok := res.Spec.(daemon.Service)
		if !ok || !e.installed[memberOf(res)] {
			continue
		}
		if r.replaces(s) && s.Store.Rejects != nil {
			if why := s.Store.Rejects(r.Facts[res.Lane], r.Copies[s.Store.Name].Version); why != "" {
				ds = append(ds, refuse("Member can't take the backup", "%s on host %s: %s Nothing was changed.",
					s.Store.Name, res.Lane, why)...)
			}
		}
		if e.moved && e.staysBehind(declared.Name, res, s) {
			ds = append(ds, diag.Warnf(res.Source, "Daemon may keep former addresses", "%s on host %s runs with the "+
				"addresses of other members, but they are in none of its usual files. Correct them by hand, or apply "+
				"right after the restore.", s.Name, res.Lane)...)
		}
	}
	return ds
}

func (e estate) staysBehind(configuration string, res *plan.Resource, s daemon.Service) bool {
	begun, _ := readdressed(configuration, s).In(e.Facts[res.Lane])
	if _, corrected := e.addresses(res, s); corrected || begun.Kind != steps.Absent || s.Worker == nil {
		return false
	}
	process, _ := steps.Process{Service: s.Name}.In(e.Facts[res.Lane])
	line := strings.Join(process.Args, " ")
	for _, correct := range s.Peers {
		if correct(line) != line {
			return true
		}
	}
	return false
}
