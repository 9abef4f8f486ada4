package apps

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/definition"
	"github.com/clusterform/clusterform/providers/marathon"
)

// plainFeatures are the fields that are one feature each. usual are the values, as JSON, that ask for nothing:
// the defaults of fields.txt and normal.go in any version.
var plainFeatures = []struct {
	path    string
	feature app.Feature
	usual   string
}{
	{"user", app.User, ""},
	{"tty", app.Terminal, ""},
	{"disk", app.Disk, "0"},
	{"gpus", app.GPUs, "0"},
	{"resourceLimits.cpus", app.CPULimit, `"unlimited"`},
	{"resourceLimits.mem", app.MemoryLimit, ""},
	{"fetch", app.Fetch, ""},
	{"secrets", app.StoredSecret, ""},
	{"env", app.StoredSecret, ""},
	{"container.docker.pullConfig", app.StoredSecret, ""},
	{"container.docker.privileged", app.Privileged, ""},
	{"container.docker.forcePullImage", app.AlwaysPull, ""},
	{"taskKillGracePeriodSeconds", app.StopGrace, ""},
	{"backoffSeconds", app.Backoff, "1"},
	{"backoffFactor", app.Backoff, "1.15"},
	{"maxLaunchDelaySeconds", app.Backoff, "300 3600"},
	{"unreachableStrategy", app.Unreachable, `{"expungeAfterSeconds":0,"inactiveAfterSeconds":0} ` +
		`{"expungeAfterSeconds":600,"inactiveAfterSeconds":300}`},
	{"residency", app.Unreachable, ""},
	{"killSelection", app.StopOrder, `"YOUNGEST_FIRST"`},
	{"role", app.Role, `"*"`},
	{"acceptedResourceRoles", app.Role, `["*"]`},
	{"dependencies", app.Dependencies, ""},
	{"readinessChecks", app.Readiness, ""},
	{"check", app.OtherChecks, ""},
	{"executor", "", `"//cmd"`},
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

// describer takes a definition apart into settings.
type describer struct {
	writer
	out []app.Setting
}

// describe implements app.Kind.Describe. What it doesn't know stays a setting without a feature.
func describe(in *providers.Instance) ([]app.Setting, diag.List) {
	d := &describer{writer: writer{Writer: definition.Writer{In: in, Kind: "app"}, s: &app.Spec{},
		p: Platform{Handle: &marathon.Handle{Version: oldest}}}}
	if d.Native("marathon", readOnly); !d.Diags.HasErrors() && !isPod(d.Def) {
		d.modernise()
	}
	if d.Diags.HasErrors() {
		return nil, d.Diags
	}
	if isPod(d.Def) {
		d.Def = fromPod(d.Def)
		d.add("containers", app.Containers, "", take(d.Def, "containers"))
	}
	tidy(d.Def)
	for _, step := range []func(){d.ports, d.task, d.checks, d.volumes, d.engine, d.constraints, d.upgrade} {
		step()
	}
	tidy(d.Def)
	for _, row := range plainFeatures {
		if v := take(d.Def, row.path); v != nil && !slices.Contains(strings.Fields(row.usual), string(encoded(v))) {
			if row.feature == app.StopGrace {
				v = fmt.Sprint(v, "s")
			}
			d.add(row.path, row.feature, "", v)
		}
	}
	take(d.Def, "container.type")
	for _, name := range slices.Sorted(maps.Keys(member(d.Def, "container"))) {
		d.add("container."+name, "", "", nil)
	}
	for _, name := range slices.Sorted(maps.Keys(d.Def)) {
		if name != "container" && (fields().Has(name) || podFields().Has(name)) { // Marathon ignores others
			d.add(name, "", "", nil)
		}
	}
	return d.out, nil
}

func (d *describer) add(path string, f app.Feature, key string, value any) {
	d.out = append(d.out, app.Setting{Name: path, At: d.At(path), Feature: f, Key: key, Value: value})
}

// common adds a setting that all platforms have an argument or a block for.
func (d *describer) common(path string, write func(b *providers.Body, at string)) {
	s := app.Setting{Name: path, At: d.At(path)}
	write(&s.Common, "")
	if setPlace(&s.Common, s.At); len(s.Common.Attrs)+len(s.Common.Blocks) > 0 {
		d.out = append(d.out, s)
	}
}

func setPlace(b *providers.Body, at diag.Range) {
	b.Range = at
	for name, a := range b.Attrs {
		b.Attrs[name] = providers.Value{Value: a.Value, At: at}
	}
	for i := range b.Blocks {
		setPlace(&b.Blocks[i].Body, at)
	}
}

// written returns the app's own blocks of a type.
func (d *describer) written(typ string) []providers.NestedBlock {
	return providers.Filter(d.In.Body.Blocks, func(n providers.NestedBlock) bool { return n.Type == typ })
}

func (d *describer) task() {
	for _, f := range [][2]string{{"id", "name"}, {"container.docker.image", "image"}, {"instances", "instances"}} {
		if v := take(d.Def, f[0]); v != nil {
			d.common(f[0], func(b *providers.Body, at string) { b.Set(f[1], definition.ToCty(v), at) })
		}
	}
	for _, field := range []string{"cmd", "args", "cpus", "mem", "env", "labels"} {
		d.common(field, func(b *providers.Body, at string) {
			own := object{field: take(d.Def, field)}
			(&definition.Reader{Def: own, Body: b, At: at}).Task()
			place(d.Def, "env", own["env"]) // what refers to secrets
		})
	}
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
	d.common(path, func(b *providers.Body, at string) {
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
				d.add(fmt.Sprintf("%s[%d]", path, i), app.ServicePort, "", n)
			}
			for _, field := range slices.Sorted(maps.Keys(p)) {
				d.add(fmt.Sprintf("%s[%d].%s", path, i, field), "", "", nil)
			}
		}
	})
	for i, n := range objects(take(d.Def, "networks")) {
		if modeOf(n) == "container" {
			d.add(fmt.Sprintf("networks[%d]", i), app.Network, "", text(n["name"]))
		}
	}
	labels := slices.Collect(maps.Keys(member(d.Def, "labels")))
	if given, _ := d.In.Body.Attrs["labels"].Value.UnmarkDeep(); !given.IsNull() {
		labels = slices.AppendSeq(labels, maps.Keys(given.AsValueMap()))
	}
	routed := slices.ContainsFunc(own, func(p providers.NestedBlock) bool { return len(p.Body.Blocks) > 0 })
	if !routed && slices.ContainsFunc(labels, ofProxies.MatchString) {
		d.out = append(d.out, app.Setting{Name: "labels", Feature: app.LabelledRoute,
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
	for _, s := range d.out {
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
			d.common(path, func(b *providers.Body, at string) {
				readHealth(&definition.Reader{Def: left, Body: b, At: at}, ports)
			})
		}
		if len(left) > 0 {
			d.add(path, app.OtherChecks, "", nil)
		}
	}
}

func (d *describer) volumes() {
	for i, v := range objects(take(d.Def, "container.volumes")) {
		switch path := fmt.Sprintf("container.volumes[%d]", i); {
		case v["persistent"] != nil:
			d.add(path, app.Persistent, "", nil)
		case v["external"] != nil:
			d.add(path, app.ExternalVolume, "", nil)
		case v["secret"] != nil:
			d.add(path, app.StoredSecret, "", nil)
		case !strings.HasPrefix(text(v["hostPath"]), "/"): // in the sandbox
			d.add(path, "", "", nil)
		default:
			d.common(path, func(b *providers.Body, at string) {
				var volume providers.Body
				if volume.SetText("host", text(v["hostPath"]), at); v["mode"] == "RO" {
					volume.Set("read_only", cty.True, at)
				}
				b.Block("volume", volume, text(v["containerPath"]))
			})
		}
	}
}

// options are the parameters of docker run that are features.
var options = map[string]app.Feature{"user": app.User, "cap-add": app.Capability}

func (d *describer) engine() {
	for i, p := range objects(take(d.Def, "container.docker.parameters")) {
		key, path := text(p["key"]), fmt.Sprintf("container.docker.parameters[%d]", i)
		d.add(path, cmp.Or(options[key], app.EngineOption), key, p["value"])
	}
}

// operators has the features of constraints: for an attribute, and for the host name.
var operators = map[string][2]app.Feature{
	"UNIQUE":   {app.PerAttribute, app.PerHost},
	"MAX_PER":  {app.PerAttribute, app.PerHost},
	"IS":       {app.AttributeIs, app.OnHost},
	"CLUSTER":  {app.AttributeIs, app.OnHost},
	"LIKE":     {app.AttributeIs, app.OnHost},
	"UNLIKE":   {app.AttributeIsNot, app.NotOnHost},
	"GROUP_BY": {app.Spread, app.SpreadHosts},
}

var plainName = regexp.MustCompile(`^[\w.-]+$`)

func (d *describer) constraints() {
	for i, c := range constraintsOf(d.Def) {
		c = append(c, "", "", "")
		key, operator, value := strings.TrimPrefix(c[0], "@"), strings.ToUpper(c[1]), any(c[2])
		f := operators[operator][0]
		if key == "hostname" {
			f = operators[operator][1]
		}
		switch {
		case f == app.PerHost || f == app.PerAttribute:
			n, _ := strconv.Atoi(c[2])
			value = float64(max(1, n))
		case operator == "CLUSTER" && c[2] == "":
			f = app.Together
		case strings.HasSuffix(operator, "LIKE") && !plainName.MatchString(c[2]):
			f = app.HostPattern
		}
		d.add(fmt.Sprintf("constraints[%d]", i), f, key, value)
	}
	delete(d.Def, "constraints")
}

func (d *describer) upgrade() {
	u, _ := take(d.Def, "upgradeStrategy").(object)
	if healthy := number(u["minimumHealthCapacity"], 1); healthy < 1 {
		d.add("upgradeStrategy", app.StopFirst, "", 1-healthy)
	} else if number(u["maximumOverCapacity"], 1) < 1 {
		d.add("upgradeStrategy", app.StartFirst, "", u["maximumOverCapacity"])
	}
}
