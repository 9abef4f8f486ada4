package nameserver

import (
	"encoding/hex"
	"math/rand/v2"
	"net/netip"
	"strings"

	"github.com/miekg/dns"

	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// Zone has all names.
type Zone struct {
	Entries map[string]Entry
	// Partial says that a platform has never answered, so that no name is known to be missing.
	Partial bool
}

// Entry is a name. Each answer has the tasks of one of its sides.
type Entry struct {
	Target string // for people
	Sides  []Side
}

// Side has the tasks of one app.
type Side struct {
	Share    float64 // of the answers; more than 0
	Hosts    []netip.Addr
	Services []Service
}

// Service is a TCP port of a task.
type Service struct {
	Port    string // its name, as a label
	Address netip.AddrPort
}

func (e Entry) choose() (chosen Side) {
	total := 0.0
	for _, s := range e.Sides {
		total += s.Share
		if rand.Float64()*total < s.Share {
			chosen = s
		}
	}
	return chosen
}

// fill adds the records of a side in random order, because most clients use the first.
func (s *Server) fill(reply *dns.Msg, asked table.Question, side Side) {
	q := reply.Question[0]
	if asked.Protocol == "" {
		reply.Answer = s.addresses(q, side.Hosts...)
	} else if q.Qtype == dns.TypeSRV || q.Qtype == dns.TypeANY {
		for _, service := range side.Services {
			if asked.Port == "" || asked.Port == service.Port {
				s.addService(reply, service.Address)
			}
		}
	}
	all := dns.Dedup(reply.Answer, nil)
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	reply.Answer, reply.Extra = all, dns.Dedup(reply.Extra, nil)
}

func (s *Server) addService(reply *dns.Msg, at netip.AddrPort) {
	target := dns.Question{Name: s.taskName(at.Addr()) + ".", Qtype: dns.TypeANY}
	header := s.header(reply.Question[0].Name, dns.TypeSRV)
	reply.Answer = append(reply.Answer, &dns.SRV{Hdr: header, Weight: 1, Port: at.Port(), Target: target.Name})
	reply.Extra = append(reply.Extra, s.addresses(target, at.Addr())...)
}

func (s *Server) addresses(q dns.Question, all ...netip.Addr) (out []dns.RR) {
	for _, a := range all {
		var record dns.RR = &dns.A{Hdr: s.header(q.Name, dns.TypeA), A: a.AsSlice()}
		if a.Is6() {
			record = &dns.AAAA{Hdr: s.header(q.Name, dns.TypeAAAA), AAAA: a.AsSlice()}
		}
		if q.Qtype == record.Header().Rrtype || q.Qtype == dns.TypeANY {
			out = append(out, record)
		}
	}
	return out
}

func (s *Server) header(name string, kind uint16) dns.RR_Header {
	return dns.RR_Header{Name: name, Rrtype: kind, Class: dns.ClassINET, Ttl: uint32(s.settings.TTL)}
}

// serverLabel begins the name of a zone's servers, as in Mesos-DNS.
const serverLabel = "ns1."

func startOf(zone string) dns.RR {
	header := dns.RR_Header{Name: zone + ".", Rrtype: dns.TypeSOA, Class: dns.ClassINET, Ttl: 1}
	return &dns.SOA{Hdr: header, Ns: serverLabel + zone + ".", Mbox: "root." + zone + ".", Serial: 1, Minttl: 1}
}

// ofZone answers for the name of a zone, and for that of its servers unless a record has it.
func (s *Server) ofZone(q dns.Question, name string) (records []dns.RR, is bool) {
	zone := s.settings.ZoneOf(name)
	_, declared := s.zone.Load().Entries[name]
	switch {
	case name == zone && q.Qtype == dns.TypeSOA:
		return []dns.RR{startOf(zone)}, true
	case name == zone && q.Qtype == dns.TypeNS:
		return []dns.RR{&dns.NS{Hdr: s.header(q.Name, dns.TypeNS), Ns: serverLabel + zone + "."}}, true
	case name == serverLabel+zone && !declared:
		for _, server := range s.settings.Servers {
			at, _ := netip.ParseAddrPort(server) // the block has checked it
			records = append(records, s.addresses(q, at.Addr())...)
		}
		return records, true
	}
	return nil, name == zone && !declared
}

// taskName is the target of an SRV record. It contains the address, so every host of the proxy can resolve it, also
// after its task has left the record.
func (s *Server) taskName(a netip.Addr) string {
	return "ip-" + hex.EncodeToString(a.AsSlice()) + ".task." + s.settings.Domain
}

// taskAddress is the inverse of taskName.
func (s *Server) taskAddress(name string) (netip.Addr, bool) {
	digits, _, _ := strings.Cut(strings.TrimPrefix(name, "ip-"), ".")
	bytes, _ := hex.DecodeString(digits) // the comparison rejects other text
	a, valid := netip.AddrFromSlice(bytes)
	return a, valid && s.taskName(a) == name
}
