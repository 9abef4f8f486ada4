// Package nameserver answers for the zones of Mesos-DNS and DC/OS, and passes other questions of its clients on.
//
// The follower gives it a Zone after each change. server.go has the protocol, zone.go the records, and log.go who has
// asked for what.
package nameserver

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/miekg/dns"

	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

const (
	// mostForwards limits the open questions to other servers. It also ends a loop between servers.
	mostForwards   = 512
	forwardTimeout = 2 * time.Second
	// largestPacket needs no fragments on usual networks.
	largestPacket = 1232
)

// Server is a running name server.
type Server struct {
	settings table.DNS
	networks []netip.Prefix
	log      *Log
	zone     atomic.Pointer[Zone]
	forwards chan struct{}
	packets  []net.PacketConn
	streams  []net.Listener
}

// Start listens on those of the servers' addresses that this host has.
func Start(settings table.DNS, zone *Zone, log *Log) (*Server, error) {
	s := &Server{settings: settings, log: log, forwards: make(chan struct{}, mostForwards)}
	s.Publish(zone)
	for _, network := range settings.Networks {
		s.networks = append(s.networks, table.Network(network))
	}
	stored := inheritSockets()
	for _, address := range settings.Servers {
		if err := s.listen(address, stored); err != nil && !errors.Is(err, syscall.EADDRNOTAVAIL) {
			s.Close()
			stored.replace(nil)
			return nil, err
		}
	}
	stored.replace(s.packets)
	if s.packets == nil {
		return nil, fmt.Errorf("this host has none of the addresses %q; set addresses in the dns block",
			settings.Servers)
	}
	return s, nil
}

func (s *Server) listen(address string, stored storedSockets) error {
	packets, err := stored.open(address)
	if err != nil {
		return err
	}
	s.packets = append(s.packets, packets)
	streams, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	s.streams = append(s.streams, streams)
	go (&dns.Server{PacketConn: packets, Handler: s, UDPSize: largestPacket}).ActivateAndServe()
	go (&dns.Server{Listener: streams, Handler: s}).ActivateAndServe()
	return nil
}

// Close stops listening.
func (s *Server) Close() {
	for _, socket := range s.packets {
		socket.Close()
	}
	for _, socket := range s.streams {
		socket.Close()
	}
}

// Publish replaces the records. The zone must not change afterwards.
func (s *Server) Publish(zone *Zone) { s.zone.Store(zone) }

// ServeDNS implements dns.Handler.
func (s *Server) ServeDNS(w dns.ResponseWriter, q *dns.Msg) {
	from, _ := netip.ParseAddrPort(w.RemoteAddr().String()) // an invalid address is in no network
	transport := w.RemoteAddr().Network()
	reply := s.reply(q, from.Addr().Unmap(), transport)
	size := dns.MinMsgSize
	if options := q.IsEdns0(); options != nil {
		size = min(int(options.UDPSize()), largestPacket)
		if reply.IsEdns0() == nil {
			reply.SetEdns0(largestPacket, false)
		}
	}
	if transport == "tcp" {
		size = dns.MaxMsgSize
	}
	reply.Truncate(size)
	_ = w.WriteMsg(reply) // the client asks again
}

func (s *Server) reply(q *dns.Msg, client netip.Addr, transport string) *dns.Msg {
	admitted := slices.ContainsFunc(s.networks, func(p netip.Prefix) bool { return p.Contains(client) })
	if !admitted || !isLookup(q) {
		return new(dns.Msg).SetRcode(q, dns.RcodeRefused)
	}
	name := strings.ToLower(strings.TrimSuffix(q.Question[0].Name, "."))
	if !s.settings.Covers(name) {
		return s.forward(q, s.settings.Resolvers, transport)
	}
	zone := s.zone.Load()
	reply := new(dns.Msg).SetReply(q)
	reply.Authoritative, reply.RecursionAvailable = true, true
	if address, is := s.taskAddress(name); is {
		reply.Answer = s.addresses(q.Question[0], address)
		return s.completed(reply, name)
	}
	if records, is := s.ofZone(q.Question[0], name); is {
		reply.Answer = records
		return s.completed(reply, name)
	}
	asked := s.settings.Parse(name)
	entry, known := zone.Entries[asked.Name]
	switch {
	case known && asked.Protocol != "udp":
		s.log.Add(name, entry.Target, client, time.Now())
		s.fill(reply, asked, entry.choose())
	case len(s.settings.Fallback) > 0:
		s.log.Add(name, "the fallback", client, time.Now())
		return s.forward(q, s.settings.Fallback, transport)
	case zone.Partial:
		return new(dns.Msg).SetRcode(q, dns.RcodeServerFailure)
	default:
		s.log.Add(name, "", client, time.Now())
		if q.Question[0].Qtype != dns.TypeSRV { // as in Mesos-DNS
			reply.Rcode = dns.RcodeNameError
		}
	}
	return s.completed(reply, name)
}

func isLookup(q *dns.Msg) bool {
	return q.Opcode == dns.OpcodeQuery && len(q.Question) == 1 && q.Question[0].Qclass == dns.ClassINET &&
		q.Question[0].Qtype != dns.TypeAXFR && q.Question[0].Qtype != dns.TypeIXFR
}

// completed lets caches keep an empty answer for only a second (RFC 2308), so that a task that starts is found soon.
func (s *Server) completed(reply *dns.Msg, name string) *dns.Msg {
	if len(reply.Answer) == 0 {
		reply.Ns = []dns.RR{startOf(s.settings.ZoneOf(name))}
	}
	return reply
}

// forward returns the answer of the first server that has one.
func (s *Server) forward(q *dns.Msg, servers []string, transport string) *dns.Msg {
	if len(servers) == 0 {
		return new(dns.Msg).SetRcode(q, dns.RcodeRefused)
	}
	failure := new(dns.Msg).SetRcode(q, dns.RcodeServerFailure)
	select {
	case s.forwards <- struct{}{}:
		defer func() { <-s.forwards }()
	default:
		return failure
	}
	client := dns.Client{Net: transport, Timeout: forwardTimeout}
	for _, server := range servers {
		reply, _, err := client.Exchange(q, server)
		if err == nil && reply.Rcode != dns.RcodeServerFailure && reply.Rcode != dns.RcodeRefused {
			return reply
		}
	}
	return failure
}
