package survey

import (
	"cmp"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// liveDaemon is a running daemon with its settings.
type liveDaemon struct {
	packaged
	of            release.Component
	host, service string
	pid           int
	facts         plan.Facts
	// flags are those of its command line and its variables. A flag is removed when an argument is
	// made of it.
	flags      map[string]string
	attributes map[string]string
	env        map[string]string // other variables
	notes      []string          // each continues "On a1, the agent"

	given        string // the flag zk or master
	zk, masters  string // how it finds the masters; zk is "" without ZooKeeper
	ip, hostname string
	port         string
	source       string // the block that its programs come from, "" for none
}

// daemonsOn returns the running daemons of a host, and describes those that can't be adopted.
func daemonsOn(host string, f plan.Facts) (out []*liveDaemon, unowned []string) {
	for _, of := range []release.Component{release.Master, release.Agent} {
		p, service, why := runningOn(f, of)
		if why != "" {
			unowned = append(unowned, why)
		}
		if service == "" {
			continue
		}
		d := &liveDaemon{packaged: packagedOn(f, of), of: of, host: host, service: service, facts: f,
			env: map[string]string{}}
		d.read(p)
		d.settle()
		out = append(out, d)
	}
	return out, unowned
}

func (d *liveDaemon) queries() []plan.Query {
	qs := append(d.named(), Environment(d.pid), limits(d.pid), ownName)
	if d.of == release.Agent {
		qs = append(qs, d.registered())
	}
	if d.ip != "" {
		qs = append(qs, nameOf(d.ip))
	}
	return qs
}

// A daemon without the flag ip announces the address of its host's name, and one without hostname the
// name of that address (libprocess src/process.cpp).
var ownName = steps.Output{Script: `getent ahostsv4 "$(uname -n)"`}

func nameOf(ip string) steps.Output { return steps.Output{Script: "getent hosts " + steps.Quote(ip)} }

// word is a word of the first line of an answer, "" for none.
func (d *liveDaemon) word(q steps.Output, n int) string {
	said, _ := q.In(d.facts)
	line, _, _ := strings.Cut(string(said.Stdout), "\n")
	if words := strings.Fields(line); n < len(words) {
		return words[n]
	}
	return ""
}

// settle takes out the settings with which daemons find each other.
func (d *liveDaemon) settle() {
	d.ip, d.hostname = d.take("ip"), d.take("hostname")
	if d.ip == "" || d.ip == "0.0.0.0" {
		d.ip = ""
		if a, err := netip.ParseAddr(d.word(ownName, 0)); err == nil && !a.IsLoopback() {
			d.ip = a.String()
		}
	}
	if d.of == release.Agent {
		have, _ := d.registered().In(d.facts)
		d.hostname = cmp.Or(d.hostname, agent.RegisteredName(have))
		d.given, d.port = d.take("master"), cmp.Or(d.flags["port"], "5051")
	} else {
		d.given, d.port = d.take("zk"), cmp.Or(d.flags["port"], "5050")
	}
	if d.flags["hostname_lookup"] != "false" {
		d.hostname = cmp.Or(d.hostname, d.word(nameOf(d.ip), 1))
	}
	if d.masters = d.given; strings.HasPrefix(d.given, "file://") {
		d.masters = strings.TrimSpace(d.file(d.given))
	}
	if strings.HasPrefix(d.masters, "zk://") {
		d.zk = d.masters
	} else if d.of == release.Master {
		d.masters = d.ip + ":" + d.port
	}
}

// meets returns the places at which a daemon meets the others of its cluster, however their addresses
// are written: each server of ZooKeeper with the path, and a master itself.
func (d *liveDaemon) meets(s *providers.Survey) (places []string) {
	address := strings.TrimPrefix(d.masters, "zk://")
	servers, below, _ := strings.Cut(address[strings.LastIndex(address, "@")+1:], "/")
	for server := range strings.SplitSeq(servers, ",") {
		host, port, err := net.SplitHostPort(server)
		if err != nil {
			host, port = server, "5050"
		}
		if host == "" || isLocal(host) {
			host = d.listens(s)
		} else if ip, _, err := s.IPv4(host); err == nil {
			host = ip
		}
		places = append(places, host+":"+port+"/"+below)
	}
	if d.of == release.Master {
		places = append(places, d.listens(s)+":"+d.port+"/", d.hostname+":"+d.port+"/")
	}
	return slices.DeleteFunc(places, func(p string) bool { return strings.HasPrefix(p, ":") })
}

func isLocal(address string) bool {
	return strings.Contains(address, "localhost") || strings.Contains(address, "127.0.0.1")
}

// registered asks for what an agent without the flag hostname calls itself.
func (d *liveDaemon) registered() steps.File {
	return agent.Registered(cmp.Or(d.flags["work_dir"], "/tmp/mesos")) // the default of Mesos
}

func (d *liveDaemon) has(flag string) bool {
	_, set := d.flags[flag]
	return set
}

// take returns a flag for which an argument is made, and removes it from flags; "" if it isn't set.
func (d *liveDaemon) take(name string) string {
	v := d.flags[name]
	delete(d.flags, name)
	return v
}

// variable does the same for a variable.
func (d *liveDaemon) variable(name string) string {
	v := d.env[name]
	delete(d.env, name)
	return v
}

// note records something that the block doesn't express.
func (d *liveDaemon) note(text string) { d.notes = append(d.notes, text) }
