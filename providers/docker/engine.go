package docker

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

// Engine is a declared Docker engine, and the handle of a docker block.
type Engine struct {
	Socket   string
	External bool // something else installs it
	DataRoot string
	// Within precedes the names of its attributes in plans: "docker." in the block of a swarm.
	Within string
	// Ready is the barrier that is done when the engines of a docker block answer.
	Ready      string
	Registries []string // insecure registries and mirrors
	// LiveRestore is declared: containers outlive the engine.
	LiveRestore bool

	service, pkg, version string
	source                *source.Source
	world                 *providers.World
	keys                  map[string]any // of daemon.json, as declared
	settings, dropIn      *linux.File    // see settingsOn
	args                  []string       // of dockerd in dropIn
	hosts                 []string
	clients               map[string]map[string]Client // by host and name
	services              map[string]*plan.Resource    // by host
	parts                 map[string][]*plan.Resource  // by host: the package, the settings and the service
}

// Client depends on the engine of its host.
type Client interface {
	Queries() []plan.Query
	// EngineRestarts adds to a restart of the engine what it costs the client, and the operations
	// that wait until the client works again.
	EngineRestarts(c *plan.Change, in plan.Input)
}

// Use adds a client on a host. It replaces an earlier client of the same name.
func (e *Engine) Use(host, name string, c Client) {
	if e.clients[host] == nil {
		e.clients[host] = map[string]Client{}
	}
	e.clients[host][name] = c
}

// TakesDown puts restarts of the engine on a host under the rules of a further group, whose member
// runs in a container there.
func (e *Engine) TakesDown(host, group string) {
	if r := e.services[host]; r != nil {
		r.OtherGroups = append(r.OtherGroups, group)
	}
}

// Service returns the service of the engine on a host; nil if the engine is external.
func (e *Engine) Service(host string) *plan.Resource { return e.services[host] }

// Parts returns the package, the settings and the service of the engine on a host.
func (e *Engine) Parts(host string) []*plan.Resource { return e.parts[host] }

// API returns the socket of the engine's API, without a host. Connecting to it doesn't start a
// stopped engine.
func (e *Engine) API() steps.Socket {
	return steps.Socket{Path: e.Socket, Command: e.client() + " system dial-stdio",
		Guard: e.running() + ` || { echo "the engine isn't running"; exit 1; }`}
}

// TakeOver is Describe for a host whose engine another block may have declared until now. The
// engine changes after the host has left that block, and restarts if it loses settings with it.
func (e *Engine) TakeOver(d *daemon.Daemon) *plan.Resource {
	lost := []string{plan.Departed(settingsPath, d.Host), plan.Departed(e.dropInPath(), d.Host)}
	d.Needs, d.Service.Dropped = []string{plan.Departed("", d.Host)}, lost[1:]
	r := e.Describe(d)
	r.Triggers, r.RecordedTriggers = append(r.Triggers, lost...), lost
	return r
}

func (e *Engine) dropInPath() string {
	return "/etc/systemd/system/" + e.service + ".service.d/clusterform.conf"
}

// Describe adds the parts of the engine to a new daemon, and returns its service.
func (e *Engine) Describe(d *daemon.Daemon) *plan.Resource {
	// Removal runs in the opposite order: first the engine, then its data.
	for _, dir := range [][2]string{
		{"data", defaultRoot}, {"containerd", "/var/lib/containerd"}, {"settings", "/etc/docker"},
	} {
		r := d.Add(dir[0], dataDir{linux.Directory{Path: dir[1], RemoveAll: true}})
		r.Preinstall, d.Needs = true, append(d.Needs, r.Key())
	}
	spec := e.source.Package(e.pkg, e.version)
	if e.pkg == debianPackage {
		spec.Needs = []string{"docker-cli"} // since Debian 13
	}
	pkg := d.Install(e.source, spec)
	pkg.Words.Explain = daemon.ExplainPackage(e.Within, e.pkg)
	if e.pkg == debianPackage {
		pkg.Refuse(func(facts map[string]plan.Facts) *plan.Refusal {
			return plan.Impossible(notDebian(facts[d.Host]))
		})
	}
	if file := e.settingsOn(d.Host); file != nil {
		settings := d.Settings("daemon", *file)
		daemon.RequireAddress(settings, e.published(d.Host))
		settings.Words.Explain = daemon.ExplainFile(e.Within + "daemon")
		e.auditSettings(settings)
	}
	if e.dropIn != nil {
		unit := d.Settings("unit", *e.dropIn)
		e.auditOptions(unit)
		minimum.DockerOptions.Guard(unit, pkg)
		d.Service.UnitFiles = true
	}
	d.Service.Name, d.Service.Role, d.Service.Provides = e.service, restart{e, d.Host}, daemon.Engine(d.Host)
	r := d.Run("")
	all := d.Resources()
	e.services[d.Host], e.parts[d.Host] = r, slices.Clone(all[slices.Index(all, pkg):])
	r.In = append(r.In, daemon.Engine(d.Host))
	return r
}

func notDebian(f plan.Facts) string {
	if sys, ok := (steps.System{}).In(f); !ok || sys.Packages == "apt" || sys.Packages == "" {
		return ""
	}
	return "The Docker engine is the package " + debianPackage + " only on Debian and Ubuntu. Set the package of " +
		"this host's repositories in the docker block: package = \"docker\" on CentOS 7, or package = \"docker-ce\" " +
		"with Docker's own repository."
}

// dataDir is a directory in which the engine keeps images, volumes and its own key. Debian's
// package leaves it behind when it is removed; destroy deletes it. A directory that existed before
// clusterform stays, and so does another data-root of daemon.json.
type dataDir struct{ linux.Directory }

// Diff implements plan.Spec: the engine chooses the mode itself.
func (s dataDir) Diff(in plan.Input) plan.Change {
	if have, ok := (steps.File{Path: s.Path}).In(in.Facts); ok && have.Kind == steps.Dir {
		return plan.NoChange()
	}
	return s.Directory.Diff(in)
}

// client is the command that calls the engine.
func (e *Engine) client() string { return "docker -H unix://" + e.Socket }

// query returns a command that asks the engine, and fails if it doesn't run. systemd starts a
// stopped engine when somebody connects to its socket, and a plan must not do that.
func (e *Engine) query(arguments string) string {
	return fmt.Sprintf("%s && %s %s", e.running(), e.client(), arguments)
}

// info prints a field of docker info.
func (e *Engine) info(field string) steps.Output {
	return steps.Output{Script: e.query("info --format '{{." + field + "}}'"), Timeout: answersWithin}
}

func (e *Engine) running() string {
	return "{ [ ! -d /run/systemd/system ] || systemctl is-active --quiet " + e.service + "; }"
}

// check passes when the engine answers. The answer lists the running containers.
func (e *Engine) check() daemon.Check {
	return daemon.Check{Command: e.query("ps --format '{{.Names}}'"), What: "the engine answers", Limit: answersWithin}
}

// answersWithin is how long a busy engine may take to list its containers.
const answersWithin = 10 * time.Second

// ping is silent only if the engine is stuck: it answers this request without looking at any container.
func (e *Engine) ping() steps.Output {
	return steps.Output{Script: e.query("version --format '{{.Server.Version}}'"), Timeout: answersWithin / 2}
}

// swarmTask matches the names of a swarm's containers, which end with the id of their task.
var swarmTask = lazy.Compile(`\.[a-z0-9]{25}$`)

// restart is the role of the engine on one host: it says what a restart costs.
type restart struct {
	*Engine
	host string
}

// Probes implements daemon.Watchdog.
func (r restart) Probes() []plan.Query { return []plan.Query{r.ping()} }

// Stuck implements daemon.Watchdog.
func (r restart) Stuck(f plan.Facts) string {
	listed, _ := r.check().Output().In(f)
	pinged, _ := r.ping().In(f)
	if listed.Late && pinged.Late {
		return r.service
	}
	return ""
}

// live asks whether the running engine has live-restore. The restart that switches it on still ends
// containers.
func (r restart) live() steps.Output { return r.info("LiveRestoreEnabled") }

func (r restart) Queries() (qs []plan.Query) {
	if r.LiveRestore {
		qs = append(qs, r.live())
	}
	for _, name := range slices.Sorted(maps.Keys(r.clients[r.host])) {
		qs = append(qs, r.clients[r.host][name].Queries()...)
	}
	return qs
}

func (r restart) Weigh(c *plan.Change, in plan.Input) {
	if !daemon.Starts(c.Ops) && daemon.Stops(c.Ops) < 0 {
		return
	}
	have, _ := steps.Service{Name: r.service}.In(in.Facts)
	live, _ := r.live().In(in.Facts)
	clients, ends := r.clients[r.host], have.Running() && (!r.LiveRestore || string(live.Stdout) == "false\n")
	for _, name := range slices.Sorted(maps.Keys(clients)) {
		was := *c
		clients[name].EngineRestarts(c, in)
		KeepRisk(c, was)
	}
	if in.Hung != "" && len(in.Changed) == 0 {
		c.Notes = append(c.Notes, "the engine can't tell which other containers its restart ends")
		return
	}
	if have.Loaded && (r.settingsOn(r.host) != nil || r.dropIn != nil) {
		c.Guards = append(c.Guards, relocation{r.Engine}, driverChange{r.Engine})
	}
	if ends {
		c.Guards = append(c.Guards, r)
	} else if have.Running() {
		c.Guards = append(c.Guards, liveRestart{r})
	}
	listed, _ := r.check().Output().In(in.Facts)
	others := slices.DeleteFunc(strings.Fields(string(listed.Stdout)), func(n string) bool {
		return clients[n] != nil || swarmTask.MatchString(n) || mesosContainer.MatchString(n)
	})
	if len(others) > 0 && ends {
		c.Notes = append(c.Notes, "restarting the engine stops these containers: "+strings.Join(others, ", "))
	}
}

// KeepRisk keeps one client from hiding what a restart costs another, or from agreeing in its place.
func KeepRisk(c *plan.Change, was plan.Change) {
	if was.Risk.Level > c.Risk.Level || was.Risk.Level == plan.Kills && !was.Agreed {
		c.Risk, c.Agreed, c.Agree = was.Risk, was.Agreed, was.Agree
	}
}
