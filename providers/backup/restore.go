package backup

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/depend"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/backupfile"
)

// A restore takes each member through four steps, and no member begins one before all have
// finished the previous one:
//
//	unpack   puts the copy beside the data, while the daemon still runs
//	stop     stops the members, and the daemons that cache their data
//	data     sets the old data aside, and renames the copy
//	release  lets plans start the daemon again; see daemon.Unfinished
//
// Between stop and data, workers set volumes aside, and installed daemons get the addresses of new members.
//
// Every run makes all steps, even after one that was killed. Members may have started since then,
// after a reboot for example, so the data that the killed run left can't be trusted.

// These are barriers.
const unpacked, stopped = "backup unpacked", "stopped for the restore"

func replaced(store string) string { return store + " restored" }
func started(store string) string  { return store + " started" }

// Restore is one attempt to restore a backup.
type Restore struct {
	// Copies are the stores to restore, by name.
	Copies map[string]*Copy
	// Created is when the backup was made, and Begun when this attempt began.
	Created, Begun time.Time
	// Run identifies the attempt.
	Run string
	// Facts answer Queries, before anything changes. They and the Ledgers are by host.
	Facts   map[string]plan.Facts
	Ledgers map[string]*ledger.Ledger
}

// Copy is the data of one store in a backup.
type Copy struct {
	backupfile.Entry
	Upload *steps.Upload
	// labelled has, by scheduler, the routes in the data of a backup that lists no workloads.
	labelled map[string]storedRoutes
}

// Aside is added to the paths of the directories that the attempt replaces.
func (r Restore) Aside() string {
	return ".before-restore-" + r.Begun.UTC().Format("20060102T150405Z")
}

// Desired returns what the plan of the restore asks for, and its targets: the blocks whose daemons
// stop. Being targeted, the plan removes nothing. It leaves out the objects of APIs, such as apps,
// because they can only be compared with the restored data.
func (r Restore) Desired(declared *plan.Desired) (d *plan.Desired, targets []string) {
	now, groups, instead := *declared, map[string]bool{}, map[string]bool{}
	// Passes protect members that run, and would replace the resources that are edited here.
	now.Resources, now.Sequences = nil, nil
	now.Examiner = nil // the plan itself says what an older state lacks
	e := r.estate(declared)
	costs := r.costs(declared)
	stopping := map[string][]*plan.Resource{} // as declared, by host
	for _, res := range declared.Resources {
		if res.Spec.Claim().Shared || declared.APIs[res.Lane] != nil {
			continue
		}
		res := new(*res)
		switch s, _ := res.Spec.(daemon.Service); {
		case r.replaces(s) || r.Copies[s.Caches] != nil:
			stopping[res.Lane] = append(stopping[res.Lane], new(*res))
			added := e.surround(declared.Name, res, s, costs[res.Key()])
			target := blockOf(res)
			if r.replaces(s) && s.Store.Address != "" { // the rest of its block would begin a new cluster
				target = added[len(added)-1].Key()
			}
			if r.replaces(s) {
				for _, key := range s.Store.Instead {
					instead[key] = true
				}
			}
			now.Resources, groups[res.Group], targets = append(now.Resources, added...), true, append(targets, target)
		case !e.keeps(res):
		case s.Peers != nil:
			now.Resources = append(now.Resources, e.readdress(declared.Name, res, s)...)
		case !res.Gate || res.Group == "":
			keep(res)
		default:
			res.Spec = onlyWaits{res.Spec}
		}
		now.Resources = append(now.Resources, res)
	}
	for _, host := range slices.Sorted(maps.Keys(stopping)) {
		added := r.resume(declared.Name, stopping[host])
		now.Resources, targets = append(now.Resources, added...), append(targets, added[len(added)-1].Key())
	}
	for _, w := range r.workers(declared) {
		if r.Facts[w.host] != nil {
			res := r.sequence(declared.Name, w.service, "volumes").add("volumes", r.keepVolumes(w), volumesKept, stopped)
			res.Group = ""
			now.Resources = append(now.Resources, res)
		}
	}
	for _, res := range now.Resources {
		if res.Group == "" || !groups[res.Group] {
			continue
		}
		// The stop of a member would wait for installations on the others, which wait for ZooKeeper.
		if res.Preinstall = false; res.Gate {
			res.Spec = firstStart{res.Spec}
		} else if instead[res.Key()] {
			res.Spec = untouched{res.Spec}
		}
	}
	now.Groups = slices.Clone(declared.Groups)
	for i, g := range now.Groups {
		if groups[g.Name] {
			now.Groups[i] = new(*g)
			now.Groups[i].Decide = nil // all members change together
		}
	}
	slices.Sort(targets)
	return &now, slices.Compact(targets)
}

// Concerned returns the hosts that the restore must not leave out, even if they are drained.
func (r Restore) Concerned(declared *plan.Desired) (hosts []string) {
	for _, res := range declared.Resources {
		if s, _ := res.Spec.(daemon.Service); r.replaces(s) || r.Copies[s.Caches] != nil {
			hosts = append(hosts, res.Lane)
		}
	}
	for _, w := range r.workers(declared) {
		if volumes, _ := w.Volumes(r.Facts[w.host]); slices.ContainsFunc(volumes, r.forgets) {
			hosts = append(hosts, w.host)
		}
	}
	return hosts
}

// costs returns the effects and notes for each scheduler, by the key of one of its services that was read.
func (r Restore) costs(declared *plan.Desired) map[string]plan.Change {
	costs := map[string]plan.Change{}
	workers := r.workers(declared)
	for _, s := range r.schedulers(declared) {
		now := r.view(s, workers, r.Facts)
		effects, notes := r.effects(s, now)
		effects = append(effects, app.Revived(declared, s.Name, r.returning(s, now))...)
		for _, name := range r.stranded(s, workers) {
			notes = append(notes, "no declared agent has a volume that "+name+" had in the backup: its task can't "+
				"start until you remove the app and create it again, and the restore doesn't wait for it")
		}
		for _, res := range slices.Concat(s.services, declared.Resources) {
			// If all its hosts are unreachable, a member of its store has them.
			if service, _ := res.Spec.(daemon.Service); service.StateIn() == s.store && r.Facts[res.Lane] != nil {
				others := costs[res.Key()]
				costs[res.Key()] = plan.Change{Notes: slices.Concat(others.Notes, notes),
					Effects: slices.Concat(others.Effects, r.unseenVolumes(s, now, workers), effects)}
				break
			}
		}
	}
	return costs
}

func (r Restore) replaces(s daemon.Service) bool {
	return s.Store != nil && r.Copies[s.Store.Name] != nil
}

// firstStart makes a gate wait as it does on a new host. After a restart, it would also wait for the
// clients that worked before, but a restore starts these later.
type firstStart struct{ plan.Spec }

func (g firstStart) Diff(in plan.Input) plan.Change {
	if len(in.Changed) > 0 {
		in = plan.Input{Changed: in.Changed}
	}
	return g.Spec.Diff(in)
}

// onlyWaits is the gate of an installed member. Unless that restarts, it finishes no work of earlier runs.
type onlyWaits struct{ plan.Spec }

func (g onlyWaits) Diff(in plan.Input) plan.Change {
	if len(in.Changed) == 0 {
		return plan.NoChange()
	}
	return g.Spec.Diff(in)
}

// untouched is a resource whose work the restore does.
type untouched struct{ plan.Spec }

func (untouched) Diff(plan.Input) plan.Change { return plan.NoChange() }

// blockOf returns the address of the block's instance that a resource comes from.
func blockOf(res *plan.Resource) (block string) {
	for _, name := range res.In {
		if depend.Covers(name, res.Addr) && len(name) > len(block) {
			block = name
		}
	}
	return block
}

// sequence collects the steps that belong to one service.
type sequence struct {
	service  *plan.Resource
	progress steps.File
	run      string
	list     []*plan.Resource
}

func (r Restore) sequence(configuration string, service *plan.Resource, name string) *sequence {
	progress := steps.File{Path: own(configuration, "restored-"+name), Content: 128}
	return &sequence{service: service, progress: progress, run: r.Run}
}

// verbs are what the order of a plan says of the steps that users notice.
var verbs = map[string]string{"stop": "stop with all others", "data": "replace the data",
	"addresses": "correct the addresses", "join": "join"}

// add adds a step after the previous one.
func (q *sequence) add(name string, spec step, barrier string, needs ...string) *plan.Resource {
	spec.progress = q.progress
	spec.run = q.run
	spec.number = len(q.list) + 1
	of := q.service
	res := &plan.Resource{Addr: plan.Addr(strings.TrimSuffix(string(of.Addr), ".service") + ".restore." + name),
		Lane: of.Lane, Source: of.Source, Within: of.Within, Group: of.Group, Spec: spec, Needs: slices.Clone(needs)}
	res.Words = plan.Words{Command: "restore", Verb: verbs[name]}
	if len(q.list) > 0 {
		res.Needs = append(res.Needs, q.last())
	}
	if barrier != "" {
		res.In = []string{barrier}
	}
	q.list = append(q.list, res)
	return res
}

func (q *sequence) last() string { return q.list[len(q.list)-1].Key() }

// surround returns the steps for the service of one host, and makes the service start after them.
func (e estate) surround(configuration string, service *plan.Resource, s daemon.Service,
	cost plan.Change) []*plan.Resource {
	seq := e.sequence(configuration, service, s.Name)
	installed := e.installed[memberOf(service)]
	mark := daemon.Unfinished(configuration, s.Name)
	var store *daemon.Store
	if e.replaces(s) {
		store = e.located(service, s.Store)
		cost.Guards = store.Interrupts
		if store.Reverts != nil {
			cost.Guards = slices.Concat(cost.Guards, store.Reverts(e.Copies[store.Name].Entry))
		}
		// Without a group, its failure leaves the running member alone.
		seq.add("unpack", e.unpack(store, own(configuration, "restore-"+s.Name+".tar.gz")), unpacked).Group = ""
		seq.add("stop", stop(s.Name, cost, store.Stopped, steps.WriteFile{Path: mark, Mode: 0o600}), stopped, unpacked)
	} else {
		seq.add("stop", stop(s.Name, cost, nil), stopped, unpacked)
	}
	if correct, wrong := e.addresses(service, s); installed && wrong {
		seq.add("addresses", correct, "", stopped)
	}
	if store != nil {
		seq.add("data", e.data(store, s.Name), replaced(store.Name),
			slices.Concat(service.Needs, service.Triggers, []string{stopped, volumesKept})...)
		seq.add("release", release(mark), "", replaced(store.Name))
		// These refusals protect the data that is replaced.
		s.Store, service.Guards = nil, nil
	}
	service.Needs = append(slices.Clip(service.Needs), replaced(s.Caches))
	service.Triggers = append(slices.Clip(service.Triggers), seq.last())
	if store != nil && store.Address != "" {
		s.Role = nil // it has no cluster to consider
	}
	if store != nil && store.Started != nil {
		service.In = append(slices.Clip(service.In), started(store.Name))
		seq.add("join", always("it takes its place in the restored cluster", store.Started...), "", started(store.Name))
	}
	s.Restored = true
	service.Spec = s
	service.Baseline = ""
	if installed {
		restartAsItIs(service)
	}
	return seq.list
}

// step is one step of one attempt on one host. The host records the last one that it finished.
type step struct {
	progress steps.File
	run      string
	number   int
	queries  []plan.Query
	// optional: without effects, there is nothing to do.
	optional bool
	change   func(plan.Facts) plan.Change
}

func (s step) Queries() []plan.Query { return append(slices.Clip(s.queries), s.progress) }
func (s step) Claim() plan.Claim     { return plan.Claim{} }

func (s step) Diff(in plan.Input) plan.Change {
	have, ok := s.progress.In(in.Facts)
	if !ok {
		return plan.Change{Action: plan.Unknown}
	}
	run, text, _ := strings.Cut(string(have.Content), " ")
	if done, _ := strconv.Atoi(text); run == s.run && done >= s.number {
		return plan.NoChange()
	}
	c := s.change(in.Facts)
	if s.optional && len(c.Effects) == 0 {
		return plan.NoChange()
	}
	// A member that fails must not start by itself with its former configuration.
	c.Action, c.Final = plan.Update, true
	c.Ops = append(c.Ops,
		steps.WriteFile{Path: s.progress.Path, Content: fmt.Appendf(nil, "%s %d", s.run, s.number), Mode: 0o600})
	for i, op := range c.Ops {
		switch op.(type) {
		case steps.WriteFile, steps.Remove, steps.ServiceDo:
			if w, _ := op.(steps.WriteFile); w.Upload == nil {
				c.Ops[i] = unrecorded{op}
			}
		}
	}
	return c
}

// unrecorded hides an operation from the record of the rollout. A rollback would take the steps for
// resources that were removed from the configuration.
type unrecorded struct{ plan.Operation }

func (u unrecorded) Expand() ([]plan.Operation, error) { return []plan.Operation{u.Operation}, nil }

// always is a step that needs no facts.
func always(why string, ops ...plan.Operation) step {
	return step{change: func(plan.Facts) plan.Change { return plan.Change{Why: []string{why}, Ops: slices.Clip(ops)} }}
}

// resolve sets $dir to the directory with the key $1. The copy must be on the same file system as the
// data, so it follows links.
const resolve = `resolve() { eval "declared=\$$1"; mkdir -p "${declared%/*}"; dir=$(readlink -f "$declared"); }
`

const unpack = resolve + `umask 022
trap 'rm -f "$archive"' EXIT
for key in $keys; do
  resolve $key
  if [ -d "$dir" ] && [ "$(stat -c %d "$dir")" != "$(stat -c %d "$dir/..")" ]; then
    echo "$dir is a mount point, so its data can't be set aside" >&2; exit 1
  fi
  rm -rf "$dir.restoring"
done
for key in $keys; do
  resolve $key
  mkdir -p "$dir.restoring"; chmod 700 "$dir.restoring"
  tar -xzof "$archive" -C "$dir.restoring" --strip-components=1 $key
  eval "$key=\$dir.restoring"
done
`

func (r Restore) unpack(s *daemon.Store, archive string) step {
	age := strconv.Itoa(max(0, int(r.Begun.Sub(r.Created).Seconds())))
	return always("the backup is unpacked on all members before anything stops",
		steps.WriteFile{Path: archive, Upload: r.Copies[s.Name].Upload, Mode: 0o600},
		command("unpack the backup", unpack+s.Prepare, s, map[string]string{"archive": archive, "age": age}))
}

// stop stops a service between other operations. cost has the effects, finders and notes of the step.
func stop(name string, cost plan.Change, last []plan.Operation, first ...plan.Operation) step {
	service := steps.Service{Name: name}
	return step{queries: []plan.Query{service}, change: func(f plan.Facts) plan.Change {
		c := plan.Change{Ops: slices.Clip(first), Why: []string{name + " must not run while the data is replaced"},
			Effects: cost.Effects, Notes: cost.Notes}
		if have, _ := service.In(f); have.Loaded {
			c.Ops = append(append(c.Ops, steps.ServiceDo{Name: name, Verb: steps.Stop}), last...)
			c.Risk.Level = plan.Restart
			c.Guards = cost.Guards
		}
		return c
	}}
}

// swap handles a directory with several keys once. It never replaces what was set aside.
const swap = resolve + `seen=
for key in $keys; do
  resolve $key
  case $seen in *"|$dir|"*) continue ;; esac
  seen="$seen|$dir|"
  owner=$(stat -L -c %u:%g "${declared%/*}")
  [ "$owner" != 0:0 ] || [ ! -d "$dir" ] || owner=$(stat -c %u:%g "$dir")
  chown -R "$owner" "$dir.restoring"
  if command -v restorecon >/dev/null; then restorecon -R "$dir.restoring"; fi
  [ ! -e "$dir$aside" ] || { echo "$dir$aside exists" >&2; exit 1; }
  [ ! -e "$dir" ] || mv "$dir" "$dir$aside"
  mv "$dir.restoring" "$dir"
done
sync
`

var dataIsReplaced = plan.Rule{Kind: plan.SetsAside,
	When: "A restore replaces the data of a member."}

func (r Restore) data(s *daemon.Store, service string) step {
	var out step
	dirs := slices.Compact(slices.Sorted(maps.Values(s.Dirs)))
	for _, dir := range dirs {
		out.queries = append(out.queries, steps.File{Path: dir})
	}
	out.change = func(f plan.Facts) plan.Change {
		// Its package may have started the service since it was stopped.
		c := plan.Change{Risk: plan.Risk{Level: plan.Irreversible}}
		c.Ops = append([]plan.Operation{steps.ServiceDo{Name: service, Verb: steps.Stop}}, s.Stopped...)
		c.Ops = append(c.Ops, command("replace the data", swap, s, map[string]string{"aside": r.Aside()}))
		if s.Replaced != nil {
			c.Ops = append(c.Ops, s.Replaced(r.Run, r.Begun, r.Copies[s.Name].Last)...)
		}
		for _, dir := range dirs {
			d := plan.Delta{Field: dir, After: "the backup of " + r.Created.UTC().Format(time.RFC3339)}
			if have, _ := (steps.File{Path: dir}).In(f); have.Kind != steps.Absent {
				d.Before = "the present data"
				c.Effects = append(c.Effects, dataIsReplaced.On(dir,
					"the present data stays in "+target(dir, have)+r.Aside(), ""))
			}
			c.Deltas = append(c.Deltas, d)
		}
		return c
	}
	return out
}

// target returns the directory that a path stands for.
func target(dir string, have steps.FileFact) string {
	switch {
	case have.Kind != steps.Symlink:
		return dir
	case path.IsAbs(have.Target):
		return path.Clean(have.Target)
	}
	return path.Join(path.Dir(dir), have.Target)
}

func release(mark string) step {
	return always("the daemon may start when all members have the same data", steps.Remove{Path: mark})
}
