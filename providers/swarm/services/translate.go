package services

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/relay"
	"github.com/clusterform/clusterform/providers/swarm"
)

// leastMemory is the smallest limit that Docker accepts.
const leastMemory = 6 << 20

// serviceName is SwarmKit's rule (manager/controlapi/common.go).
var serviceName = lazy.Compile(`^[a-zA-Z0-9](?:[-_]*[A-Za-z0-9]+)*$`)

// escaped protects text from Swarm's templates.
func escaped(s string) string { return strings.ReplaceAll(s, "{{", `{{"{{"}}`) }

// writer puts the spec of a service together.
type writer struct {
	service App
	in      *providers.Instance
	s       *app.Spec
	b       Block
	id      string // the app's name as declared
	ports   []relay.Port
	out     object
	ds      diag.List
}

func (w *writer) errorf(at diag.Range, summary, detail string, args ...any) {
	w.ds = append(w.ds, diag.Errorf(at, summary, detail, args...)...)
}

// translate writes the spec of an app.
func translate(p Platform, in *providers.Instance, s *app.Spec) *writer {
	w := &writer{service: App{Platform: p}, in: in, s: s, out: object{}}
	for _, b := range in.Body.Blocks {
		if b.Type == "swarm" {
			w.ds, w.b.Range = providers.Decode(b.Body, &w.b), b.Body.Range
		}
	}
	if len(s.Containers) > 0 {
		w.errorf(s.Containers[0].Range, "Swarm has no pods", "A task on Swarm is one container. "+
			"Declare an app for each container and join them with a network, or put the programs into one image.")
		return w
	}
	for _, step := range []func(){w.identity, w.program, w.resources, w.publish, w.environment, w.health, w.volumes,
		w.references, w.placement, w.arguments, w.defaultNetworks, w.pin, w.fetch, w.refuseOpenRoutes} {
		step()
	}
	return w
}

// check implements app.Kind.Check.
func check(in *providers.Instance, spec any) (string, diag.List) {
	w := translate(Platform{swarm: &swarm.Swarm{}}, in, spec.(*app.Spec))
	return w.service.name, w.ds
}

// Accept implements app.AppPlatform.
func (p Platform) Accept(in *providers.Instance, s *app.Spec) (app.App, diag.List) {
	w := translate(p, in, s)
	if w.ds.HasErrors() {
		return nil, w.ds
	}
	w.service.text = secret.New(codec.JSON(w.out))
	w.service.timeout = s.Timeout.Or(providers.Duration{Duration: app.Deadline}).Duration
	w.service.statesOverlap, w.service.exclusive = s.Overlap.Set, !s.Overlap.Or(s.Node() == "")
	w.service.disposable = s.DisposablePaths()
	for _, v := range w.b.Volumes {
		if v.Data.V == "disposable" {
			w.service.disposable = append(w.service.disposable, path.Clean(v.Path))
		}
		if !v.Data.Set && !v.ReadOnly.V {
			w.service.stores = append(w.service.stores, v.Name.V)
		}
	}
	for _, m := range items(w.out, mounts) {
		if m["Type"] == "bind" && m["ReadOnly"] != true {
			w.service.stores = append(w.service.stores, text(m, "Source"))
		}
	}
	w.service.native = !w.b.Variables.Or(true)
	p.shared.declared.Store(declaration{p.swarm.Name, w.service.name}, p)
	if has(w.out, mounts, "Source", probePath) {
		p.shared.probed.Store(p.swarm.Name, true)
	}
	return w.service, w.ds
}

func (w *writer) identity() {
	w.id = w.s.Name.Or(app.DefaultName(w.in))
	w.service.name = app.Shortened(strings.NewReplacer("/", "-", ".", "-").Replace(strings.Trim(w.id, "/")), 63)
	if !serviceName.MatchString(w.service.name) {
		w.errorf(w.s.Name.Place(w.in.Range), "Invalid name of a service", "Swarm doesn't accept the name %q. "+
			"Set name to letters and digits, with dashes or underscores between them.", w.service.name)
	}
	set(w.out, "Name", w.service.name)
	set(w.out, "Labels", w.s.Labels.V)
	made(w.out, "Labels")[swarm.OwnerLabel] = w.service.swarm.Owner
}

func (w *writer) program() {
	if !w.s.Image.Set {
		w.errorf(w.in.Range, "Swarm needs an image", "Swarm runs only containers, so the app can't use the programs "+
			"of its host. Set image, or base_image in the block of the swarm.")
	}
	set(w.out, container+"Image", w.s.Image.V.Ref)
	set(w.out, container+"Args", w.s.Command.V.Args)
	if line := w.s.Command.V.Line; line != "" {
		set(w.out, container+"Command", []string{"/bin/sh", "-c"})
		set(w.out, container+"Args", []string{line})
		w.service.implied = append(w.service.implied, container+"Command")
		if w.b.Entrypoint.Set {
			w.errorf(w.b.Entrypoint.At, "Entrypoint with a command line",
				"A command line runs in /bin/sh instead of the entrypoint. Write command as a list of arguments.")
		}
	}
	if l := w.b.Login; l != nil {
		account := codec.JSON(object{"username": l.Username.V, "password": l.Password.V.Reveal()})
		w.service.login = secret.New(base64.URLEncoding.EncodeToString([]byte(account)))
	}
}

func (w *writer) resources() {
	set(w.out, reserved+"NanoCPUs", nano(w.s.CPUs.V))
	set(w.out, reserved+"MemoryBytes", w.s.Memory.V)
	set(w.out, template+"Resources.Limits.MemoryBytes", w.s.Memory.V)
	if !w.b.MemoryLimit.Set {
		w.service.implied = append(w.service.implied, template+"Resources.Limits.MemoryBytes")
	}
	for _, m := range []size{w.s.Memory, w.b.MemoryLimit} {
		if m.V > 0 && m.V < leastMemory {
			w.errorf(m.At, "Too little memory", "Docker needs at least 6MB for a container. Set a larger size.")
		}
	}
	if limit := w.b.MemoryLimit; limit.V > 0 && limit.V < w.s.Memory.V {
		w.errorf(limit.At, "Limit below the reservation", "Set memory_limit to at least the value of memory.")
	}
	if w.s.Disk.V > 0 {
		w.ds = append(w.ds, diag.Warnf(w.s.Disk.At, "Setting has no effect on Swarm", "Swarm neither reserves nor "+
			"limits disk space. Make sure that all nodes have the space, and remove disk.")...)
	}
}

// publish gives each port a constant number in the container. Docker picks the number on the node,
// unless that is fixed.
func (w *writer) publish() {
	mode, numbers := w.b.PublishMode.Or("host"), app.PortNumbers(w.s.Ports)
	for i, p := range w.s.Ports {
		port := relay.Port{Protocol: p.Protocol.Or("tcp"), TargetPort: numbers[i], PublishedPort: p.Host.V,
			PublishMode: mode}
		if slices.Contains(w.b.Networks.V, hostNetwork) && port.PublishedPort != port.TargetPort {
			w.errorf(p.Range, "Port isn't fixed", "Swarm can't pick or map a port in the network of the host. "+
				"Set host to the port that the task listens on, and remove container.")
		}
		add(w.out, ports, port)
		port.Name = p.Name
		w.ports = append(w.ports, port)
	}
	ingress := mode == "ingress" && len(w.ports) > 0
	if set(w.out, "EndpointSpec.Mode", "dnsrr"); ingress {
		set(w.out, "EndpointSpec.Mode", "vip")
	}
	if ingress && w.b.EndpointMode.V == "dnsrr" {
		w.errorf(w.b.EndpointMode.At, "Ingress ports without a virtual IP",
			"Swarm publishes ingress ports only with a virtual IP. Remove endpoint_mode or publish_mode.")
	}
	if !w.b.EndpointMode.Set {
		w.service.implied = append(w.service.implied, "EndpointSpec.Mode")
	}
}

// proxied reports whether a proxy may serve the app. Its tasks then name their ports, and stop late. An
// app without Marathon's variables needs a route for that, so that adopting a service changes nothing.
func (w *writer) proxied() bool {
	return slices.ContainsFunc(w.s.Ports, func(p app.Port) bool { return len(p.Routes) > 0 || w.b.Variables.Or(true) })
}

// host returns the value of HOST. Tasks may be unable to resolve the name of a node, and Swarm has no template for its
// address. An IPv6 address wouldn't fit into $HOST:$PORT.
func (w *writer) host() string {
	for _, n := range w.service.swarm.Nodes {
		if n.Name == w.s.Node() && !strings.Contains(n.Address, ":") {
			return n.Address
		}
	}
	return "{{.Node.Hostname}}"
}

func (w *writer) environment() {
	env := map[string]string{}
	if w.b.Variables.Or(true) {
		facts := app.TaskFacts{Name: w.id, Host: w.host(), ID: "{{.Task.ID}}", Escape: escaped}
		for i, p := range w.ports {
			facts.Ports = append(facts.Ports, w.s.Ports[i].Host.Or(p.TargetPort))
		}
		env = w.s.Variables(facts)
	}
	for name := range env {
		if _, declared := w.s.Env.V.Values[name]; !declared {
			w.service.implied = append(w.service.implied, variables+"."+name)
		}
	}
	maps.Copy(env, w.b.Env.V)
	_, w.service.ownPort = w.b.Env.V["PORT"]
	for name, value := range w.s.Env.V.Values {
		if _, twice := w.b.Env.V[name]; twice {
			w.errorf(w.b.Env.Item(name), "Variable in two places", "%s is also in env of the app. Remove one.", name)
		}
		env[name] = escaped(value)
	}
	hidden := w.s.SecretEnv(w.in.Body)
	for _, name := range slices.Sorted(maps.Keys(env)) {
		if name == "" || strings.Contains(name, "=") {
			w.errorf(w.s.Env.Item(name), "Invalid name of a variable", "Use a name without \"=\" instead of %q.", name)
		}
		if add(w.out, variables, name+"="+env[name]); hidden[name].IsSet() {
			w.service.sensitive = append(w.service.sensitive, name)
		} else {
			w.service.public = append(w.service.public, name)
		}
	}
}

// health writes the health check. Docker starts the first check after one interval, so the default
// interval is shorter than Marathon's minute; the other defaults are Marathon's.
func (w *writer) health() {
	h := w.s.Health
	if h == nil {
		return
	}
	or := func(a duration, d time.Duration) time.Duration { return a.Or(providers.Duration{Duration: d}).Duration }
	set(w.out, health+"Interval", or(h.Interval, 10*time.Second))
	set(w.out, health+"Timeout", or(h.Timeout, 20*time.Second))
	set(w.out, health+"StartPeriod", or(h.Grace, 5*time.Minute))
	set(w.out, health+"Retries", h.Failures.Or(3))
	for _, d := range []duration{h.Interval, h.Timeout} {
		if d.Set && d.V.Duration < time.Millisecond {
			w.errorf(d.At, "Duration is too short", "Docker needs at least 1ms here. Set a longer duration.")
		}
	}
	if h.Failures.Or(3) < 1 {
		w.errorf(h.Failures.At, "Swarm replaces unhealthy tasks", "Swarm can't keep a task that fails its "+
			"health check. Set failures to a number so large that it is never reached.")
	}
	at := max(0, slices.IndexFunc(w.ports, func(p relay.Port) bool { return p.Name == h.Port.V }))
	switch number := h.Number(w.s.Ports); {
	case h.Command.Set:
		set(w.out, health+"Test", []string{"CMD-SHELL", w.reachingTask(h.Command.V)})
	case number == 0 && (len(w.ports) == 0 || w.ports[at].Protocol != "tcp"):
		w.errorf(h.Range, "Health check without a port", "This check needs a TCP port. Declare one, or set command.")
	default:
		if number == 0 {
			number = w.ports[at].TargetPort
		}
		test := []string{"CMD", probeInside, "probe", strconv.Itoa(number)}
		if h.HTTP.Set {
			test = append(test, h.HTTP.V)
		}
		if h.TLS.V {
			test = append(test, "https")
		}
		set(w.out, health+"Test", test)
		w.bind(probePath, probeInside)
	}
}

// reachingTask corrects a check that asks $HOST for a port of the container. HOST is the node, which has only the
// fixed ports.
func (w *writer) reachingTask(line string) string {
	_, declared := w.s.Env.V.Values["HOST"]
	picked := slices.ContainsFunc(w.ports, func(p relay.Port) bool { return p.PublishedPort == 0 })
	inTask := func(port int) bool {
		return app.OnlyInTask(port, w.s.Ports) || picked && slices.Contains(app.PortNumbers(w.s.Ports), port)
	}
	if declared || !w.b.Variables.Or(true) || !slices.ContainsFunc(app.PortsAtHost(line, w.s.Ports), inTask) {
		return line
	}
	return "HOST=127.0.0.1; " + line
}

// bind mounts a file or a directory of the node, which the task only reads.
func (w *writer) bind(source, target string) {
	if !has(w.out, mounts, "Target", escaped(target)) {
		add(w.out, mounts, object{"Type": "bind", "Source": escaped(source), "Target": escaped(target),
			"ReadOnly": true})
	}
}

func (w *writer) volumes() {
	mount := func(at diag.Range, kind, source, target string, readOnly bool) {
		if !path.IsAbs(target) || kind == "bind" && !path.IsAbs(source) {
			w.errorf(at, "Relative path of a volume", "Docker needs absolute paths, in the container and on the "+
				"host. For a path in the sandbox, write %q.", path.Join(app.Sandbox, target))
		}
		add(w.out, mounts, object{"Type": kind, "Source": escaped(source), "Target": escaped(target),
			"ReadOnly": readOnly})
	}
	for _, v := range w.s.Volumes {
		switch {
		case v.Annotates():
			w.ds = append(w.ds, v.Unmatched()...)
		case v.Size.Set:
			w.persistent(v)
		default:
			mount(v.Range, "bind", v.Host.V, v.Path, v.ReadOnly.V)
			w.movable(escaped(v.Host.V), v.Movable())
		}
	}
	for _, v := range w.b.Volumes {
		mount(v.Range, "volume", v.Name.V, v.Path, v.ReadOnly.V)
		w.movable(escaped(v.Name.V), v.Data.Set)
		if strings.Contains(v.Name.V, "{{") {
			w.errorf(v.Name.At, "Template in the name of a volume", "name is plain text, and Docker rejects this one. "+
				"Write the mount in spec, under TaskTemplate.ContainerSpec.Mounts.")
		}
		if v.Data.Set && v.Data.V != "shared" && v.Data.V != "disposable" {
			w.errorf(v.Data.At, "Invalid value", `data must be "shared" or "disposable".`)
		}
	}
	if len(w.s.Volumes)+len(w.b.Volumes) == 0 {
		w.service.implied = append(w.service.implied, mounts)
	}
	w.sandbox()
}

// movable records the argument data of a volume in the service, where the drains of any configuration see it.
func (w *writer) movable(source string, is bool) {
	if is {
		labels := made(w.out, "Labels")
		others, _ := labels[swarm.MovableLabel].(string)
		labels[swarm.MovableLabel] = strings.TrimPrefix(others+","+source, ",")
	}
}

// references writes the names of networks, secrets and configs; see App.resolved.
func (w *writer) references() {
	aliases := w.b.NetworkAliases
	if len(aliases.V) > 0 && (len(w.b.Networks.V) == 0 || slices.Contains(w.b.Networks.V, hostNetwork)) {
		w.errorf(aliases.At, "Aliases without a network", "Only a network of the swarm has aliases. "+
			"Name one in networks.")
	}
	for _, name := range w.b.Networks.V {
		attachment := object{"Target": name}
		if len(aliases.V) > 0 {
			attachment["Aliases"] = aliases.V
		}
		add(w.out, networks, attachment)
	}
	for kind, files := range map[string][]File{"Secret": w.b.Secrets, "Config": w.b.Configs} {
		for _, f := range files {
			add(w.out, container+kind+"s", object{kind + "Name": f.Name, "File": object{
				"Name": f.Target.Or(f.Name), "UID": f.UID.Or("0"), "GID": f.GID.Or("0"), "Mode": f.Mode.Or(0o444)}})
		}
	}
}

func (w *writer) placement() {
	switch instances := w.s.Instances; {
	case w.b.Global.V && (instances.Set || w.b.MaxPerNode.Set):
		w.errorf(instances.Place(w.b.MaxPerNode.At), "Number of tasks of a global app",
			"A global app has one task on each node. Remove this argument, or global.")
	case w.b.Global.V:
		set(w.out, global, object{})
	case instances.Set:
		set(w.out, replicas, instances.V)
	}
	for _, c := range w.b.Constraints.V {
		if !swarm.Constraint.MatchString(c) {
			w.errorf(w.b.Constraints.At, "Invalid constraint", "Swarm doesn't understand %q. Compare node.id, "+
				"node.hostname, node.ip, node.role, node.platform.os, node.platform.arch, node.labels.NAME or "+
				"engine.labels.NAME with == or !=, such as \"node.labels.disk==ssd\".", c)
		}
	}
	for _, label := range w.b.Spread.V {
		if !isLabel(label) {
			w.errorf(w.b.Spread.At, "Invalid spread", "Swarm silently ignores %q. Write node.labels.NAME or "+
				"engine.labels.NAME.", label)
		}
		add(w.out, template+"Placement.Preferences", object{"Spread": object{"SpreadDescriptor": label}})
	}
	// A missing Parallelism means all tasks at once.
	set(w.out, "UpdateConfig", object{"Parallelism": 1, "Order": "start-first"})
	stateful := slices.ContainsFunc(w.s.Volumes, func(v app.Volume) bool { return v.Size.Set || v.Node.Set })
	exclusive := !w.s.Overlap.Or(true) || len(w.b.Volumes) > 0 || stateful
	if exclusive || len(fixedPorts(w.out, "host")) > 0 || w.b.MaxPerNode.V > 0 {
		set(w.out, updateOrder, "stop-first")
	}
	if !w.s.Overlap.Or(true) && w.b.UpdateOrder.V == "start-first" {
		w.ds = append(w.ds, diag.Warnf(w.b.UpdateOrder.At, "App runs twice in updates", "update_order overrides "+
			"overlap = false. To stop the old task first, remove update_order.")...)
	}
	w.service.acceptsGaps = exclusive || w.b.UpdateOrder.Set
}

// arguments writes the arguments that are one field each, and then spec.
func (w *writer) arguments() {
	for _, a := range arguments() {
		v, at := a.in(&w.b)
		switch n, _ := as[any](v).(float64); {
		case v == nil:
		case len(a.values) > 0 && !slices.Contains(a.values, fmt.Sprint(v)):
			w.errorf(at, "Invalid value", "%s must be one of %s, not %q.", a.name, strings.Join(a.values, ", "), v)
		case n < 0:
			w.errorf(at, "Negative number", "%s can't be less than 0.", a.name)
		case a.path != "":
			set(w.out, a.path, v)
		}
	}
	if w.proxied() {
		made(w.out, container+"Labels")[relay.PortsLabel] = codec.JSON(w.ports)
		w.service.implied = append(w.service.implied, container+"Labels."+relay.PortsLabel)
	}
	if w.b.Spec.Set {
		more, _, ds := providers.JSONObject(w.b.Spec)
		w.ds = append(w.ds, ds...)
		if w.s.Health != nil && get(more, health+"Test") != nil {
			w.errorf(w.b.Spec.At, "Two health checks", "The app has a health block, and a Test in the Healthcheck of "+
				"spec. Remove one of them.")
		}
		providers.MergeJSON(w.out, more)
		stated := func(path string) bool { return get(more, path) != nil }
		w.service.implied = slices.DeleteFunc(w.service.implied, stated)
	}
	if get(w.out, "RollbackConfig") != nil && get(w.out, "RollbackConfig.Parallelism") == nil {
		set(w.out, "RollbackConfig.Parallelism", 1)
	}
}

// fixedPorts returns the ports of a spec that have a fixed number on nodes, in one of the modes.
func fixedPorts(spec object, modes ...string) []relay.Port {
	return slices.DeleteFunc(as[[]relay.Port](get(spec, ports)), func(p relay.Port) bool {
		return p.PublishedPort == 0 || !slices.Contains(modes, cmp.Or(p.PublishMode, "ingress"))
	})
}

// isLabel reports whether Swarm can spread tasks over a property of nodes.
func isLabel(property string) bool {
	return strings.HasPrefix(property, "node.labels.") || strings.HasPrefix(property, "engine.labels.")
}
