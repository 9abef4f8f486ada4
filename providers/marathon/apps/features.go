package apps

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/providers/marathon"
)

// plainFeatures has as usual values the defaults of fields.txt and normal.go in any version.
var plainFeatures = []definition.Plain{
	{Path: "user", Feature: app.User},
	{Path: "tty", Feature: app.Terminal},
	{Path: "disk", Feature: app.Disk, Usual: "0"},
	{Path: "gpus", Feature: app.GPUs, Usual: "0"},
	{Path: "resourceLimits.cpus", Feature: app.CPULimit, Usual: `"unlimited"`},
	{Path: "resourceLimits.mem", Feature: app.MemoryLimit},
	{Path: "fetch", Feature: app.Fetch},
	{Path: "secrets", Feature: app.StoredSecret},
	{Path: "env", Feature: app.StoredSecret},
	{Path: "container.docker.pullConfig", Feature: app.StoredSecret},
	{Path: "container.docker.privileged", Feature: app.Privileged},
	{Path: "container.docker.forcePullImage", Feature: app.AlwaysPull},
	{Path: "taskKillGracePeriodSeconds", Feature: app.StopGrace},
	{Path: "backoffSeconds", Feature: app.Backoff, Usual: "1"},
	{Path: "backoffFactor", Feature: app.Backoff, Usual: "1.15"},
	{Path: "maxLaunchDelaySeconds", Feature: app.Backoff, Usual: "300 3600"},
	{Path: "unreachableStrategy", Feature: app.Unreachable,
		Usual: `{"expungeAfterSeconds":0,"inactiveAfterSeconds":0} ` +
			`{"expungeAfterSeconds":600,"inactiveAfterSeconds":300}`},
	{Path: "residency", Feature: app.Unreachable},
	{Path: "killSelection", Feature: app.StopOrder, Usual: `"YOUNGEST_FIRST"`},
	{Path: "role", Feature: app.Role, Usual: `"*"`},
	{Path: "acceptedResourceRoles", Feature: app.Role, Usual: `["*"]`},
	{Path: "dependencies", Feature: app.Dependencies},
	{Path: "readinessChecks", Feature: app.Readiness},
	{Path: "check", Feature: app.OtherChecks},
	{Path: "executor", Usual: `"//cmd"`},
}

// mentions are the names that only Mesos and Marathon provide.
var mentions = []app.Mention{
	{Pattern: regexp.MustCompile(`\w\.(mesos|thisdcos\.directory)($|[^\w.-]|\.($|\W))`), Equal: app.Equal{
		Fit: app.Impossible, Says: "It has a name of Mesos-DNS or DC/OS, which only finds tasks on Mesos. " +
			"Use the host name of a route instead."}},
	// Marathon assigns service ports from 10000 upwards (--local_port_min).
	{Pattern: regexp.MustCompile(`[\w}]:10\d\d\d\b`), Equal: app.Equal{Fit: app.Differs,
		Says: "It has a port that may be a service port of Marathon, which ends when the app behind it moves. " +
			"Give that app a route with listen."}},
	{Pattern: regexp.MustCompile(`\bMARATHON_APP_VERSION\b`), Equal: app.Equal{Fit: app.Impossible,
		Says: "It uses MARATHON_APP_VERSION, which other platforms don't set. Set your own variable in env."}},
}

type describer struct{ definition.Describer }

// describe implements app.Kind.Describe. What it doesn't know stays a setting without a feature.
func describe(in *providers.Instance) ([]app.Setting, diag.List) {
	w := &writer{Writer: definition.Writer{In: in, Kind: "app"}, s: &app.Spec{},
		p: Platform{Handle: &marathon.Handle{Version: oldest}}}
	if w.Native("marathon", readOnly); !w.Diags.HasErrors() && !isPod(w.Def) {
		w.modernise()
	}
	if w.Diags.HasErrors() {
		return nil, w.Diags
	}
	d := &describer{definition.Describer{Writer: &w.Writer}}
	if isPod(d.Def) {
		d.Def = fromPod(d.Def)
		d.Add("containers", app.Containers, "", take(d.Def, "containers"))
	}
	tidy(d.Def)
	instances := d.instances()
	d.ports()
	d.Argument("id", "name")
	d.Argument("container.docker.image", "image")
	d.Argument("instances", "instances")
	d.Task()
	d.checks()
	d.Volumes("container.volumes")
	d.Parameters("container.docker.parameters")
	d.constraints()
	d.upgrade(instances)
	tidy(d.Def)
	d.Plain(plainFeatures)
	take(d.Def, "container.type")
	d.Rest("container")
	for _, name := range slices.Sorted(maps.Keys(d.Def)) {
		if fields().Has(name) || podFields().Has(name) { // Marathon ignores others
			d.Add(name, "", "", nil)
		}
	}
	return d.Settings, nil
}

// written returns the app's own blocks of a type.
func (d *describer) written(typ string) []providers.NestedBlock {
	return providers.Filter(d.In.Body.Blocks, func(n providers.NestedBlock) bool { return n.Type == typ })
}

var (
	readsPort = regexp.MustCompile(`\$\{?PORT`)
	ofProxies = regexp.MustCompile(`^(HAPROXY_GROUP|traefik\..*\.rule)$`)
)

func (d *describer) ports() {
	path, host, fixed := "container.portMappings", hostNetwork(d.Def), take(d.Def, "requirePorts") == true
	defined, mapped := take(d.Def, "portDefinitions"), take(d.Def, path)
	ports, own := objects(mapped), d.written("port")
	if host {
		path, ports = "portDefinitions", objects(defined)
	}
	if len(own) == 0 && defined == nil && mapped == nil && d.usesDefaultPort() {
		ports = []object{{"name": "default"}}
	}
	d.Common(path, func(b *providers.Body, at string) {
		for i, p := range ports {
			if host && !fixed {
				p["servicePort"] = take(p, "port")
			}
			var port providers.Body
			for field, argument := range portArguments {
				if v := take(p, field); v == "udp,tcp" {
					p[field] = v
				} else if v != nil && v != 0.0 && v != "tcp" {
					port.Set(argument, definition.ToCty(v), at)
				}
			}
			b.Block("port", port, cmp.Or(text(take(p, "name")), unnamedPort(i)))
			if n := number(take(p, "servicePort"), 0); n > 0 {
				d.Add(fmt.Sprintf("%s[%d]", path, i), app.ServicePort, "", n)
			}
			for _, field := range slices.Sorted(maps.Keys(p)) {
				d.Add(fmt.Sprintf("%s[%d].%s", path, i, field), "", "", nil)
			}
		}
	})
	d.Networks("networks")
	labels := slices.Collect(maps.Keys(member(d.Def, "labels")))
	if given, _ := d.In.Body.Attrs["labels"].Value.UnmarkDeep(); !given.IsNull() {
		labels = slices.AppendSeq(labels, maps.Keys(given.AsValueMap()))
	}
	routed := slices.ContainsFunc(own, func(p providers.NestedBlock) bool { return len(p.Body.Blocks) > 0 })
	if !routed && slices.ContainsFunc(labels, ofProxies.MatchString) {
		d.Settings = append(d.Settings, app.Setting{Name: "labels", Feature: app.LabelledRoute,
			At: cmp.Or(d.In.Body.Attrs["labels"].At, d.At("labels"))})
	}
}

// usesDefaultPort reports whether an app without ports needs the one that Marathon gives it.
func (d *describer) usesDefaultPort() bool {
	command := text(d.Def["cmd"])
	if given := d.In.Body.Attrs["command"].Value; !given.IsNull() && given.Type() == cty.String {
		command = given.AsString()
	}
	return readsPort.MatchString(command) ||
		slices.ContainsFunc(objects(d.Def["healthChecks"]), func(h object) bool { return h["command"] == nil }) ||
		slices.ContainsFunc(d.written("health"), func(h providers.NestedBlock) bool {
			return h.Body.Attrs["command"].Value.IsNull()
		})
}

// checks turns the first health check into a block, wherever Marathon runs it.
func (d *describer) checks() {
	var ports []string
	own := d.written("port")
	for _, s := range d.Settings {
		if len(own) == 0 {
			own = s.Common.Blocks
		}
	}
	for _, p := range own {
		ports = append(ports, p.Labels[0])
	}
	for i, h := range objects(take(d.Def, "healthChecks")) {
		path, protocol := fmt.Sprintf("healthChecks[%d]", i), strings.ToUpper(cmp.Or(text(h["protocol"]), "HTTP"))
		if h["protocol"] = protocol; protocol == "HTTP" || protocol == "TCP" {
			h["protocol"] = "MESOS_" + protocol
		}
		maps.DeleteFunc(h, func(field string, v any) bool {
			return field == "delaySeconds" || v == "IPv4" || v == 0.0 && field != "maxConsecutiveFailures" ||
				field == "path" && !strings.HasSuffix(protocol, "HTTP")
		})
		left := object{"healthChecks": []any{h}}
		if i == 0 {
			d.Common(path, func(b *providers.Body, at string) {
				readHealth(&definition.Reader{Def: left, Body: b, At: at}, ports)
			})
		}
		if len(left) > 0 {
			d.Add(path, app.OtherChecks, "", nil)
		}
	}
}

func (d *describer) constraints() {
	for i, c := range constraintsOf(d.Def) {
		c = append(c, "", "", "")
		d.Constraint(fmt.Sprintf("constraints[%d]", i), c[0], c[1], c[2])
	}
	delete(d.Def, "constraints")
}

// instances returns the declared number of tasks.
func (d *describer) instances() float64 {
	given, _ := d.In.Body.Attrs["instances"].Value.Unmark()
	if given.IsNull() || given.Type() != cty.Number {
		return number(d.Def["instances"], 1)
	}
	n, _ := given.AsBigFloat().Float64()
	return n
}

func (d *describer) upgrade(instances float64) {
	u, _ := take(d.Def, "upgradeStrategy").(object)
	overlap := d.In.Body.Attrs["overlap"].Value
	if neverOverlaps(u) && instances <= 1 && (overlap.IsNull() || overlap.RawEquals(cty.False)) {
		d.Common("upgradeStrategy", func(b *providers.Body, at string) { b.Set("overlap", cty.False, at) })
		return
	}
	if healthy := number(u["minimumHealthCapacity"], 1); healthy < 1 {
		d.Add("upgradeStrategy", app.StopFirst, "", 1-healthy)
	}
	if surplus := number(u["maximumOverCapacity"], 1); surplus < 1 {
		d.Add("upgradeStrategy", app.StartFirst, "", surplus)
	}
}
