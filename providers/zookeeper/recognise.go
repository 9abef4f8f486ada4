package zookeeper

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/steps"
)

// recognise finds ensembles by the zoo.cfg of hosts on which a server runs.
var recognise = &providers.Recognise{Ask: asked, Find: found}

func configuration(name string) steps.File { return steps.File{Path: name, Content: 32 << 10} }

func asked(s *providers.Survey, host string) []plan.Query {
	qs := []plan.Query{askProcesses, configuration(packaged.file), configuration(confDir + "/myid"),
		configuration(unitPath), packaged.asksService()}
	for _, l := range layouts {
		if l.pkg != "" {
			qs = append(qs, steps.Package{Name: l.pkg})
		}
		qs = append(qs, configuration(l.heap))
	}
	p, installed := installedOn(s.Facts[host])
	if installed && serviceName.MatchString(p.service) {
		qs = append(qs, configuration(p.file), p.asksService())
	}
	cfg, _ := configuration(p.file).In(s.Facts[host])
	if config := keysIn(cfg.Content); path.IsAbs(config["dataDir"]) {
		qs = append(qs, configuration(path.Join(config["dataDir"], "myid")), ownStatus(config),
			configuration(optionsPath), packaged.startOfServer().Query(""), steps.System{})
	}
	return qs
}

// ownStatus asks the server with this zoo.cfg, from its own host.
func ownStatus(config map[string]string) steps.TCP {
	host, port := cmp.Or(config["clientPortAddress"], "127.0.0.1"), cmp.Or(config["clientPort"], "2181")
	return srvr(net.JoinHostPort(host, port))
}

// standalone makes a server without a list of servers an ensemble of one. Packages start such a
// server on every host that they are installed on: it is only declared if it has ever had a client.
func (o server) standalone(address string) (server, bool) {
	status, _ := ownStatus(o.config).In(o.facts)
	if !ParseMode(status.Answer).serves() || strings.Contains(string(status.Answer), "\nZxid: 0x0\n") {
		return o, false
	}
	if number(o.id) < minID {
		o.id = strconv.Itoa(minID)
	}
	o.address, o.ensemble = address, o.host+"\n"
	return o, true
}

// server is a server of an existing ensemble.
type server struct {
	process
	installed               bool // without a known package
	host, id                string
	address, peer, electing string
	config                  map[string]string // without the list of servers
	facts                   plan.Facts
	ensemble                string // the list of servers
}

func found(s *providers.Survey) []providers.Found {
	var all []server
	for _, host := range slices.Sorted(maps.Keys(s.Facts)) {
		one, ok := serverOn(host, s.Hosts[host].Address, s.Facts[host])
		if why := one.undeclarable(s.Facts[host]); why != "" {
			s.Omit(nil, "ZooKeeper on "+host, why)
		} else if ok {
			all = append(all, one)
		}
		for _, other := range processes(s.Facts[host]) {
			if len(processes(s.Facts[host])) > 1 && other.file != one.file {
				s.Omit(nil, "ZooKeeper with "+other.file+" on "+host, "clusterform supports one server on each host")
			}
		}
	}
	for i := range all {
		if all[i].address == wildcard {
			all[i].identify(all, s.Hosts[all[i].host].Address)
		}
	}
	var out []providers.Found
	for len(all) > 0 {
		list := all[0].ensemble
		mine := slices.DeleteFunc(slices.Clone(all), func(o server) bool { return o.ensemble != list })
		all = slices.DeleteFunc(all, func(o server) bool { return o.ensemble == list })
		what := "ZooKeeper on " + strings.Join(providers.Map(mine, func(o server) string { return o.host }), ", ")
		switch {
		case strings.Count(list, "\n") != len(mine): // a server that isn't among the hosts would be removed
			s.Omit(nil, what, fmt.Sprintf("its zoo.cfg lists %d servers, and only these run with that list. "+
				"Adopt all hosts of the ensemble", strings.Count(list, "\n")))
		case slices.ContainsFunc(mine, func(o server) bool { return o.process != mine[0].process }):
			s.Omit(nil, what, "its servers differ in their service, their user or the path of their zoo.cfg")
		default:
			out = append(out, blockOf(s, mine, "main"))
		}
	}
	for i := 1; i < len(out); i++ {
		out[i].Labels = []string{fmt.Sprintf("main%d", i+1)}
	}
	return out
}

// undeclarable says why no block can declare the server that runs on a host, "" if one can or none runs.
func (o server) undeclarable(f plan.Facts) string {
	cfg, _ := configuration(o.file).In(f)
	service, _ := o.asksService().In(f)
	switch {
	case o.installed && !service.Running():
		return "it has no service of its own, through which clusterform could restart it"
	case !service.Running():
	case cfg.Kind != steps.Regular || cfg.Truncated:
		return o.file + " isn't a regular file of at most 32 KB"
	case o.installed && !path.IsAbs(o.config["dataDir"]):
		return "its dataDir isn't an absolute path"
	case o.config[dynamicFile] != "":
		return "its servers are in a " + dynamicFile + ", which isn't supported"
	case o.ensemble != "" && o.address == "":
		return "its myid isn't among the servers of its zoo.cfg"
	}
	return ""
}

// identify replaces the wildcard in a server's own line by the address that its peers have for it.
func (s *server) identify(all []server, hostAddress string) {
	prefix := "server." + s.id + "="
	withAddress := func(address string) string {
		if strings.Contains(address, ":") {
			address = "[" + address + "]"
		}
		return strings.Replace(s.ensemble, prefix+wildcard, prefix+address, 1)
	}
	s.address = hostAddress
	for _, peer := range all {
		theirs, mine := keysIn([]byte(peer.ensemble)), keysIn([]byte(s.ensemble))
		address := hostOf(theirs["server."+s.id])
		same := func(a, b string) bool { return a == b || hostOf(a) == wildcard || hostOf(b) == wildcard }
		if peer.id != s.id && maps.EqualFunc(theirs, mine, same) {
			s.address = address
		}
	}
	s.ensemble = withAddress(s.address)
}

func serverOn(host, address string, f plan.Facts) (server, bool) {
	one := server{host: host, facts: f}
	one.process, one.installed = installedOn(f)
	cfg, _ := configuration(one.file).In(f)
	service, _ := one.asksService().In(f)
	if cfg.Kind != steps.Regular || !service.Running() {
		return one, false
	}
	one.config = keysIn(cfg.Content)
	for _, dir := range []string{confDir, one.config["dataDir"]} { // the server reads the latter, which may be a link
		if text, _ := configuration(path.Join(dir, "myid")).In(f); text.Kind == steps.Regular {
			one.id = strings.TrimSpace(string(text.Content))
		}
	}
	for _, k := range slices.Sorted(maps.Keys(one.config)) {
		id, is := strings.CutPrefix(k, "server.")
		if !is {
			continue
		}
		line := one.config[k]
		one.ensemble += k + "=" + line + "\n"
		delete(one.config, k)
		if id == one.id {
			ports := readServerLine(line)
			one.address = strings.Trim(hostOf(line), "[]")
			one.peer, one.electing = ports.peer, ports.electing
			if ports.clientPort != "" {
				one.config["clientPort"] = ports.clientPort
			}
		}
	}
	if one.ensemble == "" {
		return one.standalone(address)
	}
	return one, one.address != ""
}

// blockOf is the block of servers that know each other.
func blockOf(s *providers.Survey, all []server, label string) providers.Found {
	slices.SortFunc(all, func(a, b server) int { return cmp.Compare(number(a.id), number(b.id)) })
	first := all[0]
	at := first.host + ":" + first.file
	out := providers.Found{Labels: []string{label}}
	b := &out.Body
	h := &Handle{Name: "zookeeper." + label}
	ids, addresses, resolved := map[string]string{}, map[string]string{}, false
	var clients []string
	for _, o := range all {
		h.Hosts = append(h.Hosts, o.host)
		clients = append(clients, net.JoinHostPort(o.address, cmp.Or(first.config["clientPort"], "2181")))
		if o.address != s.Hosts[o.host].Address {
			addresses[o.host] = o.address
		}
		ip, named, _ := s.IPv4(o.address)
		if n, ok := lastOctet(ip); !ok || strconv.Itoa(n) != o.id || named && first.config[listenOnAll] != "true" {
			ids[o.host] = o.id
		} else if named {
			resolved = true
		}
	}
	h.Connect, out.Handle = strings.Join(clients, ","), h
	b.Set("hosts", providers.HostsNamed(h.Hosts), at)
	b.SetMap("ids", ids, at)
	b.SetMap("addresses", addresses, at)
	if first.installed {
		var own providers.Body
		own.SetText("service", first.service, "")
		own.SetText("config_file", first.file, "")
		b.SetText("user", first.user, "")
		b.Block("installed", own)
	} else {
		out.Notes = first.packageOf(b, at)
	}
	if resolved {
		delete(first.config, listenOnAll)
	}
	settingsOf(b, first, at)
	return out
}

// packageOf sets the arguments of a server from a known package. It returns notes.
func (o server) packageOf(b *providers.Body, at string) (notes []string) {
	l := layoutOn(o.facts)
	if l.pkg != "zookeeper" {
		b.SetText("package", l.pkg, "")
	}
	unit, _ := configuration(unitPath).In(o.facts)
	own := strings.HasPrefix(string(unit.Content), "# Made by clusterform.")
	heapFile := l.heap
	switch {
	case own && !l.noService:
		b.SetText("service", "unit", at)
	case !own && l.noService:
		b.SetText("service", "package", at)
	}
	if own {
		heapFile = optionsPath
	}
	notes = o.startOf(b, heapFile)
	if !own && unit.Kind != steps.Absent {
		notes = append(notes, unitPath+" starts the server, and stays. heap and java_options only apply if it "+
			"reads "+heapFile+`. To replace it, set service = "unit".`)
	}
	return notes
}

func number(id string) int { n, _ := strconv.Atoi(id); return n }

func layoutOn(f plan.Facts) layout {
	at := 0
	for i, l := range layouts {
		if have, _ := (steps.Package{Name: l.pkg}).In(f); l.pkg != "" && have.Version != "" {
			at = i // zookeeperd needs zookeeper, and comes after it
		}
	}
	return layouts[at]
}

// settingsOf sets the arguments for the keys of a zoo.cfg. A missing key gets the value that
// the server uses.
func settingsOf(b *providers.Body, o server, at string) {
	config := maps.Clone(o.config)
	pkg, _ := steps.Package{Name: layoutOn(o.facts).pkg}.In(o.facts)
	if status, _ := ownStatus(o.config).In(o.facts); o.installed {
		pkg.Version = release(status.Answer)
	}
	for k, m := range missing {
		if _, set := config[k]; !set && since(pkg.Version, m.since) {
			config[k] = m.value
		}
	}
	if o.peer != "" {
		config["peer_port"], config["election_port"] = o.peer, o.electing
	}
	providers.SchemaOf(&Block{}).Adopt(b, config, func(string) string { return at })
	extra := map[string]string{}
	var lines setting.List
	for _, k := range slices.Sorted(maps.Keys(config)) {
		v := config[k]
		switch {
		case k == wordsKey:
			words := wordsIn(v)
			if !slices.Contains(words, "srvr") && !slices.Contains(words, "*") {
				words = append(words, "srvr") // servers always allow it (FourLetterCommands.java)
			}
			if !slices.Equal(words, usualWords) {
				b.SetList(typedAs(k), words, at)
			}
		case k == "admin.enableServer" && v == "false":
		case k == "peer_port", k == "election_port":
			b.Set(k, cty.NumberIntVal(int64(number(v))), at)
		case escaped(v) != v: // only a line keeps it as it is
			lines = append(lines, setting.Key(k, v))
		case keys().has(k) && keys().checkValue(diag.Range{}, k, providers.StringMap{Values: config}) == nil:
			extra[k] = v
		default:
			lines = append(lines, setting.Key(k, v))
		}
	}
	setRaw(b, "config_lines", lines, at)
	b.SetSecrets("config", extra, at, func(k, _ string) bool { return slices.Contains(keys().Secret, k) })
}

// missing has the values that apply if a zoo.cfg lacks a key, and that differ from the defaults
// of the block (ZooKeeper's administrator's guide).
var missing = map[string]struct{ value, since string }{
	"autopurge.purgeInterval": {"0", "3.4.0"}, "4lw.commands.whitelist": {"srvr", "3.5.3"}, "admin.enableServer": {"true", "3.5.0"},
}
