package apps

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/providers/mesos"
	"github.com/clusterform/clusterform/steps"
)

// ask returns a request to the leading Marathon. A leader that was just elected takes some
// seconds to answer, and so does a request with a large definition.
func (p Platform) ask(path string) steps.Ask {
	return steps.Ask{API: p.API, Path: path, Timeout: 20 * time.Second}
}

// all asks for all groups with their apps, without tasks: one request for all declared apps.
func (p Platform) all() steps.Ask {
	return p.ask("/v2/groups?embed=group.groups&embed=group.apps&embed=group.apps.counts&embed=group.apps.deployments&embed=group.pods")
}

func (a App) Queries() []plan.Query {
	out := []plan.Query{a.all()}
	if isPod(a.def) || a.left {
		out = append(out, a.deployments())
	}
	if len(a.agents.API.Servers) > 0 {
		out = append(append(out, a.agents), a.Tenant.Queries()...)
	}
	if a.heldData(a.def) != nil {
		out = append(out, a.one()) // for the hosts of its tasks
	}
	if a.foreign() {
		out = append(out, a.ask(infoPath))
	}
	return out
}

// nested reports whether one of two apps would be in a group with the name of the other.
func nested(a, b string) bool {
	return strings.HasPrefix(a, b+"/") || strings.HasPrefix(b, a+"/")
}

// taken says why Marathon would refuse the name of a new app, "" where it wouldn't.
func (a App) taken(f plan.Facts) string {
	seen := a.overview(f, a.all())
	for _, id := range slices.Sorted(maps.Keys(seen.apps)) {
		if nested(a.id, id) {
			return fmt.Sprintf("Marathon has the app %s, and no app can have the name of a group, so it would refuse %s. Use another name, or remove %s first.", id, a.id, id)
		}
	}
	if seen.pods[a.id] != nil {
		return fmt.Sprintf("Marathon has a pod %s, and no app can have the name of a pod. Use another name, or delete the pod (DELETE /v2/pods%[1]s).", a.id)
	}
	if seen.apps[a.id] != nil {
		return fmt.Sprintf("%s runs without container blocks, and Marathon can't add containers to it. Use another name: apply then removes the old app.", a.id)
	}
	own := definition.Owner(a.def)
	for _, role := range slices.Sorted(maps.Keys(seen.roles)) {
		// Those of this configuration get the role of Marathon in the same request.
		at := slices.IndexFunc(seen.roles[role], func(p placed) bool { return p.owner != own })
		if role != a.role() && at >= 0 {
			return fmt.Sprintf("The role of Marathon is %q, and the app %s still has %q. As long as there is such an app, Marathon refuses new ones. Deploy %[2]s again without a role, which replaces its tasks.", a.role(), seen.roles[role][at].id, role)
		}
	}
	if _, group := seen.groups[a.id]; group {
		return fmt.Sprintf("Marathon has a group %s, and no app can have the name of a group. Groups stay when their last app is removed. Use another name, or delete the group (DELETE /v2/groups%[1]s).", a.id)
	}
	return ""
}

// read is the app as Marathon has it.
func (a App) read(f plan.Facts) (s shown, why string, asked bool) {
	l := a.overview(f, a.all())
	if errors.Is(l.err, steps.ErrNotAsked) {
		return s, "", false
	}
	err := l.err
	if raw, there := l.pods[a.id]; err == nil && there && isPod(a.def) {
		s, err = a.parsePod(raw, f)
	}
	if raw, there := l.apps[a.id]; err == nil && there && !isPod(a.def) {
		if detailed, there := a.overview(f, a.observed()).apps[a.id]; there {
			raw = detailed
		}
		s, err = parse(raw)
		if _, asked := a.one().In(f); asked { // see Endpoints
			if exact, why := a.now(f); why == "" && exact.def != nil {
				s = exact
			}
		}
		own := member(a.def, "labels")[ownerLabel]
		s.ours = !slices.ContainsFunc(s.Deployments, func(d struct{ ID string }) bool {
			owners := l.deployments[d.ID]
			return len(owners) > 1 && slices.ContainsFunc(owners, func(name string) bool { return name != own })
		})
		s.shared = len(s.Deployments) > 0 && len(l.deployments[s.Deployments[0].ID]) > 1
	}
	return s, problem(err), true
}

// problem says why an answer tells nothing.
func problem(err error) string {
	switch e, answered := errors.AsType[steps.StatusError](err); {
	case err == nil:
		return ""
	case !answered:
		return err.Error()
	case e.Status == http.StatusUnauthorized:
		return "Marathon requires other credentials (401)"
	case e.Status == http.StatusForbidden:
		return "Marathon's authorizer forbids the request (403)"
	default:
		return fmt.Sprintf("Marathon answered %d", e.Status)
	}
}

// explained is problem as an error.
func explained(err error) error {
	if err == nil {
		return nil
	}
	return errors.New(problem(err))
}

// compared returns the normal forms of the app as it runs and as it is declared; the latter
// includes the values that Marathon chose. left reports whether the configuration ignores a
// field.
func (a App) compared(s shown, left func(string) bool) (have, want object) {
	have, want = withoutAdded(normal(s.def, a.Version)), withoutAdded(normal(a.def, a.Version))
	assigned(want, have, a.role())
	if a.def["instances"] == nil || left("instances") {
		want["instances"] = have["instances"]
	}
	have = a.withoutHold(have, want)
	for prefix, env := range environments(have) {
		for name := range env {
			if v, sensitive := a.hidden[prefix+name]; sensitive && env[name] == v.Reveal() {
				env[name] = withheld(prefix + name)
			}
		}
	}
	for _, name := range a.implied {
		if member(have, "labels")[name] == nil {
			delete(member(want, "labels"), name)
		}
	}
	for _, name := range a.omitted {
		if member(want, "labels")[name] == nil {
			delete(member(have, "labels"), name)
		}
	}
	// The labels of clusterform are no reason to replace tasks.
	for _, o := range []object{have, want} {
		labels := member(o, "labels")
		delete(labels, replacesLabel)
		if delete(labels, ownerLabel); len(labels) == 0 {
			delete(o, "labels")
		}
	}
	return have, want
}

// differs returns the fields that aren't as declared. It hides the values of variables that
// others have set, or that were sensitive.
func (a App) differs(s shown, in plan.Input) []plan.Delta {
	var have, want object
	if s.def != nil {
		have, want = a.withUserOf(s).compared(s, in.Ignores)
	} else { // all that is declared
		want = copied(a.def)
		delete(want, "id")
		delete(member(want, "labels"), ownerLabel)
		tidy(want)
		for _, name := range in.Ignored {
			if in.Owned != nil { // the app exists, but can't be read
				delete(want, name)
			}
		}
	}
	out := differences(have, want, "")
	for i := range out {
		d := &out[i]
		d.Inherited = d.Field == "role" && a.def["role"] == nil // Marathon accepts no other role than its own
		name, isEnv := variableAt(d.Field)
		if !isEnv {
			continue
		}
		once := in.Owned != nil && slices.Contains(strings.Fields(in.Owned.Data[definition.SecretsKey]), name)
		_, hidden := a.hidden[name]
		_, declared := variables(want)[name]
		*d = app.HideVariable(*d, app.Secrecy{Sensitive: hidden || once, Foreign: in.Owned == nil || !declared})
	}
	return out
}

func (a App) Compare(in plan.Input) app.State {
	s, why, asked := a.read(in.Facts)
	out := app.State{Asked: asked, Unread: why, Exists: s.def != nil, Declared: a.left && a.seen.declares(a), Abandoned: a.abandoned,
		ExternallyScaled: a.def["instances"] == nil || in.Ignores("instances")}
	if !asked {
		return out
	}
	out.Replacing = slices.ContainsFunc(in.Predecessors, func(c plan.Orphan) bool { return !a.is(c.Claim) })
	if !out.Exists { // or nothing is known of it
		out.Deltas = a.differs(shown{}, in)
		all, _ := a.underWay(in.Facts) // none where that isn't known
		out.Ending = a.left && why == "" && slices.ContainsFunc(all, a.isIn)
		if why == "" && !out.Replacing {
			out.Consequences.Guards = []plan.Guard{strayTasks{a}}
		}
		out.Consequences.Guards = append(out.Consequences.Guards, a.pullFinders()...)
		return out
	}
	out.Owner = s.owner()
	if in.Owned != nil && a.overview(in.Facts, a.all()).apps[a.id+testSuffix] != nil {
		out.Tidy = a.discardCopy()
	}
	out.Persistent = hasPersistent(s.def)
	if a.left {
		out.DeletedVolumes = persistentNames(s.def)
		out.Mounts = mountsOf(s.def)
		out.LocalData = localData(s.def)
		out.Restrictions = restrictions(s.def)
		out.Alone = runsAlone(s.def, s.Instances)
		out.Declared = out.Declared || a.declaredElsewhere(s, in.Lanes)
	}
	out.Running, out.Instances, out.Wanted, out.Unhealthy = s.TasksRunning, s.Instances, s.Instances, s.unhealthy()
	if len(s.Deployments) > 0 {
		ours := s.ours && in.Owned != nil
		out.Deployment = app.Deployment{ID: s.Deployments[0].ID, Supersede: ours || in.Force, Shared: s.shared}
	}
	if !out.ExternallyScaled {
		out.Wanted = int(a.def["instances"].(float64))
	}
	out.Deltas = append(a.differs(s, in), a.repinned(in.Facts, s, out.Wanted)...)
	if len(out.Deltas) > 0 {
		out.Consequences.Effects = out.Takeover(in, app.Apps, a.id)
	}
	out.Replaces = out.Redefines()
	if out.Replaces {
		out.OnlyLabels = onlyIn(out.Deltas, "labels")
		out.Consequences.Guards = a.pullFinders()
	}
	out.Submitted = onlyIn(out.Deltas, "upgradeStrategy") // see strategy
	out.Version, out.Healthy = s.Version, s.Version
	_, observed := a.observed().In(in.Facts)
	if _, exact := a.one().In(in.Facts); exact || observed {
		out.Healthy = s.lastHealthy(in.Interrupted)
		out.Unconfirmed = a.unconfirmed(in.Facts, s)
		out.Running -= out.Unconfirmed
	} else if out.Unhealthy != "" && (in.Interrupted || s.TasksRunning == 0) || len(s.Deployments) > 0 {
		out.Healthy = recordOf(s.def).healthy
	}
	return out
}

// Capacity implements app.App.
func (a App) Capacity(in plan.Input, s app.State) (c app.Capacity) {
	now, _, _ := a.read(in.Facts)
	refused, kept := "", 0
	c.NoHealthCheck = len(healthChecks(a.def))+len(a.listening) == 0 && a.def["readinessChecks"] == nil
	if s.Exists && s.Replaces {
		c.Hold, c.Effects = a.hold(in.Facts, now, s)
		if len(a.listening) > 0 && len(healthChecks(now.def)) == 0 && !s.Restarts {
			c.Notes = append(c.Notes, "it has a route and no health block, so it gets a check that its port accepts "+
				"connections on 127.0.0.1")
		}
		a.def = held(a.def, c.Hold, s.Wanted)
	} else if len(a.heldData(now.def)) > 0 {
		a.def, c.Effects = pinned(a.def, pinnedHosts(now.def)), a.scaledOnPins(now, s.Wanted)
	}
	if s.Exists {
		if c.Least, c.Accepted = a.least(s); c.Hold != nil && c.Hold.AtOnce {
			c.Least = 0
		}
		// No request spares these tasks, so a refusal would only hold up the repair.
		if c.Displaced = a.displaced(now, s); c.Displaced > 0 {
			c.Least, c.Accepted = c.Least-c.Displaced, true
		}
		refused = cmp.Or(a.otherVolumes(now), a.excludesVolumes(in.Facts, now))
	} else {
		refused = cmp.Or(a.taken(in.Facts), a.enforced(in.Facts))
	}
	if s.Replaces {
		kept = c.Least
	} else if s.Exists {
		a.def = maps.Clone(a.def)
		a.def["instances"] = float64(s.Wanted)
	}
	if !s.Exists || s.Replaces {
		refused = cmp.Or(a.unwritable(), refused)
	}
	c.Impossible, c.Unchecked = a.unplaceable(in, now, kept)
	c.Impossible = cmp.Or(refused, c.Impossible)
	if c.Unchecked == noAgents && !s.Exists && in.Owned == nil {
		c.Effects = mesos.MisfitEffects("the app "+a.id, a.misfit)
	}
	if c.Unchecked != noAgents && needsCurl(a.def) && !needsCurl(now.def) {
		c.Guards = append(c.Guards, curlOfAgents{a.id, a.declared})
	}
	// A new cluster can't have the app yet, so no answer of Marathon would change this.
	c.Certain = a.unwritable() != "" && a.Mesos != nil && a.Mesos.IsNew(in.Lanes)
	return c
}

// keeps returns how many healthy tasks a deployment keeps, by the upgrade strategy of a whole
// definition.
func keeps(def object, instances int) int {
	part, _ := member(def, "upgradeStrategy")["minimumHealthCapacity"].(float64)
	return int(math.Ceil(part * float64(instances)))
}

// least returns how many tasks serve at the worst moment of a change, and whether the
// declaration accepts none. With persistent volumes, tasks end before others can take their
// volumes (TaskReplaceActor.scala).
func (a App) least(s app.State) (int, bool) {
	if !s.Replaces {
		return min(s.Running, s.Wanted), s.Wanted == 0
	}
	def := normal(a.def, a.Version)
	n := keeps(def, s.Wanted)
	persistent := hasPersistent(def)
	if persistent && n == s.Wanted {
		n--
	}
	return max(0, min(n, s.Running)), s.Wanted == 0 || persistent || a.def["upgradeStrategy"] != nil
}

// schedulesInstances is the first version in which a task that waits for an offer counts as an instance.
var schedulesInstances = version.Must(version.NewVersion("1.8.0"))

// displaced returns app.Capacity.Displaced for a deployment that hasn't found room for all tasks. Marathon ends staged
// instances first, then running ones, and those that wait for an offer last (ScalingProposition.scala).
func (a App) displaced(now shown, s app.State) int {
	if s.Replaces || len(now.Deployments) == 0 || a.Version != nil && a.Version.LessThan(schedulesInstances) {
		return 0
	}
	ended := min(s.Running, now.Instances-s.Wanted-now.TasksStaged)
	return max(0, ended-max(0, s.Running-s.Wanted))
}
