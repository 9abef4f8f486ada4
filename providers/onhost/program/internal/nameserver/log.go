package nameserver

import (
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

const (
	// memory is long enough for a monthly job.
	memory      = 35 * 24 * time.Hour
	mostClients = 16
	// mostAddresses applies to each target, so that names that lead nowhere can't displace the others.
	mostAddresses = 64
)

// Log remembers the latest clients of each address. The zero value is empty.
type Log struct {
	mu   sync.Mutex
	uses table.Uses
}

// Add records a use.
func (l *Log) Add(address, target string, client netip.Addr, at time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.uses == nil {
		l.uses = table.Uses{}
	}
	use, known := l.uses[address]
	if !known {
		l.makeRoom(target)
		use.Clients = map[string]time.Time{}
	}
	use.Target = target
	use.Clients[client.String()] = at.UTC().Truncate(time.Second)
	if len(use.Clients) > mostClients {
		older := func(a, b string) int { return use.Clients[a].Compare(use.Clients[b]) }
		delete(use.Clients, slices.MinFunc(slices.Collect(maps.Keys(use.Clients)), older))
	}
	l.uses[address] = use
}

func (l *Log) makeRoom(target string) {
	var same []string
	for address, use := range l.uses {
		if use.Target == target {
			same = append(same, address)
		}
	}
	if len(same) >= mostAddresses {
		delete(l.uses, slices.MinFunc(same, func(a, b string) int { return l.uses[a].Last().Compare(l.uses[b].Last()) }))
	}
}

// Restore takes over an earlier result of Uses.
func (l *Log) Restore(uses table.Uses) {
	for address, use := range uses {
		for client, at := range use.Clients {
			l.Add(address, use.Target, table.Network(client).Addr(), at)
		}
	}
}

// Uses forgets old clients, and returns a copy of the rest.
func (l *Log) Uses() table.Uses {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := table.Uses{}
	for address, use := range l.uses {
		maps.DeleteFunc(use.Clients, func(_ string, at time.Time) bool { return time.Since(at) > memory })
		if len(use.Clients) == 0 {
			delete(l.uses, address)
			continue
		}
		out[address] = table.Use{Target: use.Target, Clients: maps.Clone(use.Clients)}
	}
	return out
}
