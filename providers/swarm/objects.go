package swarm

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

const objectClaim = "swarm-object"

var kinds = []Kind{Network, Secret, Config}

func (o object) Queries() []plan.Query { return []plan.Query{o.swarm.List(o.kind), o.swarm.AskID()} }

func (o object) Digest() string { return fmt.Sprint(o.network, o.value.Reveal()) }

func (o object) Claim() plan.Claim {
	return plan.Claim{Kind: objectClaim, ID: fmt.Sprintf("%s %s of %s", o.kind, o.name, o.swarm.Name), Shared: true,
		Data: map[string]string{"swarm": o.swarm.Name, "kind": string(o.kind), "name": o.name}}
}

func (o object) Diff(in plan.Input) plan.Change {
	c := o.change(in)
	c.Cluster = o.swarm.ID(in.Facts)
	return c
}

func (o object) change(in plan.Input) plan.Change {
	list, err := o.swarm.stored(in.Facts, o.kind)
	if err != nil && len(in.Earlier) == 0 && !o.swarm.recovers(o.swarm.view(in.Lanes)) {
		return plan.Change{Action: plan.Unknown, Notes: []string{err.Error()}}
	}
	ref := o.present(list)
	if i := slices.IndexFunc(list, func(x stored) bool { return x.ID == ref.ID }); i >= 0 {
		return o.compare(list[i])
	}
	if other, taken := providers.First(list, o.network.overlaps); taken {
		return plan.Impossiblef("The subnet overlaps that of the network %s, so no task could start in the new one. "+
			"Use another subnet, or remove that network in an earlier run.", other.Name).Change()
	}
	c := plan.Change{Action: plan.Create, Deltas: []plan.Delta{{Field: "name", After: ref.Name}},
		Ops: []plan.Operation{o.create()}}
	if err != nil && len(o.swarm.view(in.Lanes).members) > 0 {
		c.Notes = []string{"no declared manager can list it yet; it is created only if it is missing"}
	}
	value := plan.Delta{Field: "content", After: o.value.Reveal(), Text: true}
	if i := slices.IndexFunc(list, o.owns); i >= 0 {
		c.Action, c.Deltas[0].Before, value.Before = plan.Update, list[i].Name, string(list[i].Data)
	}
	if o.templating(list) != nil {
		c.Notes = append(c.Notes, "it keeps the template driver of the present value")
	}
	switch o.kind {
	case Network:
		c.Deltas = append(c.Deltas, o.network.deltas()...)
	case Secret:
		c.Deltas = append(c.Deltas, plan.Delta{Field: "value", Secrecy: plan.Secret})
	case Config:
		c.Deltas = append(c.Deltas, value)
	}
	return c
}

// properties describes what can't change in a network, but for its subnet.
func (x objectSpec) properties() string {
	return fmt.Sprintf("driver = %v, encrypted = %t, attachable = %t, internal = %t",
		x.Driver, x.encrypted(), x.Attachable, x.Internal)
}

func (o object) compare(have stored) plan.Change {
	want := o.network
	sameSubnet := want.IPAM.Config == nil || slices.Equal(want.IPAM.Config, have.IPAM.Config)
	if o.kind != Network || have.properties() == want.properties() && sameSubnet {
		return plan.NoChange()
	}
	var found strings.Builder
	found.WriteString(have.properties())
	for _, s := range have.IPAM.Config {
		found.WriteString(", subnet = " + s.Subnet)
	}
	return plan.Impossiblef("The network exists with %s, and Docker can't change a network. Declare these values, or "+
		"declare a network with another name and move the services to it.", found.String()).Change()
}

func (o object) create() steps.Call {
	exists := func(f plan.Facts) (bool, string) {
		list, _ := o.swarm.stored(f, o.kind)
		id := o.present(list).ID
		// Swarm lists a network without its driver until it has allocated the subnet.
		lacksSubnet := func(x stored) bool { return x.ID == id && o.kind == Network && x.Driver == "" }
		if slices.ContainsFunc(list, lacksSubnet) {
			return false, "Swarm hasn't allocated its subnet, which may overlap that of another network"
		}
		return id != "", "it isn't listed"
	}
	build := func(f plan.Facts) (steps.Ask, string) {
		list, err := o.swarm.stored(f, o.kind)
		if err != nil {
			return steps.Ask{}, "a manager with a quorum (" + err.Error() + ")"
		}
		spec := o.network
		spec.Name, spec.Data = o.present(list).Name, []byte(o.value.Reveal())
		spec.Templating = o.templating(list)
		spec.Labels = map[string]string{OwnerLabel: o.swarm.Owner, nameLabel: o.name}
		if o.kind == Secret {
			spec.Labels[digestLabel] = o.digest(spec.Name)
		}
		return Post(o.swarm.API(), "/"+string(o.kind)+"s/create", spec), ""
	}
	return steps.Call{What: fmt.Sprintf("create the %s %s", o.kind, o.name), Watch: o.Queries(),
		Next: steps.Ensure(exists, build), Timeout: callTimeout}
}

// leftover is an object that the configuration made, with the services that use it.
type leftover struct {
	kind Kind
	stored
	users []service
}

func (l leftover) String() string { return string(l.kind) + " " + l.Name }

func (x service) uses(id string) bool {
	t := x.Spec.TaskTemplate
	for _, n := range slices.Concat(x.Spec.Networks, t.Networks) {
		if n.Target == id {
			return true
		}
	}
	for _, file := range slices.Concat(t.ContainerSpec.Secrets, t.ContainerSpec.Configs) {
		if file.SecretID == id || file.ConfigID == id {
			return true
		}
	}
	return false
}

// selector chooses among the objects of a kind. list has all of them.
type selector func(kind Kind, x stored, list []stored) bool

func (s *Swarm) askObjects() []plan.Query {
	return []plan.Query{s.List(Network), s.List(Secret), s.List(Config), Get(s.API(), "/services"), s.AskID()}
}

// leftovers returns the objects of the configuration that choose selects.
func (s *Swarm) leftovers(f plan.Facts, choose selector) (out []leftover, err error) {
	for _, kind := range kinds {
		list, err := s.stored(f, kind)
		if err != nil {
			return nil, err
		}
		for _, x := range list {
			if x.Labels[OwnerLabel] == s.Owner && x.Labels[nameLabel] != "" && choose(kind, x, list) {
				out = append(out, leftover{kind: kind, stored: x})
			}
		}
	}
	if len(out) == 0 {
		return nil, nil
	}
	services, err := Read[[]service](f, Get(s.API(), "/services"))
	for i, l := range out {
		out[i].users = slices.DeleteFunc(slices.Clone(services), func(x service) bool { return !x.uses(l.ID) })
	}
	slices.SortFunc(out, func(a, b leftover) int { return strings.Compare(a.String(), b.String()) })
	return out, err
}

// deletion returns the change that deletes the chosen objects, unless services use them. With
// planned, services of the configuration don't count, because the plan changes them first.
func (s *Swarm) deletion(f plan.Facts, choose selector, planned bool) plan.Change {
	c := plan.Change{Action: plan.None, Cluster: s.ID(f)}
	list, _ := s.leftovers(f, choose) // the next plan with a quorum finds them
	for _, l := range list {
		var users []string
		for _, x := range l.users {
			if !planned || x.Spec.Labels[OwnerLabel] != s.Owner {
				users = append(users, x.Spec.Name)
			}
		}
		if len(users) > 0 {
			c.Notes = append(c.Notes,
				fmt.Sprintf("the %s stays while these services use it: %s", l, diag.Listed(users, 8)))
			continue
		}
		c.Deltas = append(c.Deltas, plan.Delta{Field: string(l.kind), Before: l.Name})
		if l.kind == Network && l.Attachable {
			c.Guards = append(c.Guards, networkUsers{s, l.Name})
		}
	}
	if len(c.Deltas) == 0 {
		return c
	}
	// The engine refuses to delete a network until the tasks that used it have ended.
	next := func(f plan.Facts, _ steps.Turn) steps.Move {
		list, err := s.leftovers(f, choose)
		if err != nil {
			return steps.Move{Needs: "a manager with a quorum (" + err.Error() + ")"}
		}
		for _, l := range list {
			if len(l.users) == 0 {
				q := Delete(s.API(), "/"+string(l.kind)+"s/"+l.ID)
				return steps.Move{Try: &q, State: "containers may still use the " + l.String()}
			}
		}
		return steps.Move{Done: true}
	}
	c.Action = plan.Delete
	c.Ops = []plan.Operation{steps.Call{What: "delete unused objects", Watch: s.askObjects(), Next: next,
		Timeout: callTimeout}}
	return c
}

// unused deletes old values of secrets and configs, and objects that are no longer declared.
type unused struct{ Swarm *Swarm }

func (u unused) Queries() []plan.Query {
	qs := u.Swarm.askObjects()
	for _, s := range u.Swarm.others {
		if len(s.objects) > 0 {
			qs = append(qs, s.AskID())
		}
	}
	return qs
}

func (unused) Claim() plan.Claim { return plan.Claim{} }

func (u unused) Diff(in plan.Input) plan.Change {
	declared := slices.Clone(u.Swarm.objects)
	for _, s := range u.Swarm.others {
		if !plan.OtherCluster(s.ID(in.Facts), u.Swarm.ID(in.Facts)) {
			declared = append(declared, s.objects...)
		}
	}
	c := u.Swarm.deletion(in.Facts, func(kind Kind, x stored, list []stored) bool {
		return !slices.ContainsFunc(declared, func(o object) bool {
			return o.kind == kind && (o.owns(x) || o.name == x.Name) && o.present(list).ID == x.ID
		})
	}, in.Lanes != nil)
	if c.IsChange() {
		c.Why = []string{"they are replaced or no longer declared, and go after the services have changed"}
	}
	return c
}

// removeObject returns the removal of an object's claim. If the object is still declared, everything
// is being destroyed.
func (s *Swarm) removeObject(c plan.Orphan) plan.Spec {
	kind, name := Kind(c.Data["kind"]), c.Data["name"]
	if !slices.Contains(s.Declared(kind), name) {
		return providers.Removal{Decide: func(plan.Facts) plan.Change {
			return plan.Change{Action: plan.Forget, Why: []string{s.Name + ".unused deletes it if clusterform made it"}}
		}}
	}
	return destroyedObject{s, kind, name}
}

// destroyedObject deletes all values of a declared object.
type destroyedObject struct {
	swarm *Swarm
	kind  Kind
	name  string
}

func (d destroyedObject) Queries() []plan.Query { return d.swarm.askObjects() }
func (destroyedObject) Claim() plan.Claim       { return plan.Claim{} }

func (d destroyedObject) Diff(in plan.Input) plan.Change {
	all := func(k Kind, x stored, _ []stored) bool { return k == d.kind && x.Labels[nameLabel] == d.name }
	decide := func(f plan.Facts) plan.Change {
		c := d.swarm.deletion(f, all, in.Lanes != nil) // a verification has no lanes
		if c.IsChange() {
			c.Notes = append(c.Notes, "it stays if an adopted app uses it")
		} else {
			c.Action, c.Why = plan.Forget, []string{"clusterform deletes only unused objects that it made"}
		}
		return c
	}
	return providers.Removal{Asks: d.Queries(), Decide: decide}.Diff(in)
}
