package apps

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/marathon"
	"github.com/clusterform/clusterform/steps"
)

// recognise finds the apps of the Marathons that run.
var recognise = &providers.Recognise{
	Ask: func(s *providers.Survey, host string) []plan.Query {
		if h, ok := marathon.On(s, host); ok {
			return []plan.Query{allOf(h)}
		}
		return nil
	},
	Find: func(s *providers.Survey) (out []providers.Found) {
		labels := map[string]bool{}
		for _, m := range s.Found("marathon") {
			h, ok := marathon.On(s, m.Handle.(string))
			if !ok {
				continue
			}
			defs := declarable(s, &m, h, s.Facts[h.Hosts[0]])
			called := numbersIn(portInText, defs...)
			for _, def := range defs {
				if s.Adoptable(fmt.Sprint("the app ", def["id"]), member(def, "labels")[ownerLabel]) {
					out = append(out, blockOf(Platform{Handle: h}, def, m.Address(), labels, called...))
				}
			}
		}
		return out
	},
}

func allOf(h *marathon.Handle) steps.Ask { return Platform{Handle: h}.all() }

// declarable returns the definitions in an answer that can become blocks, and names the others.
func declarable(s *providers.Survey, of *providers.Found, h *marathon.Handle, f plan.Facts) []object {
	all := Platform{}.overview(f, allOf(h))
	why := problem(all.err)
	if why != "" {
		s.Omit(of, "all apps of "+of.Address(), why)
		return nil
	}
	defs := all.definitions()
	why = "their definitions are unreadable"
	if !minimum.ReadApps.Met(h.Version) {
		defs = nil
		why = fmt.Sprintf("app blocks need Marathon %s or later, and this is %s. Upgrade it, then adopt again",
			minimum.ReadApps.From, h.Version)
	}
	omitted := maps.Clone(all.apps)
	maps.Copy(omitted, all.pods)
	for _, def := range defs {
		delete(omitted, text(def["id"]))
	}
	if len(omitted) > 0 {
		s.Omit(of, "the apps "+strings.Join(slices.Sorted(maps.Keys(omitted)), ", "), why)
	}
	return defs
}

// definitions returns those of all apps and then of all pods, in all groups.
func (o overview) definitions() (out []object) {
	for _, id := range slices.Sorted(maps.Keys(o.apps)) {
		if one, err := parse(o.apps[id]); err == nil {
			out = append(out, one.def)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(o.pods)) {
		if one, err := steps.DecodePart[podStatus](o.pods[id]); err == nil && isPod(one.Spec) {
			out = append(out, fromPod(one.Spec))
		}
	}
	for i, def := range out {
		delete(member(def, "labels"), replacesLabel)
		out[i] = withoutAdded(pinned(def, nil))
	}
	return out
}

// essential removes everything from a definition that means the same without it. called are the ports that apps
// may call.
func essential(p Platform, have object, called ...int) object {
	out := copied(have)
	maps.DeleteFunc(out, func(name string, _ any) bool {
		return slices.Contains(readOnly, name) || !fieldsOf(have).Has(name)
	})
	want := normal(have, p.Version)
	numbered := needsServicePorts(have, called)
	definition.Trim(out, func() bool {
		now := normal(out, p.Version)
		if numbered && !slices.Equal(servicePorts(now), servicePorts(want)) {
			return false
		}
		assigned(now, want, p.role())
		return len(differences(want, now, "")) == 0
	})
	if hasPersistent(have) {
		out["role"] = have["role"] // an app with persistent volumes must set its role
	}
	if out["requirePorts"] == true { // these ports aren't Marathon's choice
		for i, port := range objects(out["portDefinitions"]) {
			port["port"] = objects(have["portDefinitions"])[i]["port"]
		}
	}
	return out
}

// blockOf returns the block of an app. Settings that all platforms have become arguments of the
// block, the rest goes into its nested block marathon.
func blockOf(p Platform, have object, platform string, labels map[string]bool, called ...int) providers.Found {
	id := fmt.Sprint(have["id"])
	label := definition.LabelFor("app", id, labels)
	out := providers.Found{Labels: []string{label}}
	b := &out.Body
	r := definition.Reader{Def: essential(p, have, called...), Body: b, At: p.Hosts[0] + ":/v2/apps"}
	b.Set("platform", providers.RefTo(platform), "")
	if r.Take("id"); id != "/"+label {
		b.SetText("name", id, r.At)
	}
	if image, ok := member(r.Def, "container", "docker")["image"].(string); ok {
		b.SetText("image", image, r.At)
		delete(member(r.Def, "container", "docker"), "image")
	}
	if !isPod(have) {
		out.Notes = readServing(&r, have)
	}
	r.Task()
	r.Take("instances")
	b.Set("instances", definition.ToCty(have["instances"]), r.At)
	for _, name := range containerNames(have) {
		b.Block("container", containerOf(member(r.Def, "containers", name), r.At), name)
	}
	r.Native("marathon", r.Def)
	return out
}

// containerOf returns the arguments of a container block, and takes them out of the container.
func containerOf(c object, at string) (b providers.Body) {
	own := object{}
	for name, path := range map[string]string{"cpus": "resources.cpus", "mem": "resources.mem", "disk": "resources.disk", "env": "env", "labels": "labels"} {
		place(own, name, take(c, path))
	}
	if line := member(c, "exec", "command")["shell"]; line != nil && len(member(c, "exec")) == 1 {
		own["cmd"] = take(c, "exec.command.shell")
	}
	if image, ok := take(c, "image.id").(string); ok {
		take(c, "image.kind")
		b.SetText("image", image, at)
	}
	(&definition.Reader{Def: own, Body: &b, At: at}).Task()
	place(c, "env", own["env"]) // what refers to secrets
	return b
}
