package proxy

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// inputs are all that decides what the proxy on one host serves.
type inputs struct {
	settings table.Settings // zero if the host has no proxy
	table    table.Table
	apps     map[string]app.Deployed // by ID
	numbers  map[string]map[int]int  // see app.ContainerPorts
	seniors  []string                // see table.ByAge
	follower string                  // digest of the program; may be "" for the embedded one
}

func (in inputs) exists() bool { return in.settings.Port != 0 }

func (in inputs) app(b table.Backend) feed.App { return in.apps[app.ClaimID(b)].App }

func (in inputs) byAge() []table.Backend {
	var all []table.Backend
	for _, id := range slices.Sorted(maps.Keys(in.apps)) {
		all = append(all, table.Backend{Platform: in.apps[id].Platform, App: in.apps[id].Name})
	}
	return table.ByAge(all, in.seniors)
}

// served is what a follower makes of its inputs.
type served struct {
	inputs
	owners   table.Owners
	choices  []table.Choice
	problems []table.Problem
	// byHost has the choices of each host name, and declared the addresses of the table.
	byHost   map[string][]table.Choice
	declared map[string]bool
	// uncertified are the ports that stay closed for lack of a certificate.
	uncertified []int
}

func (in inputs) compile() served {
	if slices.Contains(unguarded, in.follower) {
		return in.compileUnguarded()
	}
	var uncertified []int
	c := table.Compiler{Settings: in.settings, App: in.app, Usable: func(r table.Route) error {
		if r.TLS && in.settings.HTTPSPort == 0 {
			uncertified = append(uncertified, r.Listen)
			return errNoCertificate
		}
		return nil
	}}
	for _, r := range in.table {
		c.Declare(r)
	}
	for _, b := range in.byAge() {
		c.Labelled(b.Platform, in.app(b))
	}
	s := in.serving(c.Routes())
	s.problems = c.Problems
	s.uncertified = uncertified
	return s
}

// unguarded are the digests of the earlier followers that serve route blocks without their labels, skip
// unknown labels, and ask for logins on service ports.
var unguarded = []string{
	"c891f1fb459957eb68cf8d0432f76f18be259b71275ee49a13f642b6a12b1d4a", // amd64
	"eae75c027a51c7c9203126d18ac42a2034cc94ab1edb67815b2bc9a0a47cc59c", // arm64
}

// compileUnguarded is compile for those followers.
func (in inputs) compileUnguarded() served {
	routes := slices.Clone(in.table)
	for _, b := range in.byAge() {
		a := in.app(b)
		for i, p := range a.Ports {
			l := in.settings.ReadLabels(a.Labels, i, p.Service)
			l.Groups = strings.Fields(strings.Join(l.Groups, " "))
			l.OpenPort = false
			b.Index = i
			l.Backends = []table.Backend{b}
			label := func(name string) string { return a.Labels[fmt.Sprintf("%s%d_%s", table.LabelPrefix, i, name)] }
			l.Balance = label("BALANCE")
			refused := strings.Contains(label("VHOST"), ":") ||
				strings.Contains(label("BACKEND_NETWORK_ALLOWED_ACL"), "/255.")
			if in.settings.Selects(l) && l.Check() == nil && !refused {
				routes = append(routes, l.Route)
			}
		}
	}
	return in.serving(routes)
}

func (in inputs) serving(routes []table.Route) served {
	s := served{inputs: in, owners: table.Owners{}, byHost: map[string][]table.Choice{}, declared: map[string]bool{}}
	for _, r := range in.table {
		for _, address := range r.Addresses() {
			s.declared[address] = true
		}
	}
	for i := range routes {
		routes[i] = s.owners.Take(routes[i])
	}
	maps.DeleteFunc(s.owners, s.throughWildcard)
	s.choices = table.Choices(routes)
	for _, c := range s.choices {
		for _, host := range slices.Concat(c.Hosts, c.Redirects) {
			s.byHost[host] = append(s.byHost[host], c)
		}
	}
	return s
}

// addresses are those at which an answer can begin to differ, in the form of table.Route.Addresses.
func (s served) addresses() (out []string) {
	for address, r := range s.owners {
		out = append(out, address)
		for _, g := range r.Guards {
			out = append(out, table.Route{Hosts: g.Hosts, Paths: g.Paths}.Addresses()...)
		}
	}
	return out
}

func isPort(address string) bool { return address[0] == ':' }

func splitAddress(address string) (host, path string) {
	host, path, _ = strings.Cut(address, "/")
	return host, "/" + path
}

func (s served) spell(address string) string { return app.Spell(address, s.settings) }

// access is what a client meets at an address. Route has the protections that apply there, apart from logins.
type access struct {
	table.Route
	logins []string // USER:HASH
	// own says that a route has this very address, and not only a shorter path.
	own bool
}

func (a access) answers() bool { return len(a.Backends) > 0 }

func (s served) at(address string) (a access) {
	a.Route, a.own = s.owners[address]
	if isPort(address) {
		a.HTTPSOnly = false
		if !a.OpenPort {
			a.ask(a.Login)
		}
		return a
	}
	host, path := splitAddress(address)
	if !s.hasHost(host) {
		host = table.Wildcard(host)
	}
	choice, found := providers.First(s.byHost[host], func(c table.Choice) bool { return c.Matches(host, path) })
	if !found || choice.Closed {
		return access{}
	}
	a.Route = *choice.Route
	a.TLS = false
	a.Bind = ""
	a.ask(a.Login)
	for _, g := range a.Guards {
		if !g.Covers(host, path) {
			continue
		}
		if g.Closed {
			return access{}
		}
		a.HTTPSOnly = a.HTTPSOnly || g.HTTPSOnly
		a.ask(g.Login)
	}
	return a
}

func (a *access) ask(login []string) {
	if login != nil {
		a.logins = providers.SortedSet(append(a.logins, strings.Join(login[1:], ":")))
	}
}

// beyond names the protections that a has and b lacks.
func (a access) beyond(b access) (out []string) {
	wider := len(b.Allow) == 0 || slices.ContainsFunc(b.Allow, func(n string) bool { return !table.Admits(a.Allow, n) })
	for _, p := range []struct {
		lacks bool
		name  string
	}{
		{len(a.logins) > len(b.logins), "the login"},
		{len(a.Allow) > 0 && wider, "the limit to the networks " + strings.Join(a.Allow, " ")},
		{a.HTTPSOnly && !b.HTTPSOnly, "the redirect to HTTPS"},
		{a.HSTS && !b.HSTS, "HSTS"},
		{a.TLS && !b.TLS, "TLS"},
		{isOneAddress(a.Bind) && a.Bind != b.Bind, "the limit to the address " + a.Bind},
	} {
		if p.lacks {
			out = append(out, p.name)
		}
	}
	return out
}

// keepsOut is like beyond, for the protections that keep clients out.
func (a access) keepsOut(b access) []string {
	return access{Allow: a.Allow, logins: a.logins}.beyond(b)
}

func isOneAddress(bind string) bool {
	a, err := netip.ParseAddr(bind)
	return err == nil && !a.IsUnspecified()
}

func (a access) String() string {
	text := "to " + a.Backends[0].String()
	if protections := a.beyond(access{}); protections != nil {
		text += ", with " + strings.Join(protections, ", ")
	}
	return text
}

// why returns a finding about a port that explains why it isn't served, "" for none.
func (s served) why(b table.Backend) string {
	for _, p := range slices.Backward(s.problems) {
		if p.String() == b.String() && p.Index == b.Index {
			return fmt.Sprint(b, " ", p.Text)
		}
	}
	if err := s.settings.Exclusion(s.labels(b)); err != nil {
		return fmt.Sprintf("%s isn't served: %v", b, err)
	}
	return ""
}

// labels returns those of a port: as its platform shows them, or else as they are declared.
func (in inputs) labels(b table.Backend) table.Labels {
	if a := in.app(b); b.Index < len(a.Ports) && a.Labels != nil {
		return in.settings.ReadPort(a, b.Index)
	}
	return in.settings.ReadLabels(b.Labels, b.Index, 0)
}

// excluded says why labels keep an address closed that any port of an app asks for. Labels go by the index of a port,
// so a route block comes under other labels when the order of the ports changes.
func (in inputs) excluded(address string, b table.Backend) error {
	for b.Index = range in.app(b).Ports {
		l := in.labels(b)
		if err := cmp.Or(in.settings.Exclusion(l), l.Refusal()); err != nil && slices.Contains(l.Addresses(), address) {
			return err
		}
	}
	return nil
}
