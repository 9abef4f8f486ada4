package survey

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/daemon"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

// files is where a daemon's settings are.
type files struct {
	of                 release.Component
	dir, defaults, job string
}

func place(f plan.Facts, of release.Component) files {
	l := source.FamilyOf(content(f, daemon.WrapperPath), "", "").Layout()
	if of == release.Master {
		return files{of, l.MasterDir, l.MasterDefault, daemon.MasterService}
	}
	return files{of, l.AgentDir, l.AgentDefault, l.AgentService}
}

// pairs are the flags of agents that may be directories.
var pairs = []string{"attributes", "resources"}

func (p files) queries(f plan.Facts) []plan.Query {
	qs := []plan.Query{steps.Service{Name: p.job}, steps.Process{Service: p.job}, text(p.defaults)}
	if process, _ := (steps.Process{Service: p.job}).In(f); process.PID != 0 && !wrapped(f) {
		qs = append(qs, environment(process.PID), source.Unit(p.job))
	}
	for _, dir := range []string{p.dir, path.Join(p.dir, pairs[0]), path.Join(p.dir, pairs[1])} {
		qs = append(qs, steps.Listing{Path: dir})
		for _, name := range namesIn(f, dir) {
			qs = append(qs, text(path.Join(dir, name)))
		}
	}
	return qs
}

// namesIn are the files of a directory that the start wrapper reads.
func namesIn(f plan.Facts, dir string) []string {
	list, _ := steps.Listing{Path: dir}.In(f)
	var out []string
	for _, e := range list.Entries {
		if e.Kind != steps.Dir && !strings.HasPrefix(e.Name, ".") {
			out = append(out, e.Name)
		}
	}
	return out
}

// process is a running daemon with its settings.
type process struct {
	files
	host  string
	facts plan.Facts
	// flags are those in its directory, and those that the start wrapper makes of variables. A flag
	// is removed when an argument is made of it.
	flags map[string]string
	pairs map[string]map[string]string
	env   map[string]string // other variables

	zk, masters  string // how it finds the masters; zk is "" without ZooKeeper
	ip, hostname string
	port         string
	source       string // the block that its programs come from, "" for none
	unit         string // with the settings of a daemon that has no start wrapper
}

// wrapped reports whether a host has a start wrapper, that of a package or clusterform's own, which
// makes flags of files.
func wrapped(f plan.Facts) bool {
	return content(f, daemon.WrapperPath) != "" || content(f, daemon.StartPath) != ""
}

// daemonsOn returns the running daemons of a host.
func daemonsOn(host string, f plan.Facts) []*process {
	var out []*process
	for _, of := range []release.Component{release.Master, release.Agent} {
		p := place(f, of)
		if service, _ := (steps.Service{Name: p.job}).In(f); !service.Running() {
			continue
		}
		d := &process{files: p, host: host, facts: f, flags: map[string]string{}, pairs: map[string]map[string]string{}, env: map[string]string{}}
		if wrapped(f) {
			d.readFiles()
		} else if !d.readProcess() {
			continue
		}
		d.settle()
		out = append(out, d)
	}
	return out
}

// variables are those that the start wrapper makes flags of.
var variables = map[string]string{"LOGS": "log_dir", "ZK": "zk", "MASTER": "master", "IP": "ip", "PORT": "port", "CLUSTER": "cluster", "ISOLATION": "isolation"}

// readFiles reads the settings as the start wrapper does.
func (d *process) readFiles() {
	f, p := d.facts, d.files
	for _, file := range []string{daemon.DefaultsPath, p.defaults} {
		for name, value := range linux.Assignments(content(f, file), func(path string) string { return content(f, path) }) {
			if flag := variables[name]; flag == "" {
				d.env[name] = value
			} else if value != "" {
				d.flags[flag] = value
			}
		}
	}
	for _, name := range namesIn(f, p.dir) {
		d.flags[name] = strings.TrimRight(content(f, path.Join(p.dir, name)), "\n")
	}
	for _, sub := range pairs {
		for _, name := range namesIn(f, path.Join(p.dir, sub)) {
			if d.pairs[sub] == nil {
				d.pairs[sub] = map[string]string{}
			}
			d.pairs[sub][name] = strings.TrimSpace(content(f, path.Join(p.dir, sub, name)))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(d.flags)) {
		if bare, is := strings.CutPrefix(name, "?"); is && bare != "no-logger" {
			value := "true"
			if off, no := strings.CutPrefix(bare, "no-"); no {
				bare, value = off, "false"
			}
			d.flags[bare] = value
			delete(d.flags, name)
		}
	}
}

// settle takes out the settings with which daemons find each other.
func (d *process) settle() {
	f := d.facts
	d.ip, d.hostname, d.port = d.take("ip"), d.take("hostname"), d.flags["port"]
	if d.masters = d.take("zk"); d.of == release.Agent {
		d.masters, d.port = d.take("master"), cmp.Or(d.port, "5051")
		have, _ := d.registered().In(f)
		d.hostname = cmp.Or(d.hostname, agent.RegisteredName(have))
	}
	d.port = cmp.Or(d.port, "5050")
	if strings.HasPrefix(d.masters, "file://") {
		d.masters = strings.TrimSpace(content(f, strings.TrimPrefix(d.masters, "file://")))
	}
	if strings.HasPrefix(d.masters, "zk://") {
		d.zk = d.masters
	} else if d.of == release.Master {
		d.masters = d.ip + ":" + d.port
	}
}

// registered asks for what an agent without the flag hostname calls itself.
func (d *process) registered() steps.File {
	return agent.Registered(cmp.Or(d.flags["work_dir"], "/tmp/mesos")) // the default of Mesos
}

// take returns a flag for which an argument is made, and removes it from flags; "" if it isn't set.
func (d *process) take(name string) string {
	v := d.flags[name]
	delete(d.flags, name)
	return v
}

// variable does the same for a variable.
func (d *process) variable(name string) string {
	v := d.env[name]
	delete(d.env, name)
	return v
}

// at is where a flag was read.
func (d *process) at(flag string) string {
	if d.unit != "" {
		return d.host + ":" + d.unit
	}
	return d.host + ":" + path.Join(d.dir, flag)
}

// paths are flags that name a file without a scheme.
var paths = []string{"credentials", "credential", "http_credentials", "jwt_secret_key", "executor_secret_key", "acls", "modules", "docker_config"}

// named asks for the files that flags and variables refer to: credentials, access rules, modules,
// certificates.
func (d *process) named() []plan.Query {
	qs := []plan.Query{}
	if d.of == release.Agent {
		qs = append(qs, d.registered())
	}
	for _, m := range []map[string]string{d.flags, d.env} {
		for _, name := range slices.Sorted(maps.Keys(m)) {
			file, url := strings.CutPrefix(m[name], "file://")
			if (url || strings.HasSuffix(name, "_FILE") || slices.Contains(paths, name)) && path.IsAbs(file) {
				qs = append(qs, text(file))
			}
		}
	}
	if dir := d.flags["network_cni_config_dir"]; dir != "" {
		qs = append(qs, steps.Listing{Path: dir})
		for _, name := range namesIn(d.facts, dir) {
			qs = append(qs, text(path.Join(dir, name)))
		}
	}
	return qs
}

// file is the content of the file that a flag names.
func (d *process) file(value string) string {
	return content(d.facts, strings.TrimPrefix(value, "file://"))
}
