package marathon

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/task"
)

// A pod is kept as an app that no list of apps shows. The stand-in agents know no groups of
// tasks, so one task runs the commands of all containers, and ends when one of them fails.

// podDefaults and the others are what Marathon adds to the parts of a pod.
const (
	podDefaults = `{"executorResources": {"cpus": 0.1, "mem": 32, "disk": 10}, "scaling": {"instances": 1, "kind": "fixed"},
		"scheduling": {"backoff": {"backoff": 1, "backoffFactor": 1.15, "maxLaunchDelay": 300}, "upgrade": {"minimumHealthCapacity": 1, "maximumOverCapacity": 1},
		"killSelection": "YOUNGEST_FIRST", "unreachableStrategy": {"inactiveAfterSeconds": 0, "expungeAfterSeconds": 0}}}`
	resourceDefaults = `{"disk": 0, "gpus": 0}`
	checkDefaults    = `{"gracePeriodSeconds": 300, "intervalSeconds": 60, "maxConsecutiveFailures": 3, "timeoutSeconds": 20, "delaySeconds": 15}`
)

func decoded(text string) (o object) {
	_ = json.Unmarshal([]byte(text), &o) // our own
	return o
}

// fill adds the members that an object lacks, if there is one.
func fill(o, defaults object) {
	for name, v := range defaults {
		if inner := member(o, name); inner != nil {
			fill(inner, member(defaults, name))
		} else if o != nil && o[name] == nil {
			o[name] = v
		}
	}
}

func objects(v any) (out []object) {
	list, _ := v.([]any)
	for _, x := range list {
		if o, ok := x.(object); ok {
			out = append(out, o)
		}
	}
	return out
}

// readPod makes an app out of a pod.
func (m *Marathon) readPod(pod object, id string) (*App, error) {
	fill(pod, decoded(podDefaults))
	pod["role"] = cmp.Or(pod["role"], any(m.rolesOf(id)[0]))
	need := maps.Clone(member(pod, "executorResources"))
	ports, checks, script := []any{}, []any{}, ""
	fixed := false
	for n, c := range objects(pod["containers"]) {
		fill(member(c, "resources"), decoded(resourceDefaults))
		for name, have := range need {
			own, _ := member(c, "resources")[name].(float64)
			need[name] = have.(float64) + own
		}
		for _, mount := range objects(c["volumeMounts"]) {
			fill(mount, object{"readOnly": false})
			script = fmt.Sprintf("mkdir -p '%s'; ", mount["mountPath"]) + script
		}
		for _, e := range objects(c["endpoints"]) {
			fill(e, object{"hostPort": 0.0})
			ports, fixed = append(ports, object{"name": e["name"], "port": e["hostPort"]}), fixed || e["hostPort"] != 0.0
			script = fmt.Sprintf("export ENDPOINT_%[1]s=$PORT_%[1]s; ", unusual.ReplaceAllString(strings.ToUpper(text(e, "name")), "_")) + script
		}
		if h := member(c, "healthCheck"); h != nil {
			fill(h, decoded(checkDefaults))
			fill(member(h, "http"), object{"scheme": "HTTP"})
			if timeout, interval := h["timeoutSeconds"].(float64), h["intervalSeconds"].(float64); timeout >= interval {
				return nil, notValid(fmt.Sprintf("/containers(%d)/healthCheck/timeoutSeconds", n), "got %v, expected less than %v", timeout, interval)
			}
			checks = append(checks, podCheck(h, ports))
		}
		script += "( ("
		for _, name := range slices.Sorted(maps.Keys(member(c, "environment"))) {
			script += fmt.Sprintf("export %s='%s'; ", name, member(c, "environment")[name])
		}
		script += text(member(c, "exec", "command"), "shell") + "\n) || kill 0 ) & "
	}
	var constraints []any
	for _, c := range objects(member(pod, "scheduling", "placement")["constraints"]) {
		constraints = append(constraints, slices.DeleteFunc([]any{c["fieldName"], c["operator"], c["value"]}, func(v any) bool { return v == nil }))
	}
	body := object{"id": id, "cmd": script + "wait", "instances": member(pod, "scaling")["instances"], "env": pod["environment"], "role": pod["role"],
		"portDefinitions": ports, "requirePorts": fixed, "healthChecks": checks, "constraints": constraints, "upgradeStrategy": member(pod, "scheduling", "upgrade")}
	maps.Copy(body, need)
	a, err := m.read(decoded(string(endpoint.Encode(body))), id, nil, false)
	if err != nil {
		return nil, err
	}
	delete(pod, "version")
	delete(pod, "scaling")
	a.Pod = pod
	return a, nil
}

// podCheck returns the health check of a container as one of an app with these ports.
func podCheck(h object, ports []any) object {
	out := maps.Clone(h)
	switch out["protocol"] = "TCP"; {
	case h["exec"] != nil:
		out["protocol"], out["command"] = "COMMAND", object{"value": member(h, "exec", "command")["shell"]}
		return out
	case h["http"] != nil:
		out["protocol"], out["path"] = "HTTP", member(h, "http")["path"]
	}
	name := cmp.Or(member(h, "http")["endpoint"], member(h, "tcp")["endpoint"])
	out["portIndex"] = slices.IndexFunc(objects(ports), func(p object) bool { return p["name"] == name })
	return out
}

// spec returns the definition of a pod.
func (a *App) spec() object {
	out := maps.Clone(a.Pod)
	out["version"], out["scaling"] = a.Version, object{"kind": "fixed", "instances": a.Instances}
	return out
}

func (m *Marathon) pod(r *request) (*App, error) {
	if a := m.state.app(r.id); a != nil && a.Pod != nil {
		return a, nil
	}
	return nil, &refusal{status: 404, Message: "Pod '" + r.id + "' does not exist", Details: []any{}}
}

func (m *Marathon) changePod(r *request) (*reply, error) {
	body, err := described(r.body)
	if err != nil {
		return nil, err
	}
	a, err := m.readPod(body, r.id)
	if err != nil {
		return nil, err
	}
	next, version := m.state.clone(), m.now()
	if old := m.state.app(r.id); old != nil && old.Pod == nil {
		return nil, notValid("/", "Applications and Pods may not share the same id")
	} else if old != nil {
		m.numbered(a, old, next)
	}
	next.put(a, m.enforces())
	deployment, err := m.commit(next, version, r.force())
	if err != nil {
		return nil, err
	}
	said := a.spec()
	said["version"] = version
	return &reply{status: http.StatusOK, deployment: deployment, body: said}, nil
}

func (m *Marathon) deletePod(r *request) (*reply, error) {
	if _, err := m.pod(r); err != nil {
		return nil, err
	}
	out, err := m.deleteApp(r)
	if err != nil {
		return nil, err
	}
	return &reply{status: http.StatusAccepted, deployment: out.deployment}, nil
}

func (m *Marathon) podVersions(r *request) (*reply, error) {
	list := []string{}
	for _, a := range slices.Concat(m.versions[r.id], m.removed) {
		if a.ID == r.id && a.Version == r.last {
			return ok(a.spec())
		}
	}
	for _, a := range m.versions[r.id] {
		list = append(list, a.Version)
	}
	if _, err := m.pod(r); err != nil {
		return nil, err
	}
	return ok(list)
}

func (m *Marathon) killPodInstance(r *request) (*reply, error) {
	for _, i := range m.of(r.id) {
		if i.ID == r.last {
			m.kill(i)
		}
	}
	return ok(object{"instanceId": r.last})
}

func (m *Marathon) showPod(r *request) (*reply, error) {
	if strings.Trim(r.id, "/") == "" {
		list := []object{}
		for _, a := range m.state.apps {
			if a.Pod != nil {
				list = append(list, m.podStatus(a))
			}
		}
		return ok(list)
	}
	a, err := m.pod(r)
	if err != nil {
		return nil, err
	}
	return ok(m.podStatus(a))
}

func (m *Marathon) podStatus(a *App) object {
	instances, failures := []any{}, []any{}
	for _, i := range m.of(a.ID) {
		if i.State == "" {
			continue
		}
		instances = append(instances, i.podStatus())
		if f := m.failures[a.ID]; f != nil && f.Task == i.task() {
			failures = append(failures, object{"instanceID": i.ID, "message": f.Message})
		}
	}
	return object{"id": a.ID, "spec": a.spec(), "instances": instances, "terminationHistory": failures}
}

func (i *instance) podStatus() object {
	status := cmp.Or(map[string]string{task.Staging: "STAGING", task.Starting: "STAGING", task.Running: "STABLE"}[i.State], "TERMINAL")
	var list []any
	ports, results := i.Ports, i.results()
	for _, c := range objects(i.Spec.Pod["containers"]) {
		endpoints, conditions := []any{}, []any{}
		for _, e := range objects(c["endpoints"]) {
			endpoints, ports = append(endpoints, object{"name": e["name"], "allocatedHostPort": ports[0]}), ports[1:]
		}
		if c["healthCheck"] != nil && i.State == task.Running {
			healthy := object{"name": "healthy", "value": "false", "reason": "health-unreported-by-mesos"}
			if len(results) > 0 {
				healthy["value"], healthy["reason"], results = fmt.Sprint(results[0].Alive), "health-reported-by-mesos", results[1:]
			}
			if conditions = append(conditions, healthy); healthy["value"] == "false" {
				status = "DEGRADED"
			}
		}
		list = append(list, object{"name": c["name"], "status": i.State, "containerId": i.task(), "endpoints": endpoints, "conditions": conditions})
	}
	return object{"id": i.ID, "status": status, "agentHostname": i.Host, "agentId": i.Agent, "containers": list,
		"specReference": "/v2/pods" + i.App + "::versions/" + i.Version}
}
