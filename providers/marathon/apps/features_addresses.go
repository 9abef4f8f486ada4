package apps

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// Sources: records/generator.go of Mesos-DNS, dcos_l4lb_mesos_poller.erl of dcos-net, and the manuals of Registrator
// and marathon-consul.

var isFramework = app.Equal{Fit: app.Impossible, Framework: true,
	Says:   "It talks to the masters of Mesos, as a framework does. No framework runs without Mesos.",
	Advice: app.Advise("Replace the framework, move its tasks, and remove its block.")}

var numericVIP = app.Work("Only DC/OS serves this virtual address.",
	app.Advise("Give the port a route, let its callers use that, and remove the label with the VIP."))

var inConsul = app.Work("It is registered in Consul, and nothing does that on the new platform.",
	app.Advise("Register it in another way or give its callers a route. Then remove the setting for Consul."))

// keepers say what keeps an address, by the first word of its key.
var keepers = map[string]app.Advice{"name": app.KeepName, "port": app.KeepPort}

var (
	completeName = app.Advise("Write the whole name in the caller, because one that ends in .marathon needs a " +
		"search domain. Let a proxy with a dns block keep it.")
	setDomain = app.Advise("To keep the names of another domain, set domain in the dns block of a proxy.")
)

var usualDomain = lazy.Compile(`\.(mesos|thisdcos\.directory|consul)$`)

// mentions are the names that only Mesos and Marathon provide.
var mentions = []app.Mention{
	{Pattern: lazy.Compile(`([\w.-]*\w)\.(mesos|thisdcos\.directory)(?::\d+|$|[^\w.-]|\.(?:$|\W))`),
		Keys: nameKeys, Equal: app.Work("It has a name of Mesos-DNS or DC/OS, which only finds tasks on Mesos. A "+
			"proxy keeps only the names of declared apps, and those of its record blocks.",
			app.Advise("Let a proxy with a dns block keep each name: declare the app behind it, "+
				"or add a record block."))},
	{Pattern: lazy.Compile(`^marathon\.l4lb\.thisdcos\.directory\.?$`),
		Equal: app.Work("Its DNS search domain lets it call VIPs by short names. On the proxy's HTTP port, a VIP "+
			"answers only to its whole name.",
			app.Advise("Write the whole names of VIPs in the caller, and remove the search domain."))},
	// After a single slash, it is the name of a file.
	{Pattern: lazy.Compile(`(?:^|//|[^\w./-])([\w.-]*\w\.marathon)(?::\d+|$|[^\w.=-])`), Keys: nameKeys,
		Keep: completeName, Equal: app.Work("It has a name without its domain, which tasks may not search on the "+
			"new platform.", completeName)},
	// The first of these two rows finds the callee. The second stays a finding even if a proxy keeps its usual name.
	{Pattern: lazy.Compile(`([\w.-]*\w\.marathon)\.[\w.-]*\w`), Except: usualDomain, Keys: nameKeys,
		Keep: setDomain},
	{Pattern: lazy.Compile(`[\w.-]*\w\.marathon\.[\w.-]*\w`), Except: usualDomain,
		Fit: app.Differs, Says: "It has a name that may come from a Mesos-DNS with its own domain.", Advice: setDomain},
	{Pattern: lazy.Compile(`([\w-]+)(?:\._tcp)?\.service\.(?:[\w-]+\.)?consul\b`),
		Keys: func(m []string) []string { return []string{consulKey(strings.TrimPrefix(m[1], "_"))} },
		Equal: app.Work("It has a name of Consul, which works only if the new platform resolves that zone.",
			app.Advise("Replace the name of Consul by the host name of a route."))},
	{Pattern: lazy.Compile(`\bmesos://|\bzk://\S+/mesos\b|/etc/mesos/zk\b|\b(?:leader|master)\.mesos:5050\b`),
		Field: lazy.Compile(`(?:^|\.)env\.(?:\w+_)?(?:FRAMEWORK_(?:NAME|PRINCIPAL|ROLE)|` +
			`MESOS_(?:MASTERS?|ZK|ROLE|PRINCIPAL|NATIVE_(?:JAVA_)?LIBRARY))$`),
		Equal: isFramework},
	{Pattern: lazy.Compile(`\bmesos(?:phere)?/(?:[\w-]+-scheduler|storm|spark|chronos)(?::|$)|` +
		`\b(?:storm|kafka|cassandra|hdfs|arangodb)-mesos\b|\bmesos-(?:framework|scheduler)\b`),
		Equal: isFramework},
	// Other directories below that of an agent's work may hold the app's own data.
	{Pattern: lazy.Compile(`^/(?:etc|opt|(?:var/)?run|var/log)/(?:mesos(?:phere|-\w+)?|dcos)(?:/\S*)?$|` +
		`^/(?:var/lib|tmp)/(?:mesos|dcos)/?$|^/\S*/mesos/(?:slaves?|agent|meta)(?:/\S*)?$|^/\S*/libmesos\S*\.so$`),
		Equal: app.Work("It uses files of Mesos or DC/OS, which the new nodes lack.",
			app.Advise("Replace what it needs from the files of Mesos, and remove the path."))},
	{Pattern: lazy.Compile(`\bspark-(?:submit|shell)\b`), Fit: app.Differs,
		Says:   "It starts Spark. If Spark's master is Mesos, its runs fail without Mesos.",
		Advice: app.Remind("Give Spark another master than Mesos.")},
	{Pattern: lazy.Compile(`(?://[^/\s]*|/marathon)/v2/artifacts/`),
		Equal: app.Work("It uses Marathon's artifact store, which ends with Marathon.",
			app.Advise("Serve the artifact from another server, and change its URL."))},
	// Other programs have these paths too, so the address needs Marathon's name or default port.
	{Pattern: lazy.Compile(`(?i)(?::8080|marathon[^/\s]*)/v2/(?:apps|groups|pods|tasks|events|deployments)\b|` +
		`(?:^|[^\w.-])(?:leader|master|marathon)\.mesos:(?:8080|8443)\b|` +
		`(?:^|\s)--?marathon(?:[._-]?(?:ur[il]|endpoint|api))?[= ]["']?https?://`),
		Field: lazy.Compile(`(?i)(?:^|\.)env\.(?:\w+_)?MARATHON_(?:UR[IL]S?|ENDPOINT|API)$`),
		Equal: app.Work("It calls Marathon's API, which doesn't know the apps that have moved, and ends with Marathon.",
			app.Advise("Replace the calls to Marathon by names in DNS or the API of the new platform."))},
	{Pattern: lazy.Compile(`\bzk-[1-5]\.zk(?:$|[^\w.-])`),
		Equal: app.Work("It uses the ZooKeeper of DC/OS, whose names only DC/OS resolves.",
			app.Advise("Name the hosts of a ZooKeeper ensemble that stays."))},
	{Pattern: lazy.Compile(`\b\d+(?:\.\d+){3}:\d+\b`),
		Keys: func(m []string) []string { return []string{vipKey(m[0])} }},
	{Pattern: lazy.Compile(`([\w.-]*[\w}]):(\d{2,5})\b`), Keys: portKeys},
	// Marathon assigns service ports from 10000 upwards (--local_port_min).
	{Pattern: lazy.Compile(`([\w.-]*[\w}]):(10\d\d\d)\b`), Keys: portKeys, Fit: app.Differs,
		Says:   "It has a port that may be a service port of Marathon, which ends when the app behind it moves.",
		Advice: app.Advise("Give the app behind the service port a route with listen.")},
	// Agents offer the ports from 31000 to 32000 by default.
	{Pattern: lazy.Compile(`([\w.-]*[\w}]):(31\d\d\d|32000)\b`), Keys: portKeys,
		Except: lazy.Compile(`^0\.0\.0\.0:|\.(marathon|mesos|thisdcos\.directory|consul):`),
		Fit:    app.Differs, Says: "It has an address that may be that of a task on an agent, which " +
			"ends when that task's app moves.",
		Advice: app.Advise("Give the app of that task a route with listen, and use the route instead.")},
	// Early versions of Docker used 172.17.42.1.
	{Pattern: lazy.Compile(`\b172\.17\.(?:0|42)\.1\b`), Fit: app.Differs,
		Says: "It has the default address of Docker's bridge, which leads to the task's own agent. The new nodes may " +
			"lack that address, or the program behind it.",
		Advice: app.Advise("Replace the address of the bridge by a name that the new nodes can reach.")},
	{Pattern: lazy.Compile(`\bMARATHON_APP_VERSION\b`),
		Equal: app.Work("It uses MARATHON_APP_VERSION, which other platforms don't set.",
			app.Advise("Replace MARATHON_APP_VERSION by a variable of your own in env."))},
}

func nameKey(label string) string     { return "name " + table.DNSLabel(label) }
func vipKey(address string) string    { return "VIP " + address }
func consulKey(name string) string    { return "Consul " + strings.ToLower(name) }
func frameworkKey(name string) string { return "framework " + table.DNSLabel(name) }

// viewsOfTasks are the parts of names that follow the framework.
var viewsOfTasks = []string{"slave", "dcos", "agentip", "containerip", "autoip"}

// nameKeys takes a name apart: TASK.FRAMEWORK, _PORT._TASK._tcp.FRAMEWORK, or VIP.FRAMEWORK.l4lb.
func nameKeys(match []string) []string {
	parts := strings.Split(strings.ToLower(match[1]), ".")
	balanced := parts[len(parts)-1] == "l4lb"
	for len(parts) > 1 && (parts[len(parts)-1] == "l4lb" || slices.Contains(viewsOfTasks, parts[len(parts)-1])) {
		parts = parts[:len(parts)-1]
	}
	framework, parts := parts[len(parts)-1], parts[:len(parts)-1]
	if balanced {
		return []string{vipKey(strings.Join(parts, ".")), frameworkKey(framework)}
	}
	parts = slices.DeleteFunc(parts, func(part string) bool { return part == "_tcp" || part == "_udp" })
	if len(parts) > 1 && strings.HasPrefix(parts[0], "_") && strings.HasPrefix(parts[1], "_") {
		parts = parts[1:]
	}
	return []string{nameKey(strings.Join(parts, ".")), frameworkKey(framework)}
}

// ownPorts are the hosts whose ports are those of tasks, not of a proxy.
var ownPorts = lazy.Compile(`^0\.0\.0\.0$|\.(mesos|thisdcos\.directory|consul)$`)

func portKeys(match []string) []string {
	if ownPorts.MatchString(match[1]) && !strings.HasPrefix(match[1], "marathon-lb") {
		return nil
	}
	return []string{app.PortKey(match[2])}
}

// address describes one under which others may call the app. verdict is what holds if no caller is known.
func (d *describer) address(path, key, shown string, verdict app.Equal) {
	s := app.Setting{Feature: app.Address, Key: key, Value: shown, Given: shown, Guess: true}.Judged(verdict)
	if kind, _, _ := strings.Cut(key, " "); s.Fit != app.Impossible {
		s.Keep = keepers[kind]
	}
	d.AddAs(path, s)
}

// id returns the parts of the app's id.
func (d *describer) id() []string {
	id := cmp.Or(text(d.Def["id"]), d.Label())
	if name, _ := d.Own.Attrs["name"].Value.Unmark(); !name.IsNull() && name.Type() == cty.String {
		id = name.AsString()
	}
	return strings.Split(strings.Trim(absolute(id), "/"), "/")
}

// mesosTool matches the image or the file of a well-known program that reads the tasks of Mesos or Marathon.
var mesosTool = lazy.Compile(`(^|/)(marathon[_-]?(lb|consul|exporter|autoscaler?|acme)|` +
	`mesos[_-]?(dns|consul|exporter|ui))(-v?\d[^/]*|[:@][^/]*)?$`)

// launchers matches the words of a command line before its program.
var launchers = lazy.Compile(`^\s*((sudo|exec|env|nohup|\w+=\S*)\s+)*`)

// toolOfMesos names a mesosTool, whose address of Mesos is often a default or in a file.
func (d *describer) toolOfMesos() {
	at := "container.docker.image"
	if !mesosTool.MatchString(d.image()) {
		line := launchers.ReplaceAllString(text(d.Def["cmd"]), "")
		if program, _, _ := strings.Cut(line, " "); !mesosTool.MatchString(program) {
			return
		}
		at = "cmd"
	}
	d.Suspect(at, "It looks like a tool for Mesos or Marathon, which doesn't see the apps that have moved.",
		app.Advise("Replace the tool, and remove its block. A proxy block replaces marathon-lb and Mesos-DNS."))
}

// registrator matches its variables. A fork for Marathon takes the index of a port, as in SERVICE_PORT0_NAME.
var registrator = lazy.Compile(`^SERVICE_((PORT)?\d+_)?(NAME|TAGS|CHECK_\w+)$`)

// names describes the names that others give the app.
func (d *describer) names() {
	id, labels := d.id(), d.Strings("labels")
	reversed := slices.Clone(id)
	slices.Reverse(reversed)
	task := strings.Join(reversed, ".")
	d.address("id", nameKey(task), table.DNSLabel(task)+".marathon.mesos", app.Equal{})

	d.dcosLabels(labels)

	framework := app.Equal{}
	if labels["DCOS_PACKAGE_FRAMEWORK_NAME"] != "" || labels["DCOS_PACKAGE_IS_FRAMEWORK"] == "true" {
		framework = isFramework
	}
	if name := cmp.Or(labels["DCOS_PACKAGE_FRAMEWORK_NAME"], path.Join(id...)); name != "marathon" {
		d.address("labels", frameworkKey(name), "the names of the framework "+table.DNSLabel(name), framework)
	}

	if name, asks := labels["consul"]; asks {
		if name == "" || name == "true" {
			name = strings.Join(id, ".")
		}
		d.address("labels.consul", consulKey(name), name+".service.consul", inConsul)
	}
	d.registrations(inConsul)
}

// registrations describes the settings of Registrator, which reads the variables and the labels of a container.
func (d *describer) registrations(verdict app.Equal) {
	type setting struct{ path, name, value string }
	var all []setting
	env := d.Strings("env")
	for _, name := range slices.Sorted(maps.Keys(env)) {
		all = append(all, setting{"env." + name, name, env[name]})
	}
	for i, p := range definition.Objects(member(d.Def, "container", "docker")["parameters"]) {
		if p["key"] == "env" || p["key"] == "label" {
			name, value, _ := strings.Cut(text(p["value"]), "=")
			all = append(all, setting{fmt.Sprintf("container.docker.parameters[%d]", i), name, value})
		}
	}
	all = providers.Filter(all, func(s setting) bool { return registrator.MatchString(s.name) })
	if len(all) == 1 && all[0].path == "env.SERVICE_NAME" { // many apps have it for other reasons
		verdict = app.Equal{Fit: app.Differs, Says: "If Registrator runs on the agents, this is the app's name in " +
			"Consul, which ends with the move.",
			Advice: app.Remind("Register the apps that Registrator names on the new platform or let their callers " +
				"use a route.")}
	}
	named := providers.Filter(all, func(s setting) bool { return strings.HasSuffix(s.name, "_NAME") })
	for _, s := range named {
		d.address(s.path, consulKey(s.value), s.value+".service.consul", verdict)
	}
	if len(named) == 0 && len(all) > 0 { // Registrator names the service after its image
		d.AddAs(all[0].path, app.Setting{Guess: true}.Judged(inConsul))
	}
}

// earlyVIP matches the labels of an app that declared VIPs before ports had labels.
var earlyVIP = lazy.Compile(`^vip_PORT\d+$`)

// dcosLabels describes the addresses that DC/OS serves for labels of the app.
func (d *describer) dcosLabels(labels map[string]string) {
	for _, label := range providers.Filter(slices.Sorted(maps.Keys(labels)), earlyVIP.MatchString) {
		address := strings.TrimPrefix(labels[label], "tcp://")
		d.address("labels."+label, vipKey(address), address, numericVIP)
	}
	if labels["DCOS_SERVICE_NAME"] != "" && labels["DCOS_SERVICE_PORT_INDEX"] != "" {
		d.advise("labels.DCOS_SERVICE_NAME", "The Admin Router of DC/OS no longer serves it under /service.",
			app.Advise("If clients use the Admin Router, give the port a route with a login. Then remove "+
				"DCOS_SERVICE_NAME."))
	}
}

// declaresVIP reports whether a port's label asks for a load balancer of DC/OS.
func declaresVIP(label string) bool { return strings.HasPrefix(strings.ToUpper(label), "VIP") }

// portLabels describes the labels of a port.
func (d *describer) portLabels(p *describedPort, labels object) {
	for _, label := range slices.Sorted(maps.Keys(labels)) {
		at, value := p.path+".labels."+label, text(labels[label])
		name, port, _ := strings.Cut(value, ":")
		ip, _ := netip.ParseAddr(name)
		isVIP := declaresVIP(label)
		if n, err := strconv.ParseUint(port, 10, 16); isVIP && err == nil && n > 0 {
			p.vipPorts = append(p.vipPorts, int(n))
		}
		switch {
		case label == "consul":
			d.address(at, consulKey(value), value+".service.consul", inConsul)
		case !isVIP:
			d.differs(at, "Ports have no labels there.")
		case ip.IsValid():
			d.address(at, vipKey(value), value, numericVIP)
		default:
			d.namedVIP(p, at, name, port)
		}
	}
}

func (d *describer) namedVIP(p *describedPort, at, name, port string) {
	name = strings.Join(providers.Map(strings.Split(name, "."), table.DNSLabel), ".")
	keep := app.Advise("Give the VIP a name and a port from 1 to 65535, in its label and its callers. A proxy keeps " +
		"no others.")
	if _, number := app.SplitVIP(name + ":" + port); number > 0 {
		keep, p.vips = app.KeepName, append(p.vips, name+":"+port)
	}
	d.AddAs(at, app.Setting{Feature: app.Address, Key: vipKey(name), Keep: keep, Guess: true,
		Value: name + ".marathon.l4lb.thisdcos.directory:" + port, Fit: app.Differs,
		Says: "The name of this VIP ends with the move, and a caller may have it in its image.", Advice: keep})
}
