package apps

import (
	"fmt"
	"maps"
	"math"
	"slices"

	version "github.com/hashicorp/go-version"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/providers/marathon"
)

// The files features*.go describe an app for other platforms. Each step takes its fields out of the definition, which
// has Marathon's defaults. Whatever remains is named as having no equivalent.

// plainFeatures has as usual values the defaults of fields.txt and normal.go in any version.
var plainFeatures = []definition.Plain{
	{Path: "user", Feature: app.User},
	{Path: "tty", Feature: app.Terminal},
	{Path: "disk", Feature: app.Disk, Usual: "0"},
	{Path: "gpus", Feature: app.GPUs, Usual: "0"},
	{Path: "resourceLimits.cpus", Feature: app.CPULimit, Usual: `"unlimited"`},
	{Path: "resourceLimits.mem", Feature: app.MemoryLimit},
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
	{Path: "executor", Usual: `"//cmd"`},
}

// allFields is a version that has every field of the tables.
var allFields = version.Must(version.NewVersion("1.11.0"))

// spellings is definition.Describer.Spellings, for the forms that modernise replaces.
var spellings = map[string][]string{"fetch": {"uris"}, "portDefinitions": {"ports"},
	"networks":               {"container.docker.network", "ipAddress"},
	"container.portMappings": {"container.docker.portMappings", "ipAddress.discovery.ports"}}

type describer struct {
	definition.Describer
	ports []describedPort
	// replaced says that port blocks take the place of the definition's ports.
	replaced bool
	// shared is the same for all containers of a pod.
	shared *podNetwork
}

// describe implements app.Kind.Describe.
func describe(in *providers.Instance) ([]app.Setting, diag.List) {
	w := &writer{In: in, Kind: "app", s: &app.Spec{},
		p: Platform{Handle: &marathon.Handle{Version: allFields}}}
	d := &describer{Writer: &w.Writer, Own: in.Body, shared: new(podNetwork)}
	w.Native("marathon", readOnly)
	if len(d.Blocks("container")) > 0 && !isPod(w.Def) {
		w.Def["containers"] = object{}
	}
	if isPod(w.Def) {
		w.Def = fromPod(w.Def)
	} else if !w.Diags.HasErrors() {
		w.modernise()
		w.dropUnusedPorts()
	}
	if !w.Diags.HasErrors() {
		c := w.checker()
		c.Partial = true
		c.Check(fieldsOf(w.Def), w.Def, "")
	}
	if w.Diags.HasErrors() {
		return nil, providers.Filter(w.Diags, func(d diag.Diagnostic) bool { return d.Severity == diag.Error })
	}
	d.Whole, d.Spellings = copied(d.Def), spellings
	d.names()
	d.Argument("id", "name")
	instances := d.instances()
	d.Argument("instances", "instances") // without it, others may have scaled the app
	fieldsOf(d.Def).Fill(d.Def, allFields)
	delete(d.Def, "instances")
	d.upgrade(instances)
	d.constraints()
	if isPod(d.Def) {
		d.pod()
	} else {
		d.program()
	}
	d.Networks("networks")
	d.rest()
	return d.Settings, nil
}

// program describes what runs in an app without containers.
func (d *describer) program() {
	runtime := d.runtime()
	if take(d.Def, "container.type"); runtime == definition.InDocker {
		take(d.Def, "user") // Mesos doesn't pass it to docker run
	}
	tidy(d.Def)
	d.dataInContainer()
	d.toolOfMesos()
	d.signals(runtime)
	d.Argument("container.docker.image", "image")
	d.Parameters("container.docker.parameters")
	d.fetchBesideData()
	d.Sandbox("fetch", runtime)
	d.network()
	if runtime == definition.InDocker {
		d.lowPorts()
	}
	d.checks()
	d.Task()
	d.Volumes("container.volumes")
	if megabytes := number(take(d.Def, "container.linuxInfo.ipcInfo.shmSize"), 0); megabytes > 0 {
		d.Add("container.linuxInfo.ipcInfo.shmSize", app.SharedMemory, "", int64(megabytes)<<20)
	}
	if member(d.Def, "container", "linuxInfo", "ipcInfo")["mode"] == "PRIVATE" { // as in any container
		take(d.Def, "container.linuxInfo.ipcInfo.mode")
	}
}

// image returns the name of the app's image. The app's own argument has priority.
func (d *describer) image() string {
	if own, _ := d.Own.Attrs["image"].Value.Unmark(); !own.IsNull() && own.Type() == cty.String {
		return own.AsString()
	}
	return text(member(d.Def, "container", "docker")["image"])
}

// databaseImage matches images that have a server which stores data as a word of their name. databaseClient matches
// the tools for such servers among them.
var (
	databaseImage = lazy.Compile(`(^|[/_-])(mysql|mariadb|percona|postgres|postgresql|postgis|mongo|mongodb|` +
		`cassandra|couchdb|couchbase|elasticsearch|influxdb|neo4j|rabbitmq|redis|etcd|zookeeper|database)` +
		`\d*([:@_-][^/]*)?$`)
	databaseClient = lazy.Compile(`[_-](exporter|express|client|cli|proxy|backup|admin|ui)([:@][^/]*)?$`)
)

// dataInContainer names a database without any volume. A restart on Marathon also empties it, so it is no obstacle.
func (d *describer) dataInContainer() {
	docker := member(d.Def, "container", "docker")
	mounts := func(p object) bool { return p["key"] == "volume" || p["key"] == "volumes-from" || p["key"] == "mount" }
	hasVolume := len(d.Blocks("volume")) > 0 || len(definition.Objects(member(d.Def, "container")["volumes"])) > 0 ||
		slices.ContainsFunc(definition.Objects(docker["parameters"]), mounts)
	if databaseImage.MatchString(d.image()) && !databaseClient.MatchString(d.image()) && !hasVolume {
		d.AddAs("container.docker.image", app.Setting{Fit: app.Differs, Loss: true,
			Says: "It looks like a database, and has no volume, so it starts empty.",
			Advice: app.Advise(`To keep the data of a database, dump it, add a volume block with host, node ` +
				`and data = "copy", and restore the dump. If it may be lost, set data = "disposable" there.`)})
	}
}

var execsProgram = lazy.Compile(`(^|[\s;&|(])exec\s`)

// signals names a command that loses its SIGTERM. The command executor of Mesos signals the whole tree of processes
// (launcher/executor.cpp), and Debian's sh stays the first process even for a single command.
func (d *describer) signals(r definition.Runtime) {
	line := text(d.Def["cmd"])
	if r != definition.InDocker && line != "" && !app.Sets(d.Own, "command") && !execsProgram.MatchString(line) {
		d.advise("cmd", "Mesos sends SIGTERM to all its processes. After the move only the shell gets it, so the "+
			"program may be killed without a clean stop.", app.Advise("Put exec before the last command."))
	}
}

// fetchBesideData names the persistent volumes in a sandbox that also gets files. Archives can have any path.
func (d *describer) fetchBesideData() {
	if names := persistentNames(d.Def); len(names) > 0 && len(objects(d.Def["fetch"])) > 0 {
		d.advise("fetch", "Depending on the platform, a persistent volume hides a fetched file, or that file "+
			"replaces the volume's own at every start.",
			app.Remind("Check that no fetched file lands below %s in the sandbox.", diag.Listed(names, 5)))
	}
}

func (d *describer) runtime() definition.Runtime {
	switch c := member(d.Def, "container"); {
	case member(c, "docker")["image"] == nil && !app.Sets(d.Own, "image"):
		return definition.Bare
	case c["type"] == "MESOS":
		return definition.InMesos
	}
	return definition.InDocker
}

// rest describes the fields that no step has taken.
func (d *describer) rest() {
	definition.Tidy(d.Def)
	d.Plain(plainFeatures)
	d.Rest("container")
	for _, name := range slices.Sorted(maps.Keys(d.Def)) {
		d.Add(name, "", "", nil)
	}
}

// differs names something that no other platform does, and that an app works without.
func (d *describer) differs(path, says string) { d.advise(path, says, app.Advice{}) }

// advise is differs with advice.
func (d *describer) advise(path, says string, a app.Advice) {
	d.AddAs(path, app.Setting{Fit: app.Differs, Says: says, Advice: a})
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
	given, _ := d.Own.Attrs["instances"].Value.Unmark()
	if given.IsNull() || given.Type() != cty.Number {
		return number(d.Def["instances"], 1)
	}
	n, _ := given.AsBigFloat().Float64()
	return n
}

func (d *describer) upgrade(instances float64) {
	u, _ := take(d.Def, "upgradeStrategy").(object)
	healthy, surplus := number(u["minimumHealthCapacity"], 1), number(u["maximumOverCapacity"], 1)
	overlap := d.Own.Attrs["overlap"].Value
	// Marathon rounds up, so a small app may have no task to spare (TaskReplaceActor.computeRestartStrategy).
	if n := max(instances, 1); math.Ceil(n*healthy) == n && !overlap.RawEquals(cty.False) {
		healthy = 1
	}
	switch {
	case neverOverlaps(u) && instances <= 1 && (overlap.IsNull() || overlap.RawEquals(cty.False)):
		d.Common("upgradeStrategy", func(b *providers.Body, at string) { b.Set("overlap", cty.False, at) })
	case hasPersistent(d.Def):
		if u != nil {
			d.differs("upgradeStrategy", "An update replaces one task with persistent volumes at a time.")
		}
	case healthy == 1 && surplus*instances < 1 && surplus < 1: // Marathon then adds one task
		d.Add("upgradeStrategy", app.StartFirst, "one", 0.0)
	default:
		if healthy < 1 {
			d.Add("upgradeStrategy", app.StopFirst, "", 1-healthy)
		}
		if surplus < 1 {
			d.Add("upgradeStrategy", app.StartFirst, "", surplus)
		}
	}
}
