package histories

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/acceptance/harness/observer"
	"github.com/clusterform/clusterform/acceptance/world"
)

// Bystanders are made without clusterform. No step declares them, though adopt may.

// foreignFiles are on every host before clusterform arrives.
var foreignFiles = []string{
	"/etc/foreign.conf",
	teamsDir + "/README",
	"/var/lib/etcd/member/snap/db",
	"/var/lib/zookeeper/exports/monday",
}

// oddSettings are on the command lines or in the variables of the daemons that were set up by hand.
var oddSettings = map[string][]string{
	"zookeeper":    {"-Djute.maxbuffer=4194304", "-XX:+UseSerialGC"},
	"marathon":     {"-Dsite.room=cellar"},
	"mesos-master": {"--offer_timeout=7mins"},
	"mesos-slave":  {"--gc_delay=3days", "SITE_ROOM=cellar"},
}

// oddKeys are in the zoo.cfg that was written by hand.
var oddKeys = []string{"preAllocSize", "backupOwner"}

const servicePort = 10101

// putForeignApps deploys two apps with labels for marathon-lb. One belongs to another team.
func (t *trial) putForeignApps() {
	t.putApp("admin", servicePort, map[string]string{"HAPROXY_GROUP": "external", "cost-centre": "4711",
		"HAPROXY_0_VHOST": "admin.example.com", "HAPROXY_0_AUTH": "staff:" + world.User + ":" + world.PasswordHash})
	t.putApp("legacy", servicePort+1, map[string]string{"HAPROXY_GROUP": "internal", "clusterform": "billing",
		"HAPROXY_0_VHOST": "legacy.example.com"})
}

// door is an address of a foreign app on the proxy "edge".
type door struct {
	name, host string
	port       int
	// access is what marathon-lb grants with the group external. It asks for a login only on virtual hosts.
	access observer.Access
}

var doors = []door{
	{"http://admin.example.com", "admin.example.com", 80, observer.Protected},
	{fmt.Sprint("port ", servicePort), "", servicePort, observer.Open},
	{"http://legacy.example.com", "legacy.example.com", 80, observer.Closed},
	{fmt.Sprint("port ", servicePort+1), "", servicePort + 1, observer.Closed},
}

func (d door) key() key { return key{accessOf, "m1", d.name} }

func (d door) probe(w world.World) observer.Access {
	r, err := http.NewRequest(http.MethodGet, fmt.Sprintf("http://%s:%d/", w.Site().Addresses["m1"], d.port), nil)
	if err != nil {
		panic(err)
	}
	r.Host = d.host
	return observer.Probe(w.EdgeClient(), r, world.User, world.Password)
}

// doorsHold compares the proxy with marathon-lb. A plan that says "opens" doesn't excuse a lost login.
func doorsHold(t *trial, o *outcome) string {
	for _, d := range doors {
		got := observer.Access(o.after[d.key()])
		served := o.complete && t.declared.proxy
		if got != d.access && (served || got != observer.Closed) {
			return fmt.Sprintf("%s is %q, want %q", d.name, got, d.access)
		}
	}
	return ""
}

// odd returns the oddSettings that a process has, one a line.
func oddSettingsOf(p world.Process, service string) string {
	all := strings.Join(slices.Concat(p.Args, p.Environ), " ")
	missing := func(setting string) bool { return !strings.Contains(all, setting) }
	return strings.Join(slices.DeleteFunc(slices.Clone(oddSettings[service]), missing), "\n")
}

// odd returns the labels that putForeignApps gave an app, one a line.
func (a marathonApp) odd() string {
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(a.Labels)) {
		if strings.HasPrefix(name, "HAPROXY_") || name == "cost-centre" {
			lines = append(lines, name+"="+a.Labels[name])
		}
	}
	return strings.Join(lines, "\n")
}

// demandOddSettings makes sure that there is something to lose.
func (t *trial) demandOddSettings() {
	for host, made := range map[string]handMade{"m1": handMadeMaster, "a1": handMadeAgent} {
		for _, service := range made.services {
			if got := t.seen[key{oddOf, host, service}]; got != strings.Join(oddSettings[service], "\n") {
				panic(violation{"the cluster is made by hand", fmt.Sprintf("%s on %s has only %q", service, host, got)})
			}
		}
	}
}

// bystanders returns what the observer compares after every run. A thing without a resource can only
// be named by an effect or by its path.
func (o *outcome) bystanders(s snapshot) observer.Snapshot {
	out := observer.Snapshot{}
	for k, v := range s {
		switch {
		case inVolume(k) && o.before[k] == "": // the place where data was set aside
		case k.kind == fileOf && foreign(k):
			out.Data(observer.Thing{Name: k.name, Host: k.of}, []byte(v))
		case k.kind == accessOf:
			out.Address(observer.Thing{Name: k.name}, observer.Access(v))
		case k.kind == oddOf && k.name == "definition":
			out.Settings(observer.Thing{Name: "the definition of " + appName(k.of)}, strings.Split(v, "\n"))
		case k.kind == oddOf && k.name == "port":
			if o.before[k] != "" && o.after[k] != "" { // after a move, the proxy keeps the port
				out.Settings(observer.Thing{Name: "the definition of " + appName(k.of)}, []string{v})
			}
		case k.kind == oddOf && o.before[k] != "":
			out.Settings(observer.Thing{Name: k.name, Host: k.of}, strings.Split(v, "\n"))
		}
	}
	var lines []string
	for _, name := range oddKeys {
		if value := s[key{fileOf, "m1", world.ZooCfg + " " + name}]; value != "" {
			lines = append(lines, name+"="+value)
		}
	}
	out.Settings(observer.Thing{Name: "zoo.cfg", Host: "m1"}, lines)
	return out
}

// declaredThings returns the apps and the command lines of Mesos. A run that fails puts them back
// without a plan, so the observer compares them only after a run that succeeds.
func (o *outcome) declaredThings(s snapshot) observer.Snapshot {
	out := observer.Snapshot{}
	for k, v := range s {
		switch daemon := mesosDaemon(k.of); {
		case k.kind == flagOf && o.before.runs(k.of, daemon) && o.after.runs(k.of, daemon):
			flags := map[string]string{k.name: v}
			if file := o.before[k.file()]; file != "" && file == o.after[k] { // it may have been edited by hand
				clear(flags)
			}
			out.Object(observer.Thing{Name: daemon, Host: k.of, Resource: "mesos.prod"}, flags)
		case k.kind == appOf && k.name == "version":
			app := observer.Thing{Name: "/" + appName(k.of), Resource: "app." + appName(k.of)}
			fields := map[string]string{}
			if strings.HasPrefix(k.of, "main/") && o.before[k] != "" && o.after[k] != "" {
				fields["env.VERSION"] = v
			}
			out.Object(app, fields)
		}
	}
	return out
}

// allNamed compares what a run has changed with its plan.
func allNamed(t *trial, o *outcome) string {
	before, after := o.bystanders(o.before), o.bystanders(o.after)
	decidesLate := !o.before.runs("m1", "marathon") // the plan shows its apps with a question mark
	if o.exit == 0 && !t.unfinished && !decidesLate {
		maps.Copy(before, o.declaredThings(o.before))
		maps.Copy(after, o.declaredThings(o.after))
	}
	var lines []string
	for _, d := range observer.ReadPlan(o.continues+o.said.json()).Unnamed(before, after) {
		lines = append(lines, d.String())
	}
	return strings.Join(lines, "\n")
}
