package apps

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/kit/definition"
)

var podName = lazy.Compile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)

const nameRule = "Use up to 63 lower case letters and digits, with dashes between them"

// Defaults of health checks, in seconds.
const defaultInterval, defaultTimeout = 60.0, 20.0

// validatePod is the part of validate that only pods have (PodsValidation.scala).
func (w *writer) validatePod() {
	o, say := w.Def, w.Say
	mounted := map[any]bool{}
	for i, v := range objects(o["volumes"]) {
		switch _, twice := mounted[v["name"]]; {
		case !podName.MatchString(fmt.Sprint(v["name"])):
			say(fmt.Sprintf("volumes[%d]", i), "has the invalid name %q. "+nameRule, v["name"])
		case twice:
			say(fmt.Sprintf("volumes[%d]", i), "has the name %q, like another volume. Use another path or name", v["name"])
		}
		mounted[v["name"]] = false
	}
	taken := map[string]bool{}
	for _, name := range containerNames(o) {
		at, c := "containers."+name, member(o, "containers", name)
		switch {
		case !podName.MatchString(name):
			say(at, "has an invalid name. "+nameRule)
		case c["exec"] == nil && c["image"] == nil:
			say(at, "needs something to run. Set command or image")
		}
		for _, m := range objects(c["volumeMounts"]) {
			if _, known := mounted[m["name"]]; !known {
				say(at+".volumeMounts", "names the volume %q, which volumes doesn't have", m["name"])
			}
			mounted[m["name"]] = true
		}
		w.validateEndpoints(at, c, taken)
		validatePodCheck(at+".healthCheck", c, say)
	}
	for i, v := range objects(o["volumes"]) {
		if !mounted[v["name"]] {
			say(fmt.Sprintf("volumes[%d]", i), "isn't mounted by any container")
		}
	}
}

// validateEndpoints checks the ports of a container. taken has the names and numbers of the others.
func (w *writer) validateEndpoints(container string, c object, taken map[string]bool) {
	pod, say := w.Def, w.Say
	for i, e := range objects(c["endpoints"]) {
		at := fmt.Sprintf("%s.endpoints[%d]", container, i)
		switch host := hostNetwork(pod); {
		case !podName.MatchString(fmt.Sprint(e["name"])):
			say(at, "has the invalid name %q. "+nameRule, e["name"])
		case host && e["containerPort"] != nil:
			say(at, "has a port in the container, but the app uses the network of its host. Remove that port, or change networks")
		case !host && e["containerPort"] == nil:
			report := say
			if modeOf(objects(pod["networks"])[0]) == "container/bridge" { // Marathon accepts it there
				report = w.Ignored
			}
			report(at, "needs a port in the container, because the app has a network of its own")
		}
		for _, field := range []string{"name", "containerPort", "hostPort"} {
			key := fmt.Sprint(field, " ", e[field])
			if e[field] != nil && e[field] != 0.0 && taken[key] {
				say(at, "has the %s, like another port of this app", key)
			}
			taken[key] = true
		}
	}
}

func validatePodCheck(at string, c object, say definition.Say) {
	h := member(c, "healthCheck")
	if h == nil {
		return
	}
	kinds := slices.DeleteFunc([]string{"http", "tcp", "exec"}, func(kind string) bool { return h[kind] == nil })
	if len(kinds) != 1 {
		say(at, "needs exactly one of http, tcp and exec")
		return
	}
	port := member(h, kinds[0])["endpoint"]
	if port != nil && !slices.ContainsFunc(objects(c["endpoints"]), func(e object) bool { return e["name"] == port }) {
		say(at, "needs a port of its own container to check")
	}
	if interval := number(h["intervalSeconds"], defaultInterval); number(h["timeoutSeconds"], defaultTimeout) >= interval {
		say(at, "needs a timeout below its interval, which is %v seconds", interval)
	}
}
