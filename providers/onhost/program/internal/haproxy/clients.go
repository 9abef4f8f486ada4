package haproxy

import (
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"time"
)

// clientMemory is how long HAProxy remembers a client of a route's own port. The follower reads them more often.
const clientMemory = time.Minute

// tracking returns the rules that note the clients of a port. It leaves the first two counters to the user.
func (c Config) tracking(port int) []string {
	if c.DNS == nil {
		return nil
	}
	return []string{fmt.Sprint("tcp-request session track-sc2 src table clients_", port)}
}

func (c Config) clientTable(f *file, port int) {
	if c.DNS != nil {
		f.line("\nbackend clients_%d\n  stick-table type ipv6 size 1k expire %d", port, clientMemory.Milliseconds())
	}
}

var clientLine = regexp.MustCompile(`key=(\S+) use=(\d+) exp=(\d+)`)

// Clients returns when each recent client was last connected to a route's own port. It needs Settings.DNS.
func (w Worker) Clients(port int) map[netip.Addr]time.Time {
	answer, _ := w.ask(fmt.Sprint("show table clients_", port)) // the worker may just have ended
	out := map[netip.Addr]time.Time{}
	for _, m := range clientLine.FindAllStringSubmatch(answer, -1) {
		client, err := netip.ParseAddr(m[1])
		if err != nil {
			continue
		}
		last := time.Now()
		if left, _ := strconv.Atoi(m[3]); m[2] == "0" {
			last = last.Add(time.Duration(left)*time.Millisecond - clientMemory)
		}
		out[client.Unmap()] = last
	}
	return out
}
