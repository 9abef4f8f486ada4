package stores

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/depend"
	"github.com/clusterform/clusterform/providers/daemon"
	"github.com/clusterform/clusterform/steps"
)

// A restore takes each member through four steps, and no member begins one before all have
// finished the previous one:
//
//	unpack   puts the copy beside the data, while the daemon still runs
//	stop     stops the members, and the daemons that cache their data
//	data     sets the old data aside, and renames the copy
//	release  lets plans start the daemon again; see daemon.Unfinished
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
	Copies map[string]*steps.Upload
	// Created is when the backup was made, and Begun when this attempt began.
	Created, Begun time.Time
	// Run identifies the attempt.
	Run string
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
	for _, res := range declared.Resources {
		if res.Spec.Claim().Shared || declared.APIs[res.Lane] != nil {
			continue
		}
		res := new(*res)
		if s, ok := res.Spec.(daemon.Service); ok && (r.replaces(s) || r.Copies[s.Caches] != nil) {
			added := r.surround(declared.Name, res, s)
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
		}
		now.Resources = append(now.Resources, res)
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

// Restarted returns the hosts on which the result of Desired stops a daemon.
func Restarted(d *plan.Desired) (hosts []string) {
	for _, res := range d.Resources {
		if s, ok := res.Spec.(daemon.Service); ok && s.Restored {
			hosts = append(hosts, res.Lane)
		}
	}
	return hosts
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

// surround returns the steps for the service of one host, and makes the service start after them.
func (r Restore) surround(configuration string, service *plan.Resource, s daemon.Service) (list []*plan.Resource) {
	progress := steps.File{Path: own(configuration, "restored-"+s.Name), Content: 128}
	add := func(name string, spec step, barrier string, needs ...string) *plan.Resource {
		spec.progress, spec.run, spec.number = progress, r.Run, len(list)+1
		res := &plan.Resource{Addr: plan.Addr(strings.TrimSuffix(string(service.Addr), ".service") + ".restore." + name),
			Lane: service.Lane, Source: service.Source, Within: service.Within, Group: service.Group,
			Spec: spec, Needs: needs}
		if barrier != "" {
			res.In = []string{barrier}
		}
		list = append(list, res)
		return res
	}
	store, restored := s.Store, r.replaces(s)
	if !restored {
		add("stop", stop(s.Name, nil), stopped, unpacked)
	} else {
		mark := daemon.Unfinished(configuration, s.Name)
		// Without a group, its failure leaves the running member alone.
		add("unpack", r.unpack(store, own(configuration, "restore-"+s.Name+".tar.gz")), unpacked).Group = ""
		add("stop", stop(s.Name, store.Stopped, steps.WriteFile{Path: mark, Mode: 0o600}), stopped, unpacked)
		add("data", r.data(store, s.Name), replaced(store.Name),
			slices.Concat(service.Needs, service.Triggers, []string{stopped})...)
		add("release", release(mark), "", replaced(store.Name))
		// These refusals protect the data that is replaced.
		s.Store, service.Refuse = nil, nil
	}
	service.Needs = append(slices.Clip(service.Needs), replaced(s.Caches))
	service.Triggers = append(slices.Clip(service.Triggers), list[len(list)-1].Key())
	if restored && store.Address != "" {
		s.Role = nil // it has no cluster to consider
	}
	if restored && store.Started != nil {
		service.In = append(slices.Clip(service.In), started(store.Name))
		add("join", always("it takes its place in the restored cluster", store.Started...), "", started(store.Name))
	}
	s.Restored = true
	service.Spec, service.Baseline = s, ""
	return list
}

// step is one step of one attempt on one host. The host records the last one that it finished.
type step struct {
	progress steps.File
	run      string
	number   int
	queries  []plan.Query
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
for key in $keys; do resolve $key; rm -rf "$dir.restoring"; done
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
		steps.WriteFile{Path: archive, Upload: r.Copies[s.Name], Mode: 0o600},
		command("unpack the backup", unpack+s.Prepare, s, map[string]string{"archive": archive, "age": age}))
}

// stop stops a service between other operations.
func stop(name string, last []plan.Operation, first ...plan.Operation) step {
	service := steps.Service{Name: name}
	return step{queries: []plan.Query{service}, change: func(f plan.Facts) plan.Change {
		c := plan.Change{Ops: slices.Clip(first), Why: []string{name + " must not run while the data is replaced"}}
		if have, _ := service.In(f); have.Loaded {
			c.Ops = append(append(c.Ops, steps.ServiceDo{Name: name, Verb: steps.Stop}), last...)
			c.Risk.Level = plan.Restart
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
  chown -R "$(stat -L -c %u:%g "${declared%/*}")" "$dir.restoring"
  if command -v restorecon >/dev/null; then restorecon -R "$dir.restoring"; fi
  [ ! -e "$dir$aside" ] || { echo "$dir$aside exists" >&2; exit 1; }
  [ ! -e "$dir" ] || mv "$dir" "$dir$aside"
  mv "$dir.restoring" "$dir"
done
sync
`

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
			c.Ops = append(c.Ops, s.Replaced(r.Run)...)
		}
		for _, dir := range dirs {
			d := plan.Delta{Field: dir, After: "the backup of " + r.Created.UTC().Format(time.RFC3339)}
			if have, _ := (steps.File{Path: dir}).In(f); have.Kind != steps.Absent {
				d.Before = "the present data"
				c.Notes = append(c.Notes, "the present data stays in "+dir+r.Aside())
			}
			c.Deltas = append(c.Deltas, d)
		}
		return c
	}
	return out
}

func release(mark string) step {
	return always("the daemon may start when all members have the same data", steps.Remove{Path: mark})
}
