package survey

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	secrets "github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

// askRunning asks for the daemons of a host: under the names of the packages, and under any other.
func askRunning(f plan.Facts) []plan.Query {
	qs := []plan.Query{settings.AskProcesses}
	names := slices.Concat(services[release.Master], services[release.Agent])
	for _, p := range settings.Processes(f) {
		if p.Service != "" {
			names = append(names, p.Service)
		}
	}
	for _, name := range names {
		qs = append(qs, steps.Service{Name: name}, steps.Process{Service: name})
	}
	return qs
}

// services are the names that packages have for the services of daemons.
var services = map[release.Component][]string{
	release.Master: {process.MasterService},
	release.Agent:  {source.Mesosphere.Layout().AgentService, source.ClusterD.Layout().AgentService},
}

// runningOn finds a daemon and the service that owns it. unowned describes one that runs without a
// service of its own, which clusterform couldn't restart.
func runningOn(f plan.Facts, of release.Component) (p steps.ProcessFact, service, unowned string) {
	for _, name := range services[of] {
		p, _ = steps.Process{Service: name}.In(f)
		unit, _ := steps.Service{Name: name}.In(f)
		_, direct := settings.Running(p)
		if started, ok := source.StartedBy(f, name); direct || ok && started.Image != "" {
			return p, cmp.Or(unit.Unit, name), "" // the name may be an alias
		}
	}
	all := settings.Processes(f)
	for _, found := range all {
		if found.Of != of {
			continue
		}
		for _, name := range services[of] { // only systemd tells the service of a process
			if unit, _ := (steps.Service{Name: name}).In(f); unit.Running() {
				found.Service = cmp.Or(found.Service, name)
			}
		}
		main, _ := steps.Process{Service: found.Service}.In(f)
		shared := slices.ContainsFunc(all, func(o settings.Process) bool {
			return o.Of != of && o.Service == found.Service
		})
		switch {
		case found.Service == "":
			unowned = fmt.Sprintf("a Mesos %s runs there, but no service starts it", of)
		case shared || main.PID != found.PID && !strings.Contains(found.Service, "mesos"):
			unowned = fmt.Sprintf("a Mesos %s runs under the service %q, but adopt needs a dedicated service",
				of, found.Service)
		default:
			return found.ProcessFact, found.Service, ""
		}
	}
	return steps.ProcessFact{}, "", unowned
}

// Environment asks for the variables of a process, each ended by a zero byte.
func Environment(pid int) steps.Output {
	return steps.Output{Script: fmt.Sprintf("cat /proc/%d/environ", pid)}
}

// limits asks for the limits of a process.
func limits(pid int) steps.Output {
	return steps.Output{Script: fmt.Sprintf("cat /proc/%d/limits", pid)}
}

var (
	openFiles = lazy.Compile(`(?m)^Max open files +(\d+)`)
	// A limit counts only if somebody chose it. Some programs raise their own, such as Docker's client.
	setsLimit = lazy.Compile(`(?i)nofile|ulimit`)
)

// Variables reads the answer to Environment; there are none if it can't be read.
func Variables(f plan.Facts, pid int) map[string]string {
	out := map[string]string{}
	said, _ := Environment(pid).In(f)
	for variable := range strings.SplitSeq(string(said.Stdout), "\x00") {
		if name, value, ok := strings.Cut(variable, "="); ok {
			out[name] = value
		}
	}
	return out
}

// variablesOf returns the variables of the process, or else those that its files set.
func (d *liveDaemon) variablesOf(p steps.ProcessFact) map[string]string {
	out := Variables(d.facts, p.PID)
	if len(out) == 0 {
		out = d.assigned()
	}
	maps.Copy(out, p.Mesos)
	return out
}

// assigned are the variables that the files of the daemon set.
func (d *liveDaemon) assigned() map[string]string {
	out := map[string]string{}
	for _, file := range d.startFiles() {
		maps.Copy(out, linux.Assignments(content(d.facts, file), func(p string) string { return content(d.facts, p) }))
	}
	return out
}

// wrapperOnly are variables that no daemon reads. The flags made of them are on its command line.
var wrapperOnly = []string{"LOGS", "ZK", "MASTER", "IP", "PORT", "CLUSTER", "ISOLATION", "LIBPROCESS_PORT"}

// read takes the settings from the command line and the variables of the process.
func (d *liveDaemon) read(p steps.ProcessFact) {
	variables, assigned := d.variablesOf(p), d.assigned()
	d.pid, d.flags = p.PID, settings.Arguments(p.Args[1:])
	if started, _ := source.StartedBy(d.facts, d.service); started.Image != "" {
		maps.Copy(variables, started.Env)
		d.flags = settings.Arguments(started.Args)
	}
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		value, flag := variables[name], settings.FlagOf(name)
		row, _ := release.Flags().Lookup(d.of, flag, nil)
		switch isFlag := strings.HasPrefix(name, "MESOS_"); {
		case isFlag && row.Name != "":
			if !slices.ContainsFunc(append([]string{row.Name, row.RenamedTo}, row.OldNames...), d.has) {
				d.flags[row.Name] = value
			}
		case slices.Contains(wrapperOnly, name), setting.Inherited(name) && assigned[name] != value:
		case settings.Ignores(d.of, name):
			d.note("ignores the variable " + name + ", which isn't declared here")
		case strings.Contains(value, "\n") || !variableName.MatchString(name):
			d.note("has the variable " + name + ", which can't be declared: its name or value isn't plain")
		default:
			d.env[name] = value
		}
	}
	if ip := d.variable("LIBPROCESS_IP"); !d.has("ip") && ip != "" {
		d.flags["ip"] = ip
	}
	said, _ := limits(p.PID).In(d.facts)
	if _, set := d.env["ULIMIT"]; !set {
		d.env["ULIMIT"] = usualLimit
		sets := func(file string) bool { return setsLimit.MatchString(content(d.facts, file)) }
		chosen := slices.ContainsFunc(slices.Concat(d.unitFiles(), d.startFiles()), sets)
		if m := openFiles.FindSubmatch(said.Stdout); m != nil && chosen {
			d.env["ULIMIT"] = "-n " + string(m[1])
		}
	}
}

var variableName = lazy.Compile(`^[A-Za-z_]\w*$`)

// endpoint asks the daemon itself, as a principal that it accepts.
func (d *liveDaemon) endpoint(s *providers.Survey, path string) steps.HTTP {
	return steps.HTTP{URL: "http://" + d.listens(s) + ":" + d.port + path, TLS: d.tls(), Authorization: d.login()}
}

// login is the first credential that the daemon accepts over HTTP.
func (d *liveDaemon) login() (header secrets.Text) {
	known := settings.Credentials(d.file(cmp.Or(d.flags["http_credentials"], d.flags["credentials"])))
	if len(known) > 0 {
		header = steps.Basic(known[0].Principal, secrets.New(known[0].Secret))
	}
	return header
}

// complete adds what only the daemon's endpoint /flags tells: its work_dir where that is a default of
// its version, and the attributes and resources that it read from files, which may have changed since.
func (d *liveDaemon) complete(s *providers.Survey) {
	// Without an answer, the files must do.
	answer, _ := d.endpoint(s, "/flags").Decode[struct{ Flags map[string]string }](d.facts)
	if dir := answer.Flags["work_dir"]; !d.has("work_dir") && path.IsAbs(dir) {
		d.flags["work_dir"] = dir
	}
	for _, name := range []string{"attributes", "resources"} {
		for _, value := range []string{answer.Flags[name], d.file(d.flags[name])} {
			if strings.HasPrefix(d.flags[name], "file://") && value != "" {
				d.flags[name] = strings.TrimSpace(value)
			}
		}
	}
	d.attributes = map[string]string{}
	for pair := range strings.FieldsFuncSeq(d.take("attributes"), func(r rune) bool { return r == ';' || r == '\n' }) {
		name, value, _ := strings.Cut(pair, ":")
		if name = strings.TrimSpace(name); d.attributes[name] != "" {
			d.note("has the attribute " + name + " twice; only its last value is declared")
		}
		d.attributes[name] = strings.TrimSpace(value)
	}
}

// makeDeclarable respells the flags that a block of this version would reject, or else takes them out
// and names them. A custom build may have flags that no release has.
func (d *liveDaemon) makeDeclarable(v *version.Version) {
	for _, name := range slices.Sorted(maps.Keys(d.flags)) {
		d.flags[name] = settings.CleanDir(name, d.flags[name])
		if _, found := release.Flags().Lookup(d.of, name, v); !found.Accepted() {
			d.take(name)
			d.note(fmt.Sprintf("has the flag %s, which %s doesn't know, so it isn't declared. "+
				"A restart that drops it needs -allow=drops", name, release.Name(v)))
		}
	}
}
