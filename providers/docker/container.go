package docker

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

type containerBlock struct {
	Engine      providers.Attr[providers.Ref]        `cf:"engine,required" doc:"the docker block whose engine runs the container"`
	Name        providers.Attr[string]               `cf:"name" doc:"name of the service and of the container; default: container- and the block's label"`
	Image       providers.Attr[string]               `cf:"image,required" reaches:"image" doc:"image with a tag other than latest, or a digest"`
	Command     providers.Attr[[]string]             `cf:"command" doc:"arguments for the image's entrypoint; default: those of the image"`
	Ports       providers.Attr[providers.StringList] `cf:"ports" doc:"published ports, such as 8080:80 or 127.0.0.1:53:53/udp"`
	Volumes     providers.Attr[providers.StringList] `cf:"volumes" doc:"host paths or named volumes, with their paths in the container, such as /etc/app:/config:ro or data:/data"`
	Environment providers.Attr[providers.StringMap]  `cf:"env" was:"environment" doc:"single-line environment variables; stored in a file that only root can read, never on a command line"`
	Options     providers.Attr[providers.StringList] `cf:"options" doc:"additional arguments of docker run, such as --memory=512m"`
	RestartOn   providers.Attr[providers.Refs]       `cf:"restart_on" doc:"restart when these blocks or paths change"`
	Health      *daemon.HealthBlock                  `cf:"health,block" doc:"a check that the container must pass after it starts; a command runs on the host"`
	Rollout     *rolling.Block                       `cf:"rollout,block" doc:"how many hosts change at a time, and in which order"`
}

// unitText runs Docker's client in the foreground, so that systemd restarts a container that ends
// and its output is in the journal. The container stops and starts with the engine. It would
// outlive a client that was killed, hence ExecStopPost.
const unitText = madeHere + `[Unit]
Description=Container %[1]s
After=%[2]s.service
Requires=%[2]s.service
StartLimitIntervalSec=0

[Service]
ExecStart=/bin/sh %[4]s/start
ExecStop=-/bin/sh -c '%[3]s stop %[1]s >/dev/null 2>&1'
ExecStopPost=-/bin/sh -c '%[3]s rm -f %[1]s >/dev/null 2>&1'
SuccessExitStatus=137 143
Restart=always
RestartSec=2

[Install]
WantedBy=multi-user.target %[2]s.service
`

func expandContainer(in *providers.Instance, b *containerBlock) (providers.Expansion, diag.List) {
	name := b.Name.Or("container-" + in.Label)
	hosts, ds := linux.HostsOf(in)
	e, more := Find(in, b.Engine, hosts)
	check, bad := b.Health.Check()
	if ds = slices.Concat(ds, more, bad, b.check(in, name)); ds.HasErrors() {
		return providers.Expansion{}, ds
	}
	dir := "/etc/clusterform-" + name
	environment, start := b.environment(dir), b.start(e, name, dir)
	unit := fmt.Appendf(nil, unitText, name, e.service, e.client(), dir)
	x, more := daemon.Roll(in, name, b.Rollout, func(d *daemon.Daemon) {
		pull := d.Add("image", e.pull(b.Image.V))
		pull.Preinstall, d.Needs = true, []string{pull.Key()}
		first := d.Settings("environment", environment) // makes the directory, and removes it last
		d.Settings("start", start, first.Key())
		d.Unit(linux.File{Path: "/etc/systemd/system/" + name + ".service", Content: unit})
		others := linux.Resolve(in, d.Host, b.RestartOn.V)
		for _, key := range others.Keys {
			d.Reads(key)
		}
		d.Service.Watch = append(d.Service.Watch, others.Paths...)
		d.Service.Check, d.Service.WithoutSystemd = check, withoutSystemd
		d.Service.Role = replacement{e, name, slices.Concat(b.Volumes.V, b.Options.V)}
		d.Run("").RecordedTriggers = others.Unseen
		e.Use(d.Host, name, container{d.Service})
		e.TakesDown(d.Host, d.Group)
	})
	x.Exports = map[string]cty.Value{"name": cty.StringVal(name)}
	return x, append(ds, more...)
}

func withoutSystemd(sys steps.SystemFact) string {
	return "A container block needs systemd, but the service manager of this host is " + sys.Init + "."
}

var (
	plainName    = lazy.Compile(`^[A-Za-z0-9][A-Za-z0-9_.@-]*$`)
	validName    = lazy.Compile(`^[A-Za-z0-9][A-Za-z0-9_-]+$`)
	variableName = lazy.Compile(`^[A-Za-z_][A-Za-z0-9_.-]*$`)
	portMapping  = lazy.Compile(`^(([0-9.]+|\[[0-9a-fA-F:]+\]):)?\d+(-\d+)?:\d+(-\d+)?(/(tcp|udp|sctp))?$`)
	volume       = lazy.Compile(`^(/[^:\n]*|[A-Za-z0-9][A-Za-z0-9_.-]+):/[^:\n]*(:[A-Za-z,]+)?$`)
	// reserved are the options of docker run that the service depends on.
	reserved = []string{"--name", "--rm", "--restart", "--detach", "-d"}
)

func (b *containerBlock) check(in *providers.Instance, name string) diag.List {
	ds := source.CheckImage(b.Image)
	fail := func(at diag.Range, summary, format string, args ...any) {
		ds = append(ds, diag.Errorf(at, summary, format, args...)...)
	}
	if !validName.MatchString(name) {
		fail(b.Name.Place(in.Range), "Invalid container name",
			"Invalid name %q: use at least two letters, digits, hyphens or underscores.", name)
	}
	for _, p := range b.Ports.V {
		if !portMapping.MatchString(p) {
			fail(b.Ports.At, "Invalid port mapping",
				"Write the port of the host and that of the container, such as \"8080:80\"; this is %q.", p)
		}
	}
	for _, v := range b.Volumes.V {
		if !volume.MatchString(v) {
			fail(b.Volumes.At, "Invalid volume", "Write an absolute path or the name of a volume, and an absolute "+
				"path in the container, such as \"/srv/data:/data\"; this is %q.", v)
		}
	}
	for _, k := range slices.Sorted(maps.Keys(b.Environment.V.Values)) {
		if !variableName.MatchString(k) {
			fail(b.Environment.Item(k), "Invalid variable name",
				"Invalid variable name %q: use letters, digits and underscores.", k)
		} else if strings.ContainsAny(b.Environment.V.Values[k], "\n\r\x00") {
			fail(b.Environment.Item(k), "Invalid variable value",
				"The value of %s must be one line. Write it with a file block, and mount that in volumes.", k)
		}
	}
	for _, o := range b.Options.V {
		if option, _, _ := strings.Cut(o, "="); slices.Contains(reserved, option) {
			fail(b.Options.At, "Reserved option",
				"The service names, removes and restarts the container itself. Remove %s.", option)
		}
	}
	return ds
}

// environment returns the file of variables. Docker takes each value literally.
func (b *containerBlock) environment(dir string) linux.File {
	f, text := linux.File{Path: dir + "/environment", Mode: 0o600, Parents: true}, madeHere
	for _, k := range slices.Sorted(maps.Keys(b.Environment.V.Values)) {
		text += k + "=" + b.Environment.V.Values[k] + "\n"
	}
	if b.Environment.V.Sensitive {
		f.Secret = secret.New(text)
	} else {
		f.Content = []byte(text)
	}
	return f
}

// start returns the script that the unit runs, with one argument on each line.
func (b *containerBlock) start(e *Engine, name, dir string) linux.File {
	words := []string{"--name=" + name, "--env-file=" + dir + "/environment"}
	for _, p := range b.Ports.V {
		words = append(words, "--publish="+p)
	}
	for _, v := range b.Volumes.V {
		words = append(words, "--volume="+v)
	}
	var text strings.Builder
	text.WriteString(fmt.Sprintf("%s%s rm -f %s >/dev/null 2>&1\nexec %[2]s run --rm", madeHere, e.client(), name))
	for _, w := range slices.Concat(words, b.Options.V, []string{b.Image.V}, b.Command.V) {
		text.WriteString(" \\\n  " + steps.Quote(w))
	}
	return linux.File{Path: dir + "/start", Content: []byte(text.String() + "\n"), Parents: true}
}

// image is an image that a host must have.
type image struct {
	linux.Command
	name string
}

func (e *Engine) pull(name string) image {
	inspect := "image inspect " + steps.Quote(name) + " >/dev/null 2>&1"
	return image{name: name, Label: "pull " + name, Unless: e.query(inspect),
		Script: fmt.Sprintf("%s %s || %[1]s pull %[3]s", e.client(), inspect, steps.Quote(name))}
}

// Diff shows the image instead of the commands.
func (s image) Diff(in plan.Input) plan.Change {
	c := s.Command.Diff(in)
	if c.IsChange() {
		c.Deltas = []plan.Delta{{Field: "image", After: s.name}}
		c.Why = []string{"the host doesn't have the image, or its engine doesn't run"}
	}
	return c
}

// container is the Client for a container block.
type container struct{ service daemon.Service }

func (x container) Queries() []plan.Query { return x.service.HealthQueries() }

// EngineRestarts implements Client: the next engine waits until the container is back. A container
// that wasn't healthy before can't fail the engine's step.
func (x container) EngineRestarts(c *plan.Change, in plan.Input) {
	have, _ := steps.Service{Name: x.service.Name}.In(in.Facts)
	if !daemon.Starts(c.Ops) || !have.Running() && !have.Linked() {
		return
	}
	wait := x.service.Wait()
	healthy, _ := x.service.Healthy(in.Facts)
	wait.Anyway = !healthy
	c.Ops = append(c.Ops, wait)
	c.Notes = append(c.Notes, x.service.Name+" restarts with the engine, and apply waits for it")
}
