package diagnosis

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/reach"
	"github.com/clusterform/clusterform/steps"
)

// A firewall or a wrong name leaves every daemon and task healthy on its own host. So a run connects from other hosts,
// as clients do. Many of these connections never work, by design: only a comparison with before tells anything.

// connection is one that a run tries.
type connection struct {
	reach.Server
	of   plan.Addr
	from string
	// listens: a program must accept it. Otherwise a refusal also shows that the way is open.
	listens bool
	// anyHost: it is compared with the connections of the same name to other hosts.
	anyHost bool
	// behind are the hosts of the tasks that answer for a route.
	behind  []string
	timeout time.Duration // of a request; 0 for connectTimeout
}

const connectTimeout = 2 * time.Second

func (c connection) name() string {
	if c.anyHost {
		return "to " + c.What
	}
	return fmt.Sprintf("to %s on %s", c.What, c.Host)
}

func (c connection) peers() []string { return append([]string{c.Host}, c.behind...) }

// services are those of its apps; see plan.Finding.Lacks.
func (c connection) services() []string {
	return providers.Map(c.Apps, func(a plan.Addr) string { return string(a) })
}

func (c connection) query() plan.Query {
	if c.Site == "" {
		return steps.TCP{Address: c.Address, Timeout: connectTimeout}
	}
	return c.Request(cmp.Or(c.timeout, connectTimeout))
}

// turnsAway reports whether a route limits its clients on purpose. Any route may limit their rate.
func (c connection) turnsAway(status int) bool {
	denied := status == http.StatusUnauthorized || status == http.StatusForbidden
	return denied && c.Restricted || status == http.StatusTooManyRequests
}

// routeFindings has one finding for an error, and a second if no task answered. Many apps have no page for the request,
// and their routes can still get worse.
func (c connection) routeFindings(a steps.HTTPFact) (out []plan.Finding) {
	status := a.Status
	if a.Late {
		silence := plan.Finding{Problem: fmt.Sprint("no answer within ", connectTimeout), Symptom: plan.TasksMissing}
		if len(c.Apps) > 0 {
			silence.Problem, silence.Symptom = "its tasks accept connections, but give "+silence.Problem, plan.Fault
		}
		return []plan.Finding{silence, silence}
	}
	if status >= http.StatusBadRequest && !c.turnsAway(status) {
		f := plan.Finding{Problem: fmt.Sprint("it answers with status ", status), Symptom: plan.RouteDown}
		if len(c.Apps) > 0 && !unanswered(status) {
			f.Symptom, f.Lacks = plan.WrongAnswers, c.services()
		}
		out = append(out, f)
	}
	if unanswered(status) {
		out = append(out, plan.Finding{Problem: "no task answers", Symptom: plan.RouteDown})
	}
	return out
}

// unanswered reports whether a status comes from a proxy that no task answers.
func unanswered(status int) bool {
	return status >= http.StatusBadGateway && status <= http.StatusGatewayTimeout
}

// findings judges the answer to its query.
func (c connection) findings(answer any) []plan.Finding {
	switch a := answer.(type) {
	case steps.HTTPFact:
		return c.routeFindings(a)
	case steps.TCPFact:
		if !strings.Contains(a.Error+c.What, c.Address) {
			a.Error = c.Address + ": " + a.Error
		}
		if !a.Open && (c.listens || !a.Refused) {
			return []plan.Finding{{Problem: a.Error, Symptom: plan.Unreachable}}
		}
	}
	return nil
}

// clients are the connections of one examination.
type clients struct {
	list []connection
	// vantages are the hosts that stand for clients, the best first: proxies, the hosts of platforms, and the others.
	vantages []string
	// hosts has the declared hosts by all their names, and taskHosts those with ready tasks by app.
	hosts     map[string]string
	taskHosts map[plan.Addr][]string
	// agents are the hosts that a cluster offers for tasks.
	agents map[string]bool
}

func (e *examiner) clients(rs []*plan.Resource, d *diagnosis) *clients {
	facts := d.facts
	c := &clients{hosts: d.hosts, taskHosts: map[plan.Addr][]string{}, agents: map[string]bool{}}
	var proxies, platforms []string
	for _, r := range rs {
		if _, routes := r.Spec.(app.Router); routes {
			proxies = append(proxies, r.Lane)
		} else if len(r.Via) > 0 {
			platforms = append(platforms, r.Lane)
		}
	}
	members := e.config.Members
	c.vantages = slices.DeleteFunc(slices.Concat(proxies, platforms, members), func(lane string) bool {
		return facts[lane] == nil
	})
	for _, host := range members {
		for _, port := range e.foreign[host] {
			address := net.JoinHostPort(e.config.Hosts[host].Address, fmt.Sprint(port))
			c.add(connection{Address: address, Host: host, What: "the task at " + address})
		}
	}
	for _, r := range rs { // apps come last, when the names of all agents are known
		switch s := r.Spec.(type) {
		case reach.Advertiser:
			for _, server := range s.Advertised(plan.Input{Facts: facts[r.Lane], Lanes: facts}) {
				own := server.Host == ""
				if own {
					server.Host = r.Lane
					server.Address = net.JoinHostPort(e.config.Hosts[r.Lane].Address, server.Address[1:])
				} else {
					c.agents[server.Host] = true
				}
				c.hosts[hostPart(server.Address)] = server.Host
				c.add(connection{Server: server, of: r.Addr, listens: own})
			}
		case app.Resource:
			c.addTasks(r.Addr, s.App, facts[r.Lane])
		}
	}
	for i, x := range c.list {
		for _, addr := range x.Apps {
			c.list[i].behind = append(c.list[i].behind, c.taskHosts[addr]...)
		}
	}
	for _, from := range slices.Sorted(maps.Keys(e.calls)) {
		for _, address := range slices.Sorted(maps.Keys(e.calls[from])) {
			server := reach.Server{Address: address, Host: e.calls[from][address], What: address}
			c.list = append(c.list, connection{Server: server, from: from})
		}
	}
	return c
}

func hostPart(address string) string {
	host, _, _ := net.SplitHostPort(address) // without one, it matches no host
	return strings.ToLower(host)
}

// addTasks adds the ports of an app's ready tasks. A new task has nothing to be compared with, and may not listen yet.
// So the way to each port is also compared with those to the app's earlier tasks, on whichever host.
func (c *clients) addTasks(addr plan.Addr, a app.App, f plan.Facts) {
	seen, _ := a.Observe(app.Observer{Ask: f.Ask}) // the app's own report tells of an error
	ports := map[string]int{}                      // by task
	for _, e := range seen.Endpoints {
		host := c.hosts[hostPart(e.Address)]
		if host == "" || !e.Ready {
			continue
		}
		port := cmp.Or(e.Port, fmt.Sprint(ports[e.Task]))
		ports[e.Task]++
		c.taskHosts[addr] = append(c.taskHosts[addr], host)
		server := reach.Server{Address: e.Address, Host: host, What: fmt.Sprintf("port %s of %s", port, addr)}
		c.add(connection{Server: server, of: addr, anyHost: true})
		server.What = fmt.Sprintf("port %s of the task %s", port, e.Task)
		c.add(connection{Server: server, of: addr, listens: true})
	}
}

// add adds a connection from the best vantage other than its server's host.
func (c *clients) add(x connection) {
	if i := slices.IndexFunc(c.vantages, func(host string) bool { return host != x.Host }); i >= 0 {
		x.from = c.vantages[i]
		c.list = append(c.list, x)
	}
}

// erred is an error with which an app has answered. The proxy counts our requests with those of users, so it stands for
// a while before we ask again.
type erred struct {
	answer steps.HTTPFact
	at     time.Time
	// served says that the app has answered otherwise before. Only then is an error worth repeating the request.
	served bool
}

const errorStands = 7 * time.Second

// try reports on the connections from and to some hosts.
func (c *clients) try(read plan.Reader, hosts []string, errors map[string]erred) (out []plan.Report) {
	concerned := map[string]bool{}
	for _, host := range hosts {
		concerned[host] = true
	}
	list := slices.DeleteFunc(c.list, func(x connection) bool {
		return !concerned[x.from] && !slices.ContainsFunc(x.peers(), func(host string) bool { return concerned[host] })
	})
	asked := map[string][]plan.Query{}
	for _, x := range list {
		if time.Since(errors[x.query().Key()].at) > errorStands {
			asked[x.from] = append(asked[x.from], x.query())
		}
	}
	facts := read(asked)
	repeat(providers.Filter(list, func(x connection) bool { return errors[x.query().Key()].served }), facts, read)
	for _, x := range list {
		key := x.query().Key()
		answer, isNew := facts[x.from][key]
		if time.Since(errors[key].at) <= errorStands && !isNew {
			answer = errors[key].answer
		}
		a, isHTTP := answer.(steps.HTTPFact)
		switch {
		case !isNew || len(x.Apps) == 0:
		case a.Status >= http.StatusInternalServerError && !unanswered(a.Status):
			errors[key] = erred{a, time.Now(), errors[key].served}
		case a.Status > 0 && a.Status < http.StatusInternalServerError:
			errors[key] = erred{served: true}
		}
		refused := isHTTP && a.Status == 0 && !a.Late // the port has a report of its own
		out = append(out, plan.Report{Of: x.of, Kind: "connection", Name: x.name(), Host: x.from, Peers: x.peers(),
			Findings: x.findings(answer), Unknown: answer == nil || refused})
	}
	return out
}
