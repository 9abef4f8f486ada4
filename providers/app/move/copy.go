package move

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/transfer"
	"github.com/clusterform/clusterform/steps"
)

// An app with data = "copy" moves in one step, so that no other step prolongs its downtime: the step copies, stops
// the old app, copies the rest, and starts the new one. The removal of the old app follows when that one is healthy.
// After a kill, the target directories tell how far the step got.

// headroom is the percentage by which the free space must exceed the data.
const headroom = 10

// shipment works out how the volumes of an app get to their node.
type shipment struct {
	app.Resource
	in     plan.Input
	exists bool        // the new app
	from   *app.Origin // nil for none

	pending  []transfer.Copy
	hasFiles bool                     // in any of their sources
	host     []string                 // of the old task; see Source.Locate
	needed   map[string]transfer.Size // by disk
	effects  []plan.Effect
	notes    []string
}

// Copy implements app.Mover.
func (Hosts) Copy(r app.Resource, c plan.Change, in plan.Input, s app.State) plan.Change {
	sh := &shipment{Resource: r, in: in, exists: s.Exists, needed: map[string]transfer.Size{}}
	err := sh.findOrigin()
	switch {
	case err != nil:
	case r.Node == nil, sh.from == nil && c.Action != plan.Create:
		return c
	case s.Unread != "":
		err = fmt.Errorf("%s doesn't answer (%s). Apply it first", s.PlatformName(), s.Unread)
	default:
		err = sh.survey()
	}
	if err != nil {
		return plan.Change{Action: plan.None, Refusal: plan.Unsafef("The app can't get its data: %v.", err)}
	}
	if len(sh.pending) > 0 {
		c.Ops = slices.Concat(sh.operations(), c.Ops)
		c.Effects = slices.Concat(c.Effects, sh.effects)
		c.Guards = append(c.Guards, strandedJobs(sh.pending))
		c.Notes = append(c.Notes, fmt.Sprintf("downtime: %s stops after a first copy, and no task runs until the rest "+
			"is copied and compared, and the new one is healthy", sh.from),
			"only files are copied: data in the app's memory is lost, unless the app saves it before it is killed")
		c.Notes = append(c.Notes, sh.notes...)
		if running := sh.from.State.Running; running > 0 {
			c.Risk, c.Agreed = plan.Risk{Level: plan.Kills, Tasks: running}, true
		}
	}
	return c
}

// ask answers from the facts of the first reachable lane.
func (sh *shipment) ask(lanes ...string) app.Ask {
	lane := lanes[max(0, slices.IndexFunc(lanes, func(name string) bool { return sh.in.Lanes[name] != nil }))]
	return func(queries ...plan.Query) (plan.Facts, error) {
		f, answered := sh.in.Ask(lane, queries...)
		if !answered {
			return f, fmt.Errorf("%s can't be read", lane)
		}
		return f, nil
	}
}

func (sh *shipment) findOrigin() error {
	for _, o := range app.OriginsOf(sh.in) {
		_, isSource := o.App.(app.Source)
		switch s := o.State; {
		case s.Declared && sh.exists: // only the block of its platform has a new name
		case s.Abandoned && s.Unread != "" && sh.exists:
		case !s.Asked || s.Unread != "":
			return fmt.Errorf("%s must stop first, and its platform doesn't answer: %s", o, s.Unread)
		case !s.Exists:
		case s.Declared || sh.Foreign(s):
			return fmt.Errorf("another block or configuration declares %s now", o)
		case !isSource || sh.Node == nil:
			return fmt.Errorf(`a copy from %s to %s isn't supported. Remove data = "copy", and copy the files yourself`,
				app.TypeOf(app.PlatformOf(o.ID)), app.TypeOf(app.PlatformOf(sh.ID)))
		case sh.from != nil:
			return fmt.Errorf("it replaces both %s and %s. Finish the earlier move first", sh.from, o)
		case s.Instances > 1:
			return fmt.Errorf("%s has %d instances, and only the data of a single one is copied", o, s.Instances)
		default:
			sh.from = &o
		}
	}
	return nil
}

// survey reads the sources and the targets of all volumes.
func (sh *shipment) survey() error {
	keeper := sh.App.(app.Keeper)
	lanes, _ := sh.Written.Platform.Reach()
	if err := keeper.CheckNode(sh.ask(lanes...), sh.Node); err != nil {
		return err
	}
	var targets []transfer.Place
	for _, v := range providers.Filter(sh.Volumes, app.Volume.Copied) {
		to := transfer.Place{Host: sh.Node.Name, Dir: path.Clean(v.Host.V)}
		if v.Size.Set {
			var err error
			if to.Dir, err = keeper.Directory(sh.ask(lanes...), v); err != nil {
				return err
			}
		}
		if slices.ContainsFunc(targets, to.Overlaps) {
			return fmt.Errorf(`two volumes have files in %s. Set data = "shared" in the inner one`, to)
		}
		targets = append(targets, to)
		if err := sh.add(v, to); err != nil {
			return err
		}
	}
	sh.checkAnyFiles()
	return nil
}

var (
	volumeCopied = plan.Rule{Kind: plan.Copies,
		When: "An app moves from Marathon with a volume that has `data = \"copy\"`."}
	originalStays = plan.Rule{Kind: plan.LeavesBehind,
		When: "A move copies a volume. The old files stay on their host until you delete them."}
)

// add plans the copy of a volume, unless an earlier run has finished it.
func (sh *shipment) add(v app.Volume, to transfer.Place) error {
	target, err := to.Inspect(sh.ask(to.Host))
	// The ledger has the app before its copy begins. A copy without that entry is from a move that was given up.
	delivered := target.Stage == transfer.Delivered && sh.in.Owned != nil && sh.in.Owned.ID == sh.ID
	switch {
	case err != nil:
		return err
	case delivered && sh.from != nil && sh.from.State.Instances+sh.from.State.Running > 0:
		return fmt.Errorf("%s was started again after the copy to %s, so the two may differ. To keep the copy, scale "+
			"that app to 0. To copy again, remove the new app and that directory", sh.from, to)
	case delivered && sh.from != nil && sh.Written.In.World.Hosts[target.Source.Host] != nil:
		return transfer.Copy{From: target.Source, To: to}.CheckCurrent(sh.ask(target.Source.Host), sh.ask(to.Host))
	case delivered:
		return nil
	case sh.from == nil:
		return errors.New(`this plan sees no app to copy from. Apply the block on its old platform first, keep ` +
			`its label, and leave out -target and -limit. To start without a copy, remove data = "copy"`)
	case target.Stage != transfer.Vacant:
		return fmt.Errorf(`%s holds other data. Move that directory away, or choose another node. If these are the `+
			`app's present files, set data = "shared"`, to)
	case sh.exists:
		return fmt.Errorf("%s exists on %s already, and may write to %s. Remove it there first", sh.App.Name(),
			app.PlatformOf(sh.ID), to)
	}
	from, err := sh.locate(v, target.Source)
	if err != nil {
		return err
	}
	if from.Overlaps(to) {
		return fmt.Errorf("%s would be copied into itself. Choose another directory or node", from)
	}
	size, err := from.Measure(sh.ask(from.Host))
	if err != nil {
		return err
	}
	sh.needed[target.Disk] += max(0, size+size*headroom/100-target.Copied)
	if needed := sh.needed[target.Disk]; needed > target.Free {
		return fmt.Errorf("the copy needs %s, and the disk of %s has %s free. Make room, or choose another node",
			needed, to, target.Free)
	}
	sh.pending = append(sh.pending, transfer.Copy{Name: v.Path, From: from, To: to})
	sh.effects = append(sh.effects,
		volumeCopied.On("the volume "+v.Path, fmt.Sprintf("%s to %s, which has %s free", size, to, target.Free), ""),
		originalStays.On(from.String(), "the old data stays until you delete it", ""))
	return cmp.Or(sh.checkEmpty(v, from), sh.checkLinks(v, from), sh.checkParents(v, from, to),
		sh.checkTask(v, from), sh.checkNeighbours(from))
}

// locate finds the old data of a volume. If a run was killed after it had stopped the app, only its record tells.
func (sh *shipment) locate(v app.Volume, recorded transfer.Place) (transfer.Place, error) {
	hosts := sh.Written.In.World.Hosts
	mount, found := providers.First(sh.from.State.Mounts, v.Is)
	switch {
	case !found:
		return transfer.Place{}, fmt.Errorf("%s has nothing at %s that can be copied. Keep the path of the volume; "+
			"pods and named volumes of Docker aren't supported", sh.from, v.Path)
	case sh.from.State.Instances == 0 && hosts[recorded.Host] != nil && sh.in.Interrupted:
		return recorded, nil
	case sh.from.State.Running == 0:
		return transfer.Place{}, fmt.Errorf("only a running task tells where the data is. Start %s first", sh.from)
	}
	names, dir, err := sh.from.App.(app.Source).Locate(sh.ask(sh.from.Lane), mount)
	if err != nil {
		return transfer.Place{}, err
	}
	sh.host = names
	matches := providers.Filter(slices.Sorted(maps.Keys(hosts)), func(name string) bool {
		return slices.ContainsFunc(names, hosts[name].Is)
	})
	if len(matches) != 1 {
		return transfer.Place{}, fmt.Errorf("%s runs on %s. Declare exactly one host with that name or address",
			sh.from, names[0])
	}
	return transfer.Place{Host: matches[0], Dir: path.Clean(dir)}, nil
}

// operations take all volumes through each phase together.
func (sh *shipment) operations() (ops []plan.Operation) {
	add := func(phases ...func(transfer.Copy) plan.Operation) {
		for _, phase := range phases {
			ops = append(ops, providers.Map(sh.pending, phase)...)
		}
	}
	if p, can := sh.App.(app.Preparer); can {
		ops = p.Prepare(sh.Node.Name, sh.pending)
	}
	add(transfer.Copy.Begin)
	if sh.from.State.Instances > 0 {
		add(transfer.Copy.Bulk, transfer.Copy.CatchUp)
	}
	ops = append(ops, steps.Delegate{What: "stop " + sh.from.String(), Lane: sh.from.Lane,
		Ops: []plan.Operation{sh.from.App.(app.Source).Suspend(sh.host)}})
	add(transfer.Copy.Quiet, transfer.Copy.Rest, transfer.Copy.Compare, transfer.Copy.Confirm, transfer.Copy.Deliver)
	return ops
}
