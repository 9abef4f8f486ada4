package app

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// A proxy with a name server keeps the addresses that apps have on Mesos. This file has what it needs to know of apps,
// and what reports and plans learn from it.

// Callee is an app as its callers find it.
type Callee struct {
	App plan.Addr
	At  diag.Range
	// ID is what its name in DNS is made from, "" for none.
	ID string
	// Ports and Labels include those in the block of a platform.
	Ports  []Port
	Labels map[string]string
	// Backends has one for each platform, without a port.
	Backends  []table.Backend
	Resources []*plan.Resource
}

// Callees returns all apps among the resources.
func Callees(rs []*plan.Resource) (out []Callee) {
	index := map[plan.Addr]int{}
	for _, r := range rs {
		s, isApp := r.Spec.(Resource)
		if !isApp || s.Written == nil {
			continue
		}
		d := s.Written
		if _, seen := index[d.In.Addr]; !seen { // the second side of a move comes later
			index[d.In.Addr] = len(out)
			out = append(out, d.Callee())
		}
		c := &out[index[d.In.Addr]]
		c.Backends = append(c.Backends, table.Backend{Platform: d.Address, App: s.App.Name(), Share: float64(s.share)})
		c.Resources = append(c.Resources, r)
	}
	return out
}

// Callee reads the block as other platforms would get it, so that the result is the same before and after a move. The
// block has been accepted, so there are no errors.
func (d *Declaration) Callee() Callee {
	s := new(Spec)
	_ = providers.Decode(d.Neutral(), s)
	c := Callee{App: d.In.Addr, At: d.In.Range, ID: s.DNSName.Or(s.Name.Or(DefaultName(&d.In))), Labels: s.Labels.V}
	for _, g := range s.programs() {
		c.Ports = append(c.Ports, g.Ports...)
	}
	return c
}

// Neutral returns the body of an accepted block, with what the blocks of all platforms say of the common arguments.
func (d *Declaration) Neutral() providers.Body {
	t, _ := d.Translate(d.from())
	whole := t.In.Body
	own, _ := d.Kind.Settings(&t.In)
	for _, s := range own {
		whole = joined(whole, placed(missing(whole, s.Common), cmp.Or(s.At, d.In.Range)))
	}
	return whole
}

// Restrictions names what limits access to a port in its routes or labels.
func (c Callee) Restrictions(index int) (out []string) {
	for _, r := range append([]Route{{}}, c.Ports[index].Routes...) {
		out = append(out, r.Restrictions(c.Labels, index)...)
	}
	return providers.SortedSet(out)
}

// KeepsHostNetwork reports whether the app has the network of its hosts, before and after a move.
func (c Callee) KeepsHostNetwork() bool {
	hasOwn := func(r *plan.Resource) bool { return !r.Spec.(Resource).keepsHostNetwork() }
	return !slices.ContainsFunc(c.Resources, hasOwn)
}

func (r Resource) keepsHostNetwork() bool {
	d := r.Written
	if !d.OnMesos() {
		return r.Start().HostNetwork
	}
	settings, _ := d.Kind.Settings(&d.In) // the block has been accepted
	defaultsMove := Sets(d.In.Body, d.Kind.Block)
	return defaultsMove && slices.ContainsFunc(settings, func(s Setting) bool { return s.Feature == HostNetwork })
}

// Guarded reports whether a port has restrictions.
func (c Callee) Guarded() bool {
	for i := range c.Ports {
		if len(c.Restrictions(i)) > 0 {
			return true
		}
	}
	return false
}

// Routed returns a route to a port that no block declares.
func (c Callee) Routed(index int, r *Route) Routed {
	out := Routed{Route: r.inTable(), Declared: r, App: c.App, Resources: c.Resources}
	out.Implied = true
	names := providers.Map(c.Ports, func(p Port) string { return p.Name })
	for _, b := range c.Backends {
		b.Port, b.Index = c.Ports[index].Name, index
		out.Backends = append(out.Backends, b.Among(names))
	}
	return out
}

// SplitVIP takes an item of Port.VIPs apart. The port is 0 if it is invalid.
func SplitVIP(vip string) (name string, port int) {
	name, digits, _ := strings.Cut(vip, ":")
	n, err := strconv.ParseUint(digits, 10, 16)
	if err != nil || !hostName.MatchString(name) || len(name) > 150 || table.Network(name).IsValid() {
		return "", 0
	}
	return strings.ToLower(name), int(n)
}

func (p Port) checkVIPs() (ds diag.List) {
	for _, vip := range p.VIPs.V {
		if _, port := SplitVIP(vip); port == 0 {
			ds = append(ds, diag.Errorf(p.VIPs.At, "Invalid VIP",
				"%q isn't a name with a port. Write one such as \"shopdb:5432\".", vip)...)
		}
	}
	return ds
}

// AddressBook is a directory of the addresses that proxies keep.
type AddressBook interface {
	// Find takes a name in lower case, and the port that is used with it or 0. Without a name, it finds a service port.
	Find(name string, port int) (_ Listing, known bool)
	// Servers returns the IP addresses that answer the names.
	Servers() []string
}

// Listing says who is at an address, and what a move does to it.
type Listing struct {
	Apps []plan.Addr // none for a fixed record
	Equal
}

// oldName matches a whole host name, and the port after it.
var oldName = lazy.Compile(`([\w-]+(?:\.[\w-]+)+)\.?(?::(\d{1,5})\b)?`)

// Lookup is an address of the directory in a text.
type Lookup struct {
	Listing
	Address string
}

// LookUp finds the addresses of the directory, and returns the text without them.
func (d *Declaration) LookUp(t Text) (found []Lookup, rest string) {
	if d.directory == nil {
		return nil, t.Value
	}
	rest = oldName.ReplaceAllStringFunc(t.Value, func(address string) string {
		m := oldName.FindStringSubmatch(address)
		port, _ := strconv.Atoi(m[2]) // 0 without one
		l, known := d.directory.Find(strings.ToLower(m[1]), port)
		switch {
		case !known:
			return address
		case l.Apps == nil:
			return "host:" + m[2] // it may be a service port
		}
		found = append(found, Lookup{l, strings.ToLower(address)})
		return ""
	})
	return found, rest
}

// Callers returns the declared workloads that have one of these names of their directory in a field.
func Callers(rs []*plan.Resource, names []string) (callers []string) {
	isWanted := func(l Lookup) bool {
		name, _, _ := strings.Cut(l.Address, ":")
		return slices.Contains(names, strings.TrimSuffix(name, "."))
	}
	for _, r := range rs {
		d := WrittenOf(r)
		if d == nil {
			continue
		}
		for _, text := range d.OwnTexts() {
			if found, _ := d.LookUp(text); slices.ContainsFunc(found, isWanted) {
				callers = append(callers, string(d.In.Addr))
			}
		}
	}
	return providers.SortedSet(callers)
}

// keeps reports whether a setting is a VIP or a service port that a proxy serves on all platforms.
func (d *Declaration) keeps(s Setting) bool {
	if s.Feature == ServicePort {
		port, _ := s.Value.(float64)
		return d.keepsPort(int(port))
	}
	shown, _ := s.Value.(string)
	found, _ := d.LookUp(Text{Value: shown})
	return s.Feature == Address && len(found) == 1 && found[0].Fit == Same
}

// withObstacle gives a VIP that the proxy knows the reason why it isn't served.
func (d *Declaration) withObstacle(s Setting) Setting {
	shown, _ := s.Value.(string)
	if found, _ := d.LookUp(Text{Value: shown}); s.Feature == Address && len(found) == 1 {
		s.Says, s.Advice = found[0].Says, found[0].Advice
	}
	s.Advice, s.Keep = d.Fitting(s.Advice), d.Fitting(s.Keep)
	return s
}

// Fitting replaces the advice to add a dns block, if there is one.
func (d *Declaration) Fitting(a Advice) Advice {
	if a == KeepName && d.directory != nil {
		return Advise("The dns block doesn't answer these names. Correct platforms, domain and framework of its " +
			"proxy, and dns_name of the apps.")
	}
	return a
}

// resolvedByNodes returns the images whose registry has a name of the directory.
func (d *Declaration) resolvedByNodes(t Translation) (out []Finding) {
	for _, text := range providers.Filter(d.Texts(t), Text.isImage) {
		if _, rest := d.LookUp(text); rest != text.Value {
			out = append(out, Finding{Name: text.Name, At: text.At, Given: text.Value, Fit: Differs,
				Says: "The node resolves the name of a registry, and only tasks ask the proxy.",
				Advice: Remind("Let the new nodes ask the proxy for names: make %s the first name server in "+
					"their /etc/resolv.conf.", strings.Join(d.directory.Servers(), " and "))})
		}
	}
	return out
}

// otherResolvers returns the name servers of a workload's own that keep it from the names that it uses.
func (d *Declaration) otherResolvers(t Translation) (out []Finding) {
	usesName := func(t Text) bool {
		_, rest := d.LookUp(t)
		return rest != t.Value && !t.isImage()
	}
	for _, f := range t.Findings {
		if f.Feature != NameServer || !slices.ContainsFunc(d.Texts(t), usesName) {
			continue
		}
		if servers := d.directory.Servers(); !slices.Contains(servers, fmt.Sprint(f.Value)) {
			row := Work("It asks another name server than the proxy, which keeps the names that it uses.",
				Advise("Remove the other name server, or replace it with %s.", strings.Join(servers, " or ")))
			s := Setting{Name: f.Name, At: f.At, Given: f.Given, Guess: true}.Judged(row)
			out = append(out, Finding{Setting: s, mention: true})
		}
	}
	return out
}

func (d *Declaration) keepsPort(port int) bool {
	if d.directory == nil {
		return false
	}
	l, _ := d.directory.Find("", port)
	return slices.Contains(l.Apps, d.In.Addr)
}

// CheckNames gives each workload among the resources the directory of its platform, which may be nil. It
// warns of the addresses that don't work where they run.
func CheckNames(rs []*plan.Resource, of func(platform string, onMesos bool) AddressBook) (ds diag.List) {
	var all []*Declaration
	moved := map[plan.Addr]bool{}
	for _, r := range rs {
		if d := WrittenOf(r); d != nil {
			all = append(all, d)
			moved[d.In.Addr] = moved[d.In.Addr] || !d.OnMesos()
		}
	}
	kept := sync.OnceValue(func() map[string]bool { return keptPorts(rs) })
	for _, d := range all {
		d.keptPorts = kept
		d.directory = of(d.Address, d.OnMesos())
		findings := d.doubts
		if d.directory != nil {
			findings = d.brokenNames(moved)
		}
		for _, f := range findings {
			if f.Fit == Impossible {
				ds = append(ds, diag.Warnf(f.At, "Name doesn't move", "%s: %s", f.Name, f.Text())...)
			}
		}
	}
	return Unique(ds)
}

// OnMesos reports whether the platform is one that workloads leave: it has no table for those that arrive.
func (d *Declaration) OnMesos() bool { return d.Kind.Takes == nil }

// brokenNames returns the names that the directory lacks, and those that don't reach an app that has moved.
func (d *Declaration) brokenNames(moved map[plan.Addr]bool) []Finding {
	t, _ := d.Translate(d.from()) // the block has been accepted
	out := providers.Filter(t.Findings, func(f Finding) bool { return f.mention })
	for _, text := range d.Texts(t) {
		found, _ := d.LookUp(text)
		for _, l := range found {
			if slices.ContainsFunc(l.Apps, func(app plan.Addr) bool { return moved[app] }) {
				out = append(out, Finding{Setting: l.Finding(text)})
			}
		}
	}
	return out
}

// hostLabel matches the labels that give a route its host names, for marathon-lb and Traefik.
var hostLabel = lazy.Compile(`(^|\.)labels\.(HAPROXY_\d+_VHOST|traefik\..*\.rule)$`)

// Finding says what a move does to the use of the address in a text.
func (l Lookup) Finding(t Text) Setting {
	if hostLabel.MatchString(t.Name) {
		return Setting{Name: t.Name, At: t.At, Given: l.Address, Fit: l.Fit,
			Says:   "The host name of its route leads to the hosts of tasks, where no proxy may run after the move.",
			Advice: Advise("Add record %q {} to the dns block, so that it leads to the proxy.", l.Address)}
	}
	name := fmt.Sprintf("%s, for %s of %s", t.Name, l.Address, l.Apps[0])
	return Setting{Name: name, At: t.At, Given: l.Address}.Judged(l.Equal)
}
