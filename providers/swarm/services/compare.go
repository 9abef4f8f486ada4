package services

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/swarm"
)

// resolved returns the spec with the secrets and configs that its names stand for now. missing names
// the first object that the swarm neither has nor declares.
func (a App) resolved(f plan.Facts, v view) (spec object, missing string) {
	spec = a.spec()
	a.keepNoCopy(v.Spec, spec)
	if get(v.Spec, oldNetworks) == nil { // otherwise Swarm ignores them
		moveOldNetworks(spec, v.networks)
	}
	spec = named(spec, v.networks) // adopt of release a40d71ae writes some ids
	for _, n := range items(spec, networks) {
		if name := text(n, "Target"); needsDeclaration(name) {
			if _, ok := a.swarm.Resolve(f, swarm.Network, name); !ok {
				missing = fmt.Sprintf("network %q", name)
			}
		}
	}
	for _, prefix := range []string{"Secret", "Config"} {
		for _, file := range items(spec, container+prefix+"s") {
			name := text(file, prefix+"Name")
			ref, ok := a.swarm.Resolve(f, fileKinds[prefix], name)
			if at := strings.LastIndex(name, "-"); !ok && a.restores != "" && at > 0 {
				ref, ok = a.swarm.Resolve(f, fileKinds[prefix], name[:at]) // that value is deleted
			}
			if file[prefix+"ID"], file[prefix+"Name"] = ref.ID, ref.Name; !ok {
				missing = fmt.Sprintf("%s %q", fileKinds[prefix], name)
			}
		}
	}
	return spec, missing
}

// Compare implements app.Workload.
func (a App) Compare(in plan.Input) app.State {
	shown := a.everything()
	if _, exact := a.alone().tasks.In(in.Facts); exact { // see Endpoints
		shown = a.alone()
	}
	v, err := a.view(in.Facts, shown)
	want, _ := a.resolved(in.Facts, v)
	cluster := a.swarm.ID(in.Facts)
	s := app.State{Platform: "the swarm", Exists: err == nil && v.ID != "",
		ExternallyScaled: get(want, replicas) == nil || in.Ignores("instances"), Wanted: int(amount(want, replicas)),
		Replacing: slices.ContainsFunc(in.Predecessors, func(c plan.Orphan) bool { return !a.is(c.Claim, cluster) }),
		Declared:  a.redeclared(cluster, in.Lanes), Cluster: cluster, Abandoned: a.abandoned}
	if _, s.Asked = shown.services.In(in.Facts); err != nil {
		s.Unread, s.Established = err.Error(), a.swarm.Exists(in.Lanes)
	}
	if s.Notes = a.withoutProbe(v, want); !s.Exists {
		s.Deltas = a.deltas(nil, normal(want), in)
		if get(want, replicas) == nil {
			s.Wanted = 1
		} else if in.Owned == nil || !s.ExternallyScaled {
			s.Deltas = append(s.Deltas, plan.Delta{Field: "instances", After: fmt.Sprint(s.Wanted)})
		}
		return s
	}
	s.Notes = append(s.Notes, bridgeNotes(v.Spec, want)...)
	s.Owner, _ = member(v.Spec, "Labels")[swarm.OwnerLabel].(string)
	if s.Owner == "" {
		s.Object = v.ID
	}
	s.Alone = as[swarm.ServiceSpec](v.Spec).Alone()
	s.RemovalEffects = a.removalEffects(in, s, v)
	s.Running, s.Instances, s.Unhealthy = v.serving(), v.wanted(), v.unhealthy()
	s.Version, s.Healthy = v.version(), v.lastHealthy(in.Interrupted)
	s.Paused = v.paused() && v.serving() > v.good()
	if v.updating() {
		// Swarm locks nothing: a new update takes the place of the one that runs.
		s.Deployment.ID = "of " + v.UpdateStatus.StartedAt.UTC().Format(time.RFC3339)
		s.Deployment.Supersede = true
	}
	have, wanted := normal(v.Spec), normal(want)
	paths := different(have, wanted)
	s.Deltas, s.Replaces = a.deltas(have, wanted, in), slices.ContainsFunc(paths, replacesTasks)
	if s.Replaces && rollbackHasGap(want) {
		s.Notes = append(s.Notes, "if the update fails, Swarm's own rollback may stop the old tasks first; to avoid "+
			`that, set update_failure = "pause"`)
	}
	if s.Replaces && !slices.Contains(paths, container+"Image") && as[swarm.ServiceSpec](want).FollowsLatest() {
		s.Notes = append(s.Notes, "its image has the tag latest and no digest, so the new tasks may get a newer one")
	}
	s.Submitted = len(paths) == 0 || in.Interrupted && v.rolledBack()
	if s.ExternallyScaled {
		s.Wanted = s.Instances
	} else if s.Wanted != s.Instances {
		s.Deltas = append(s.Deltas, plan.Delta{Field: "instances", Before: fmt.Sprint(s.Instances),
			After: fmt.Sprint(s.Wanted)})
	}
	return s
}

var _ app.Comparer = App{}

// Undeclared implements app.Comparer.
func (a App) Undeclared(f plan.Facts, successor app.Successor) (fields []string, ok bool) {
	next, isService := successor.App.(App)
	v, err := a.view(f, a.everything())
	if !isService || err != nil {
		return nil, false
	}
	spec, _ := next.resolved(f, v)
	have, want := normal(v.Spec), normal(spec)
	for _, path := range different(have, want) {
		follows := path == "Name" || next.follows(path, have) && !slices.Contains(unordered, path)
		if have[path] != nil && !follows {
			field, _ := shown(path, nil)
			fields = append(fields, field)
		}
	}
	return fields, true
}

// rollbackHasGap reports whether only the updates of a spec start new tasks first.
func rollbackHasGap(spec object) bool {
	return text(spec, "UpdateConfig.FailureAction") == "rollback" && text(spec, updateOrder) == "start-first" &&
		text(spec, "RollbackConfig.Order") != "start-first"
}

func replacesTasks(path string) bool {
	return strings.HasPrefix(path, template) || strings.HasPrefix(path, "EndpointSpec.") || path == global
}

// follows reports whether a field changes only with other settings. A limit or an entrypoint may be set by hand.
func (a App) follows(path string, have map[string]any) bool {
	switch {
	case path == template+"Resources.Limits.MemoryBytes" && have[path] != have[reserved+"MemoryBytes"]:
		return false
	case path == container+"Command" && have[path] != nil:
		return false
	}
	return slices.Contains(a.implied, path)
}

// deltas describes the differences between two normal forms. It hides the values of variables that
// others have set, or that are or were sensitive.
func (a App) deltas(have, want map[string]any, in plan.Input) (out []plan.Delta) {
	paths := different(have, want)
	declared := slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return a.follows(path, have) })
	if slices.ContainsFunc(declared, replacesTasks) {
		paths = declared
	}
	for _, path := range paths {
		var d plan.Delta
		if d.Field, d.After = shown(path, want[path]); have != nil {
			_, d.Before = shown(path, have[path])
		}
		if fields := itemFields[path]; fields != nil && have != nil {
			d.Before, d.After = detailed(have[path], want[path], fields), detailed(want[path], have[path], fields)
		}
		if d.Before == d.After { // they differ in a detail
			d.Before, d.After = codec.JSON(have[path]), codec.JSON(want[path])
		}
		d.Secrecy = plan.Hidden.If(showsCredential(d, path, have[path]) || showsCredential(d, path, want[path]))
		if name, isVariable := strings.CutPrefix(path, variables+"."); isVariable {
			public := slices.Contains(a.public, name)
			once := in.Owned != nil && slices.Contains(strings.Fields(in.Owned.Data[sensitiveKey]), name)
			sensitive := once || !public && want[path] != nil
			d = app.HideVariable(d, app.Secrecy{Sensitive: sensitive, Foreign: in.Owned == nil || !public})
		}
		d.Inherited = onlyRotated(have[path], want[path])
		out = append(out, d)
		if itemFields[path] != nil && have != nil {
			out = append(out, detailsDelta(d, path, have[path], want[path])...)
		}
	}
	return out
}

// detailsDelta completes the delta of a list with the details of the items that come or go.
func detailsDelta(d plan.Delta, path string, have, want any) []plan.Delta {
	d.Before, d.After, d.Uncounted = unusual(path, have, want), unusual(path, want, have), true
	if d.Before == d.After {
		return nil
	}
	d.Secrecy = plan.Hidden.If(showsCredential(d, path, have) || showsCredential(d, path, want))
	return []plan.Delta{d}
}

// valueOfFile matches what identifies the present value of a secret or a config in a reference to it.
var valueOfFile = lazy.Compile(`("(?:Secret|Config)Name":"[^"]*)-\d+"|"(?:Secret|Config)ID":"[^"]*"`)

// onlyRotated reports whether two lists have the same secrets or configs, apart from their values.
func onlyRotated(have, want any) bool {
	return valueOfFile.ReplaceAllString(codec.JSON(have), "$1") == valueOfFile.ReplaceAllString(codec.JSON(want), "$1")
}

// showsCredential reports whether a delta has an option of a driver that looks like a secret, such as the password of
// a CIFS volume. v is one side of the delta.
func showsCredential(d plan.Delta, path string, v any) bool {
	if name, isOption := strings.CutPrefix(path, template+"LogDriver.Options."); isOption {
		return providers.LikelySecret(name, as[string](v))
	}
	for _, item := range as[[]object](v) {
		for name, value := range as[map[string]string](get(item, "VolumeOptions.DriverConfig.Options")) {
			if providers.LikelySecret(name, value) && strings.Contains(d.Before+d.After, codec.JSON(value)) {
				return true
			}
		}
	}
	return false
}

// Usage implements app.App.
func (a App) Usage(f plan.Facts) (u app.Usage) {
	v, _ := a.view(f, a.everything())
	for _, p := range fixedPorts(v.Spec, "host", "ingress") {
		u.Ports = append(u.Ports, p.PublishedPort)
	}
	return u
}
