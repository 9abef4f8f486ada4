package workloads

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/fetch"
	"github.com/clusterform/clusterform/steps/kube"
)

// put sets a field unless its value is empty.
func put(o object, path string, v any) {
	r := reflect.ValueOf(v)
	if sized := r.Kind() == reflect.Map || r.Kind() == reflect.Slice; !r.IsZero() && (!sized || r.Len() > 0) {
		o.Set(path, v)
	}
}

// escaped protects text from the kubelet, which replaces $(NAME) and $$ in commands and variables.
func escaped(text string) string {
	var out strings.Builder
	for i := range len(text) {
		if out.WriteByte(text[i]); strings.HasPrefix(text[i:], "$$") || strings.HasPrefix(text[i:], "$(") {
			out.WriteByte('$')
		}
	}
	return out.String()
}

func shell(line string) []string { return []string{"/bin/sh", "-c", escaped(line)} }

// programs adds the containers of an app. It returns how long they keep running after they have left the Service.
func (w *writer) programs(s *app.Spec, b *Block) (drain time.Duration) {
	all, declared := s.Containers, slices.Clone(s.Ports)
	if len(all) == 0 {
		all = []app.Container{{Name: w.workload.name, Range: w.in.Range, Program: s.Program}}
	} else if s.Image.Set || s.Command.Set || s.CPUs.Set || s.Memory.Set || s.Disk.Set || s.Health != nil ||
		len(s.Ports) > 0 {
		w.errorf(all[0].Range, "Program outside the containers", "In an app with container blocks, move image, "+
			"command, cpus, memory, disk, port and health into one of them.")
		return 0
	}
	for _, c := range s.Containers {
		declared, w.workload.containers = append(declared, c.Ports...), append(w.workload.containers, c.Name)
	}
	for i, n := range app.PortNumbers(declared) {
		p := port{Port: declared[i], number: n, inPod: dashed(declared[i].Name)}
		taken := slices.ContainsFunc(w.ports, func(other port) bool { return other.inPod == p.inPod })
		p.repeated = slices.IndexFunc(w.ports, func(other port) bool {
			return other.number == n && other.protocol() == p.protocol()
		}) + 1
		if p.repeated > 0 && p.Host.Set {
			w.errorf(p.Range, "Port is mapped twice", "A pod can't have two ports of its host for the port %d. "+
				"Remove host here.", n)
		} else if b.HostNetwork.V && p.Host.V != n {
			w.errorf(p.Range, "Port isn't fixed", "Kubernetes can't pick or map a port in the network of the node. "+
				"Set host to the port that the task listens on, and remove container.")
		}
		if taken || len(p.inPod) > 15 || !portName.MatchString(p.inPod) {
			p.inPod = fmt.Sprint("port-", i)
		}
		w.ports, drain = append(w.ports, p), b.Drain.Or(providers.Duration{Duration: 5 * time.Second}).Duration
	}
	rest := w.ports
	for _, c := range all {
		own := rest[:len(c.Ports)]
		rest = rest[len(own):]
		env := w.variables(w.implicit(s, c, own), &s.Task, w.in.Body, "")
		if len(s.Containers) > 0 {
			env = w.variables(env, &c.Task, c.Body(w.in.Body), c.Name+".")
		}
		out := w.container(c.Name, c.Range, &c.Task, env)
		for _, p := range own {
			one := object{"name": p.inPod, "containerPort": p.number, "protocol": p.protocol()}
			if put(one, "hostPort", p.Host.V); p.repeated == 0 {
				out.Add("ports", one)
			}
		}
		w.probes(out, c.Health, own)
		isRouted := func(p port) bool { return len(p.Routes) > 0 && p.protocol() == "TCP" }
		if at := slices.IndexFunc(own, isRouted); at >= 0 && c.Health == nil && b.Readiness == nil {
			out["readinessProbe"] = object{"tcpSocket": object{"port": own[at].number}, "periodSeconds": 2}
		}
		if r := b.Readiness; r != nil && len(s.Containers) > 0 {
			w.errorf(r.Range, "Readiness check of several containers",
				"Use the health block of each container instead.")
		} else if r != nil {
			out["readinessProbe"] = w.probe(r, own, periodOf(r), max(1, r.Failures.Or(3)))
			if c.Health != nil && c.Health.Failures.Or(1) == 0 {
				w.ds = append(w.ds, diag.Warnf(c.Health.Range, "Health check never runs", "With failures = 0, it "+
					"could only decide on requests, and the readiness block does that. Remove one of the two.")...)
			}
		}
		if drain > 0 {
			// Nodes learn late that a pod has left, and send it requests until then.
			out.Set("lifecycle.preStop.sleep.seconds", seconds(drain))
		}
	}
	return drain
}

var (
	portName     = lazy.Compile(`^[a-z](-?[a-z0-9])*$`)
	variableName = lazy.Compile(`^[-._a-zA-Z][-._a-zA-Z0-9]*$`)
)

// implicit returns the variables that the container would get on Marathon, by name.
func (w *writer) implicit(s *app.Spec, c app.Container, own []port) map[string]object {
	env := map[string]object{}
	if !w.b.Variables.Or(true) {
		return env
	}
	const host, id = "\x00host", "\x00id"
	one, address := app.Spec{Program: c.Program}, "status.podIP"
	facts := app.TaskFacts{Name: w.id, Host: host, ID: id, Escape: escaped}
	for _, p := range own {
		if facts.Ports = append(facts.Ports, p.Host.Or(p.number)); p.Host.Set {
			address = "status.hostIP" // so that $HOST:$PORT reaches the task
		}
	}
	one.Labels = s.Labels
	values := one.Variables(facts)
	for _, p := range w.ports {
		if len(s.Containers) > 0 {
			values["ENDPOINT_"+app.VariableName(p.Name)] = strconv.Itoa(p.number)
		}
	}
	for name, value := range values {
		if field := map[string]string{host: address, id: "metadata.name"}[value]; field != "" {
			env[name] = object{"valueFrom": object{"fieldRef": object{"apiVersion": "v1", "fieldPath": field}}}
		} else if value != "" {
			env[name] = object{"value": value}
		}
		w.workload.implied = append(w.workload.implied, name)
	}
	return env
}

// variables adds those of a task, which is written in b. Sensitive ones go into the Secret, under a key with prefix.
func (w *writer) variables(env map[string]object, t *app.Task, b providers.Body, prefix string) map[string]object {
	if env == nil {
		env = map[string]object{}
	}
	hidden := t.SecretEnv(b)
	for _, name := range slices.Sorted(maps.Keys(t.Env.V.Values)) {
		if !variableName.MatchString(name) {
			w.errorf(t.Env.Item(name), "Invalid name of a variable", "Kubernetes doesn't accept %q. Use letters, "+
				"digits, dots, dashes and underscores, and no digit first.", name)
		}
		w.workload.implied = slices.DeleteFunc(w.workload.implied, func(other string) bool { return other == name })
		if env[name] = (object{"value": escaped(t.Env.V.Values[name])}); hidden[name].IsSet() {
			if w.out.Secret == nil {
				w.out.Secret = map[string][]byte{}
			}
			w.out.Secret[prefix+name] = []byte(hidden[name].Reveal())
			env[name] = object{"valueFrom": object{"secretKeyRef": object{"name": w.workload.secretName(),
				"key": prefix + name}}}
		}
	}
	return env
}

// container adds a container to the pod.
func (w *writer) container(name string, at diag.Range, t *app.Task, env map[string]object) object {
	c, b := object{"name": name, "image": t.Image.V.Ref}, w.b
	if !t.Image.Set {
		w.errorf(at, "Kubernetes needs an image", "Kubernetes runs only containers, so the %s can't use the programs "+
			"of its host. Set image, or base_image in the block of the cluster.", w.workload.kind)
	}
	put(c, "command", providers.Map(b.Entrypoint.V, escaped))
	put(c, "args", providers.Map(t.Command.V.Args, escaped))
	if line := t.Command.V.Line; line != "" {
		if c["command"] = shell(line); b.Entrypoint.Set {
			w.errorf(b.Entrypoint.At, "Entrypoint with a command line",
				"A command line runs in /bin/sh instead of the entrypoint. Write command as a list of arguments.")
		}
	}
	for _, variable := range slices.Sorted(maps.Keys(env)) {
		env[variable]["name"] = variable
		c.Add("env", env[variable])
	}
	for _, from := range b.EnvSecrets.V {
		c.Add("envFrom", object{"secretRef": object{"name": from}})
	}
	for field, cpus := range map[string]float64{"requests": t.CPUs.V, "limits": b.CPULimit.V} {
		if milli := int(math.Ceil(cpus*1000 - 1e-6)); milli%1000 != 0 {
			c.Set("resources."+field+".cpu", fmt.Sprint(milli, "m"))
		} else if milli != 0 {
			c.Set("resources."+field+".cpu", fmt.Sprint(milli/1000))
		}
	}
	if limit := b.MemoryLimit; limit.V > 0 && limit.V < t.Memory.V {
		w.errorf(limit.At, "Limit below the reservation", "Set memory_limit to at least the value of memory.")
	}
	for field, n := range map[string]providers.Size{"requests.memory": t.Memory.V,
		"limits.memory": b.MemoryLimit.Or(t.Memory.V), "requests.ephemeral-storage": t.Disk.V} {
		if n > 0 {
			c.Set("resources."+field, quantity(n))
		}
	}
	put(c, "imagePullPolicy", b.PullPolicy.V)
	put(c, "workingDir", b.Directory.V)
	put(c, "tty", b.TTY.V)
	put(c, "securityContext.privileged", b.Privileged.V)
	put(c, "securityContext.capabilities.add", b.CapAdd.V)
	w.pod.Add("containers", c)
	return c
}

// probes turns a health check into probes. The defaults are Marathon's, except for the shorter interval.
func (w *writer) probes(c object, h *app.Health, ports []port) {
	if h == nil {
		return
	}
	period, failures := periodOf(h), h.Failures.Or(3)
	ready := w.probe(h, ports, period, cmp.Or(failures, 3))
	if c["readinessProbe"] = ready; failures == 0 {
		return // the check never restarts a container
	}
	c["livenessProbe"] = ready.Clone()
	// The grace ends with the first success. Checking more often until then shortens rollouts.
	grace, short := seconds(h.Grace.Or(providers.Duration{Duration: 5 * time.Minute}).Duration), min(period, 2)
	start := ready.Clone()
	start["periodSeconds"], start["failureThreshold"] = short, (grace+failures*period+short-1)/short
	c["startupProbe"] = start
}

func periodOf(h *app.Health) int {
	return max(1, seconds(cmp.Or(h.Interval.V.Duration, 10*time.Second)))
}

func (w *writer) probe(h *app.Health, ports []port, period, failures int) object {
	check := object{"timeoutSeconds": seconds(cmp.Or(h.Timeout.V.Duration, 20*time.Second)),
		"periodSeconds": period, "failureThreshold": failures}
	if h.Command.Set {
		check.Set("exec.command", shell(h.Command.V))
		return check
	}
	var target any = h.Number(providers.Map(ports, func(p port) app.Port { return p.Port }))
	if target == 0 {
		at := slices.IndexFunc(ports, func(p port) bool { return p.Name == h.Port.V || !h.Port.Set })
		if at < 0 || ports[at].protocol() != "TCP" {
			w.errorf(h.Range, "Health check without a port",
				"This check needs a TCP port. Declare one, or set command.")
			return check
		}
		target = w.target(ports[at])
	}
	if !h.HTTP.Set {
		check["tcpSocket"] = object{"port": target}
		return check
	}
	if check["httpGet"] = (object{"path": h.HTTP.V, "port": target}); h.TLS.V {
		check.Set("httpGet.scheme", "HTTPS")
	}
	return check
}

// target returns the name of a port in its container.
func (w *writer) target(p port) string {
	if p.repeated > 0 {
		return w.ports[p.repeated-1].inPod
	}
	return p.inPod
}

var notInName = lazy.Compile(`[^a-z0-9]+`)

// mount mounts a volume in all containers, and returns its name.
func (w *writer) mount(v app.Volume) string {
	if !path.IsAbs(v.Path) {
		v.Path = path.Join(app.Sandbox, v.Path)
	}
	name := volumeName(v)
	switch {
	case v.Annotates():
		w.ds = append(w.ds, v.Unmatched()...)
	case v.Host.Set && !path.IsAbs(v.Host.V):
		w.errorf(v.Host.At, "Relative path of a volume", "Kubernetes needs an absolute path on the host.")
	case v.Host.Set:
		w.pod.Add("volumes", object{"name": name, "hostPath": object{"path": v.Host.V}})
	case !v.Size.Set:
		w.pod.Add("volumes", object{"name": name, "emptyDir": object{}})
	}
	for _, c := range w.pod.Items("containers") {
		for _, dir := range append([]string{v.Path}, v.Aliases.V...) {
			m := object{"name": name, "mountPath": dir}
			put(m, "readOnly", v.ReadOnly.V)
			c.Add("volumeMounts", m)
		}
	}
	return name
}

var constraint = lazy.Compile(`^\s*([\w./-]+)\s*(!=|==?)\s*([\w.-]*)\s*$`)

// place writes where pods may run. Like Marathon's constraints, the rules ignore pods of other versions; otherwise
// an update would need a spare node.
func (w *writer) place(unique, spread []string) {
	term := object{}
	for _, text := range w.b.Constraints.V {
		if m := constraint.FindStringSubmatch(text); m == nil {
			w.errorf(w.b.Constraints.At, "Invalid constraint", "Kubernetes doesn't understand %q. Compare a label of "+
				"nodes with = or !=, such as \"disk=ssd\".", text)
		} else {
			operator := cmp.Or(map[string]string{"!=": "NotIn"}[m[2]], "In")
			term.Add("matchExpressions", object{"key": m[1], "operator": operator, "values": []string{m[3]}})
		}
	}
	const required = "requiredDuringSchedulingIgnoredDuringExecution"
	if len(term) > 0 {
		w.pod.Add("affinity.nodeAffinity."+required+".nodeSelectorTerms", term)
	}
	peers := func(label string) object {
		return object{"topologyKey": label, "labelSelector": object{"matchLabels": w.workload.selector()},
			"matchLabelKeys": []string{"pod-template-hash"}}
	}
	for _, label := range unique {
		w.pod.Add("affinity.podAntiAffinity."+required, peers(label))
	}
	for _, label := range spread {
		rule := peers(label)
		rule["maxSkew"], rule["whenUnsatisfiable"], rule["nodeTaintsPolicy"] = 1, "DoNotSchedule", "Honor"
		w.pod.Add("topologySpreadConstraints", rule)
	}
}

var user = lazy.Compile(`^(\d{1,9})(?::(\d{1,9}))?$`)

var schemes = []string{"http", "https", "ftp"}

// fetch adds the init container that puts files into the sandbox, which is the volume with this name.
func (w *writer) fetch(sandbox string) {
	files := w.b.Fetch.V
	if why := files.Problem(schemes...); why != "" {
		w.errorf(w.b.Fetch.At, "Invalid URL", "%s", why)
	}
	mounts := []object{{"name": sandbox, "mountPath": app.Sandbox}}
	w.workload.fetched = files.OnHost()
	for i, source := range w.workload.fetched {
		name := fmt.Sprint("fetched-", i)
		w.pod.Add("volumes", object{"name": name, "hostPath": object{"path": source, "type": "File"}})
		mounts = append(mounts, object{"name": name, "mountPath": fetch.HostFiles + source, "readOnly": true})
	}
	w.pod.Add("initContainers", object{"name": "sandbox-fetch", "image": cmp.Or(w.b.FetchImage.V, "busybox:1.37"),
		"command": shell(files.Script()), "workingDir": app.Sandbox, "volumeMounts": mounts})
}

// needsSandbox reports whether the containers expect that directory. Jobs get no variables of Marathon by themselves.
func (w *writer) needsSandbox() bool {
	if len(w.b.Fetch.V) > 0 || w.b.Directory.V == app.Sandbox {
		return true
	} else if w.workload.kind == app.Apps {
		return w.b.Variables.Or(true)
	}
	namesIt := func(v object) bool { return v["name"] == app.SandboxVariable && v["value"] == app.Sandbox }
	return slices.ContainsFunc(w.pod.Items("containers")[0].Items("env"), namesIt)
}

// template completes the pod.
func (w *writer) template(drain time.Duration) object {
	b, pod := w.b, w.pod
	if w.needsSandbox() {
		var sandbox string
		for _, c := range pod.Items("containers") {
			for _, m := range c.Items("volumeMounts") {
				if m["mountPath"] == app.Sandbox {
					sandbox = m.Text("name")
				}
			}
		}
		if sandbox == "" {
			sandbox = w.mount(app.Volume{Path: app.Sandbox})
		}
		if len(b.Fetch.V) > 0 {
			w.fetch(sandbox)
		}
	}
	// Links are variables such as WEB_PORT=tcp://…, which apps mistake for their own settings.
	pod["enableServiceLinks"], pod["automountServiceAccountToken"] = false, b.ServiceAccount.Set
	grace := b.StopGrace.Or(providers.Duration{Duration: 10 * time.Second}).Duration
	pod["terminationGracePeriodSeconds"] = seconds(grace) + seconds(drain)
	if b.HostNetwork.V {
		pod["hostNetwork"], pod["dnsPolicy"] = true, "ClusterFirstWithHostNet"
	}
	put(pod, "serviceAccountName", b.ServiceAccount.V)
	for _, name := range b.PullSecrets.V {
		pod.Add("imagePullSecrets", object{"name": name})
	}
	w.oneOf(b.PullPolicy, "Always", "IfNotPresent", "Never")
	if m := user.FindStringSubmatch(b.User.V); m == nil && b.User.Set {
		w.errorf(b.User.At, "User isn't a number", "Kubernetes knows users only by number. Use the number that %q "+
			"has in the image, or set the user in the image.", b.User.V)
	} else if m != nil {
		for i, field := range []string{"runAsUser", "runAsGroup"} {
			if n, err := strconv.Atoi(m[i+1]); err == nil {
				pod.Set("securityContext."+field, n)
			}
		}
	}
	if b.Restricted.V {
		w.restrict(pod)
	}
	if b.SCC.Set {
		pod["serviceAccountName"] = w.workload.name
	}
	pod = pod.Clone()
	w.override(b.ContainerSpec, pod.Items("containers")...)
	w.override(b.PodSpec, pod)
	out := object{"spec": pod}
	for name, value := range b.PodLabels.V {
		if out.Make("metadata.labels")[name] = value; w.workload.selector()[name] != nil {
			w.errorf(b.PodLabels.Item(name), "Reserved label", "clusterform finds the pods by %s. Remove it.", name)
		}
	}
	maps.Copy(out.Make("metadata.labels"), w.workload.selector())
	put(out, "metadata.annotations", annotations(b.PodAnnotations.V))
	return out
}

// override merges the fields of an argument into objects.
func (w *writer) override(a fields, into ...object) {
	if !a.Set {
		return
	} else if a.V.ContainsMarked() {
		w.errorf(a.At, "Sensitive value in a pod", "Everybody who can list pods could read this value. "+
			"Put it into env, whose sensitive values go into a Secret.")
		return
	}
	more, _, ds := providers.JSONObject(a)
	w.ds = append(w.ds, ds...)
	for _, o := range into {
		providers.MergeJSON(o, kube.Object(more).Clone())
	}
}
