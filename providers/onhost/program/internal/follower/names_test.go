package follower

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

const db = "db-shop.marathon.mesos"

// framework is a platform on Mesos.
type framework struct{ *memory }

func (framework) Leaders(context.Context) (feed.Leaders, error) {
	return feed.Leaders{Master: "127.0.3.1"}, nil
}

// newNamesRig has a name server. The platform "old" is on Mesos.
func newNamesRig(t *testing.T, edit func(*table.DNS)) *rig {
	r := newRig(t)
	r.settings.DNS = &table.DNS{Servers: []string{fmt.Sprint("127.0.0.1:", r.freePort())},
		Networks: []string{"127.0.0.1"}, Domain: "mesos", Framework: "marathon", TTL: 1}
	edit(r.settings.DNS)
	r.put(table.SettingsFile, r.settings)
	r.put(table.PlatformsFile, []feed.Access{{Name: "old", Kind: "framework"}, {Name: "new", Kind: "memory"}})
	r.platforms["old"].set(running("/shop/db", true, "127.0.1.1"))
	r.follow()
	r.resolves(db, "127.0.1.1")
	return r
}

func running(name string, ready bool, hosts ...string) feed.App {
	a := feed.App{Name: name, Wanted: 1, Ports: []feed.Port{{Name: "sql"}, {Name: "admin"}}}
	for _, host := range hosts {
		a.Tasks = append(a.Tasks, feed.Task{Host: host, Ready: ready})
		a.Endpoints = append(a.Endpoints, feed.Endpoint{Address: host + ":31000", Ready: ready},
			feed.Endpoint{Port: 1, Address: host + ":31001", Ready: ready})
	}
	return a
}

// lookUp returns the sorted values of the records, or else the code of the answer.
func (r *rig) lookUp(c dns.Client, name string, kind uint16) string {
	c.Timeout = time.Minute
	reply, _, err := c.Exchange(new(dns.Msg).SetQuestion(name+".", kind), r.settings.DNS.Servers[0])
	switch {
	case err != nil:
		return err.Error()
	case reply.Truncated:
		return "truncated"
	case len(reply.Answer) == 0:
		return dns.RcodeToString[reply.Rcode]
	}
	var values []string
	for _, record := range reply.Answer {
		values = append(values, strings.TrimPrefix(record.String(), record.Header().String()))
	}
	slices.Sort(values)
	return strings.Join(values, ", ")
}

func (r *rig) address(name string) string { return r.lookUp(dns.Client{}, name, dns.TypeA) }

func (r *rig) resolves(name, want string) {
	r.Helper()
	r.until(name+" to be "+want, func() bool { return r.address(name) == want })
}

func named(backends ...table.Backend) []table.Name {
	return []table.Name{{Name: db, Backends: backends, Ports: []string{"sql", "admin"}}}
}

// upstream starts a name server that has one address for all names.
func upstream(t *testing.T, address string) string {
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	go dns.ActivateAndServe(nil, socket, dns.HandlerFunc(func(w dns.ResponseWriter, q *dns.Msg) {
		reply := new(dns.Msg).SetReply(q)
		record, _ := dns.NewRR(q.Question[0].Name + " A " + address)
		reply.Answer = []dns.RR{record}
		w.WriteMsg(reply)
	}))
	return socket.LocalAddr().String()
}

func TestFormsOfNames(t *testing.T) {
	r := newNamesRig(t, func(*table.DNS) {})
	const task = "ip-7f000101.task.mesos"
	for question, want := range map[string]string{
		"A DB.Shop.marathon.mesos":                          "127.0.1.1",
		"A db-shop.marathon.slave.mesos":                    "127.0.1.1",
		"A db-shop.marathon.autoip.dcos.thisdcos.directory": "127.0.1.1",
		"A " + task:                        "127.0.1.1",
		"A leader.mesos":                   "127.0.3.1",
		"AAAA " + db:                       "NOERROR",
		"SRV _db.shop._tcp.marathon.mesos": "0 1 31000 " + task + "., 0 1 31001 " + task + ".",
		"SRV _admin._db-shop._tcp.marathon.mesos": "0 1 31001 " + task + ".",
		"SRV _db-shop._udp.marathon.mesos":        "NOERROR",
		"SRV _none._tcp.marathon.mesos":           "NOERROR",
		"A none.marathon.mesos":                   "NXDOMAIN",
		"SOA mesos":                               "ns1.mesos. root.mesos. 1 0 0 0 1",
		"NS mesos":                                "ns1.mesos.",
		"A mesos":                                 "NOERROR",
		"A ns1.mesos":                             strings.Split(r.settings.DNS.Servers[0], ":")[0],
		"A example.test":                          "REFUSED",
		"AXFR mesos":                              "REFUSED",
	} {
		kind, name, _ := strings.Cut(question, " ")
		if got := r.lookUp(dns.Client{}, name, dns.StringToType[kind]); got != want {
			t.Errorf("%s: got %q, want %q", question, got, want)
		}
	}
	var many []string
	for i := range 100 {
		many = append(many, fmt.Sprint("127.0.1.", i))
	}
	r.platforms["old"].set(running("/shop/db", true, many...))
	r.resolves(db, "truncated")
	if got := r.lookUp(dns.Client{Net: "tcp"}, db, dns.TypeA); strings.Count(got, "127.0.1.") != len(many) {
		t.Errorf("over TCP: %s", got)
	}
}

func TestOnlyClientsGetAnswers(t *testing.T) {
	r := newNamesRig(t, func(d *table.DNS) {
		d.Resolvers, d.Fallback = []string{upstream(t, "127.0.4.1")}, []string{upstream(t, "127.0.4.2")}
	})
	stranger := dns.Client{Dialer: &net.Dialer{LocalAddr: &net.UDPAddr{IP: net.IPv4(127, 0, 0, 2)}}}
	answers := map[string]string{db: "127.0.1.1", "example.test": "127.0.4.1", "b.kafka.mesos": "127.0.4.2"}
	for name, want := range answers {
		r.resolves(name, want)
		if got := r.lookUp(stranger, name, dns.TypeA); got != "REFUSED" {
			t.Errorf("a stranger gets %s for %s", got, name)
		}
	}
}

func TestNameFollowsAMove(t *testing.T) {
	r := newNamesRig(t, func(*table.DNS) {})
	r.platforms["new"].set(running("db", false, "127.0.2.1"))
	r.put(table.NamesFile, named(to("new", "db", 100)))
	r.until("the obstacle", func() bool { return strings.Contains(r.status().Names.Waiting, "no ready task") })
	r.resolves(db, "127.0.1.1")

	began := time.Now()
	r.platforms["new"].set(running("db", true, "127.0.2.1"))
	r.resolves(db, "127.0.2.1")
	r.until("the TTL", func() bool { s := r.status().Names; return s.Waiting == "" && len(s.Backends) == 1 })
	if took := time.Since(began); took < 2*time.Second {
		t.Errorf("the old app is given up after %v", took)
	}

	digest := r.put(table.NamesFile, named(to("old", "/shop/db", 80), to("new", "db", 20)))
	r.until("the shares", func() bool { return r.status().Names.Table == digest })
	answers := map[string]int{}
	for range 500 {
		answers[r.address(db)]++
	}
	if n := answers["127.0.2.1"]; n < 40 || n > 160 || len(answers) != 2 {
		t.Errorf("the answers are %v", answers)
	}
}

func TestNameWaitsForANodePort(t *testing.T) {
	r := newNamesRig(t, func(*table.DNS) {})
	moved := running("db", true, "127.0.2.1")
	nodePort := fmt.Sprint("127.0.2.1:", r.freePort())
	moved.Endpoints[0].Published = nodePort
	r.platforms["new"].set(moved)
	r.put(table.NamesFile, named(to("new", "db", 100)))
	r.until("the obstacle", func() bool { return strings.Contains(r.status().Names.Waiting, "refused") })
	r.resolves(db, "127.0.1.1")

	listener, err := net.Listen("tcp", nodePort)
	r.must(err)
	defer listener.Close()
	r.resolves(db, "127.0.2.1")
}

// Its callers may be waiting for it in the same run, before the final table is written.
func TestNameOfAnAppThatStopsFirst(t *testing.T) {
	r := newNamesRig(t, func(*table.DNS) {})
	r.put(table.NamesFile, named(to("old", "/shop/db", 100)))
	r.put(table.ComingFile, named(to("new", "db", 100)))
	r.platforms["old"].set(feed.App{Name: "/other"})
	r.resolves(db, "NOERROR")
	r.platforms["new"].set(running("db", false, "127.0.2.1"))
	r.resolves(db, "127.0.2.1")
}

func TestNamesAndClientsOutliveOutages(t *testing.T) {
	r := newNamesRig(t, func(*table.DNS) {})
	port := r.freePort()
	r.platforms["new"].set(appOf("web", r.task("one")))
	r.route(table.Route{Hosts: []string{"web"}, Listen: port, Backends: []table.Backend{to("new", "web", 100)}})
	r.want(fmt.Sprint("GET http://127.0.0.1:", port), "200 one")
	for i := range 200 {
		r.address(fmt.Sprint("typo", i, ".mesos"))
	}
	recorded := func() bool {
		uses := r.status().Names.Uses
		return uses[db].Target == "/shop/db on old" && !uses[fmt.Sprint(":", port)].Clients["127.0.0.1"].IsZero() &&
			uses["typo199.mesos"].Clients != nil && len(uses) < 100
	}
	r.until("the clients", recorded)
	r.platforms["old"].set()
	r.stop()
	r.follow()
	r.until("the stored clients", recorded)
	r.until("the outage", func() bool { return r.status().Platforms[0].Error != "" })
	r.resolves(db, "127.0.1.1")
}

func TestServicePortWithoutAListener(t *testing.T) {
	r := newNamesRig(t, func(*table.DNS) {})
	one, deaf, port := r.task("one"), r.task("deaf"), r.freePort()
	deaf.Close()
	r.platforms["old"].set(appOf("a", one))
	r.platforms["new"].set(appOf("a", deaf))
	on := func(platform string) table.Route {
		return table.Route{Listen: port, TCP: true, Implied: true, Backends: []table.Backend{to(platform, "a", 100)}}
	}
	r.route(on("new"))
	r.route(on("old"))
	r.put(table.TableFile, table.Table{on("new")})
	r.until("the obstacle", func() bool { return strings.Contains(fmt.Sprint(r.status().Waiting), "refused") })
	r.platforms["old"].set(appOf("a", deaf))
	r.route(on("new"))
}
