package proxy

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// This file reads the block dns. directory.go finds the addresses of all apps, names.go is the resource that puts them
// in force, and names_effects.go says what a plan does to them.

type dnsBlock struct {
	Range     diag.Range                           `cf:",range"`
	Networks  providers.Attr[providers.StringList] `cf:"networks,required" doc:"IP addresses and networks of the hosts, containers and pods that may send DNS queries and use VIPs"`
	Resolvers providers.Attr[providers.StringList] `cf:"resolvers,required" doc:"name servers for all other domains, as IP or IP:PORT; with [], such queries are rejected"`
	Fallback  providers.Attr[providers.StringList] `cf:"fallback" doc:"name servers for unknown names in the proxy's zones, such as a Mesos-DNS for other frameworks"`
	Domain    providers.Attr[string]               `cf:"domain" doc:"DNS domain, as in Mesos-DNS; default: mesos"`
	Framework providers.Attr[string]               `cf:"framework" doc:"the part of names between the app and the domain; default: marathon"`
	TTL       providers.Attr[providers.Duration]   `cf:"ttl" doc:"how long clients may cache an answer; a move waits this long; default: 5s"`
	Addresses providers.Attr[providers.StringList] `cf:"addresses" doc:"IP addresses at which tasks reach the proxy's hosts; default: those of the host blocks"`
	Records   []recordBlock                        `cf:"record,block" doc:"a static DNS record; overrides an app's record of the same name"`
}

type recordBlock struct {
	Name      string                               `cf:",label"`
	Range     diag.Range                           `cf:",range"`
	Addresses providers.Attr[providers.StringList] `cf:"addresses" doc:"IP addresses; default: those of the proxy"`
}

const (
	dnsPort     = 53
	usualDomain = "mesos"
	usualTTL    = 5 * time.Second
)

// nameServer is an expanded dns block.
type nameServer struct {
	table.DNS
	at        diag.Range
	addresses []string
	records   map[string]table.Name
	hostNames map[string]string // of all hosts, by address
	// coming and tables are the resources that settle completes. forwards has those of each platform.
	coming, tables []*plan.Resource
	forwards       map[string][]*plan.Resource
}

var domainName = lazy.Compile(`^[a-z0-9][a-z0-9-]{0,62}(\.[a-z0-9][a-z0-9-]{0,62})*$`)

// answer reads the block dns.
func (p *proxy) answer(in *providers.Instance, b *dnsBlock) diag.List {
	if b == nil {
		return nil
	}
	ttl := b.TTL.Or(providers.Duration{Duration: usualTTL}).Duration
	s := &nameServer{at: b.Range, hostNames: map[string]string{}, Networks: b.Networks.V,
		Domain: b.Domain.Or(usualDomain), Framework: b.Framework.Or(feed.UsualFramework),
		TTL: table.Seconds(ttl.Seconds())}
	p.dns, p.settings.DNS = s, &s.DNS
	for _, h := range in.World.Hosts {
		s.hostNames[h.Internal()] = max(h.Name, s.hostNames[h.Internal()])
	}
	ds := slices.Concat(checkClients(b.Networks), s.locate(in, b), s.readServers(b.Resolvers, &s.Resolvers),
		s.readServers(b.Fallback, &s.Fallback), s.readRecords(b.Records))
	if ttl < time.Second || ttl > time.Hour {
		ds = append(ds, diag.Errorf(b.TTL.At, "Invalid time", "The time must be from 1s to 1h.")...)
	}
	for _, a := range []providers.Attr[string]{b.Domain, b.Framework} {
		if a.Set && (!domainName.MatchString(a.V) || len(a.V) > 63) {
			ds = append(ds, diag.Errorf(a.At, "Invalid domain", "%q can't be a part of a name. Use up to 63 lower "+
				"case letters, digits and dashes, with dots between labels.", a.V)...)
		}
	}
	return ds
}

// leastBits is the prefix of the largest network of clients, which is that of IPv6's private addresses.
const leastBits = 7

func checkClients(a providers.Attr[providers.StringList]) (ds diag.List) {
	if len(a.V) == 0 {
		return diag.Errorf(a.At, "No networks", "Nobody could ask the name server. Name the networks of your hosts.")
	}
	for _, text := range a.V {
		if network := table.Network(text); !network.IsValid() {
			ds = append(ds, diag.Errorf(a.At, "Invalid network",
				"%q isn't an IP address or a network such as 10.0.0.0/8.", text)...)
		} else if network.Bits() < leastBits {
			ds = append(ds, diag.Errorf(a.At, "Open resolver", "With %s, strangers could use the name server, and "+
				"flood others with its answers. Name the networks of your hosts and containers.", text)...)
		}
	}
	return ds
}

func checkAddresses(a providers.Attr[providers.StringList]) (ds diag.List) {
	if a.Set && len(a.V) == 0 {
		return diag.Errorf(a.At, "No addresses", "Name at least one IP address, or remove addresses.")
	}
	for _, text := range a.V {
		if !isOneAddress(text) || !table.Network(text).IsValid() {
			ds = append(ds, diag.Errorf(a.At, "Not an IP address", "%q isn't the IP address of a host. "+
				"Write one such as 10.0.0.12.", text)...)
		}
	}
	return ds
}

// locate finds the addresses of the servers.
func (s *nameServer) locate(in *providers.Instance, b *dnsBlock) diag.List {
	all := slices.Clone(b.Addresses.V)
	if !b.Addresses.Set {
		for _, h := range in.On {
			ip, _, err := in.World.IPv4(h.Internal())
			if err != nil {
				return diag.Errorf(b.Range, "Name server without an address",
					"Tasks need the IP address of %s, but %v. Set addresses.", h.Name, err)
			}
			all = append(all, ip)
		}
	}
	s.addresses = providers.SortedSet(all)
	for _, ip := range s.addresses {
		s.Servers = append(s.Servers, netip.AddrPortFrom(table.Network(ip).Addr(), dnsPort).String())
	}
	return checkAddresses(b.Addresses)
}

func (s *nameServer) readServers(a providers.Attr[providers.StringList], into *[]string) (ds diag.List) {
	for _, text := range a.V {
		server, _ := netip.ParseAddrPort(text) // it has no port if it is invalid
		if ip, err := netip.ParseAddr(text); err == nil {
			server = netip.AddrPortFrom(ip, dnsPort)
		}
		if server.Port() == 0 {
			ds = append(ds, diag.Errorf(a.At, "Invalid name server",
				"%q isn't an IP address. Write one such as 10.0.0.2 or 10.0.0.2:8053.", text)...)
		} else if slices.Contains(s.Servers, server.String()) {
			ds = append(ds, diag.Errorf(a.At, "Name server asks itself",
				"%s is this proxy, so questions would never end. Name another server.", text)...)
		}
		*into = append(*into, server.String())
	}
	return ds
}

func (s *nameServer) readRecords(blocks []recordBlock) (ds diag.List) {
	s.records = map[string]table.Name{}
	for _, b := range blocks {
		name := s.Parse(b.Name).Name
		if !domainName.MatchString(b.Name) || !s.Covers(b.Name) {
			ds = append(ds, diag.Errorf(b.Range, "Invalid name of a record",
				"Write a whole name in lower case that ends with one of %q.", s.Zones())...)
		} else if _, twice := s.records[name]; twice {
			ds = append(ds, diag.Errorf(b.Range, "Duplicate record", "%s has another record. Join both.", name)...)
		}
		s.records[name] = table.Name{Name: name, Addresses: b.Addresses.Or(s.addresses)}
		ds = append(ds, checkAddresses(b.Addresses)...)
	}
	return ds
}

// nameResources returns the tables of each host, and what makes platforms ask the servers.
func (p *proxy) nameResources(in *providers.Instance, hosts []string) (out []*plan.Resource) {
	s := p.dns
	if s == nil || len(hosts) == 0 {
		return nil
	}
	for _, host := range hosts {
		coming, final := in.Resource("coming_names", host, names{}), in.Resource("names", host, names{})
		coming.Needs = append([]string{plan.Key(in.Addr+".follower", host)}, p.needs...)
		final.Needs = []string{coming.Key(), p.namedApps(), plan.Key(in.Addr+".routes", host)}
		coming.Words.Generated, final.Words.Explain = true, explainName
		s.coming, s.tables = append(s.coming, coming), append(s.tables, final)
	}
	s.forwards = map[string][]*plan.Resource{}
	for _, id := range p.platforms {
		if f, forwards := p.followed[id].(app.Forwarder); forwards {
			s.forwards[id] = f.Forward(in, s.Zones(), s.addresses)
			out = append(out, s.forwards[id]...)
		}
	}
	for _, r := range out {
		putAfter(r, s.coming)
	}
	return slices.Concat(s.coming, s.tables, out)
}

// namedApps names the barrier of the apps that have names.
func (p *proxy) namedApps() string { return fmt.Sprint("named apps of ", p.addr) }

func putAfter(r *plan.Resource, earlier []*plan.Resource) {
	r.Follows = slices.Concat(r.Follows, providers.Map(earlier, (*plan.Resource).Key))
}
