package follower

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

const (
	// gather is the pause before a read, so that a burst of events costs one read.
	gather = 30 * time.Millisecond
	// spacing is the least time from the start of a read to the next, so that steady events don't overload a platform.
	spacing = 200 * time.Millisecond
	// reread is the time between two reads without any event, and retry that after a failure.
	reread = 15 * time.Second
	retry  = time.Second
	// readTimeout bounds a read with all its requests.
	readTimeout = 30 * time.Second
)

// answer is the result of one read of a platform.
type answer struct {
	Apps []feed.App `json:"apps"`
	// Hosts has the IP address of each name of a host.
	Hosts   map[string]netip.Addr `json:"hosts,omitempty"`
	Begun   time.Time             `json:"read"`
	Leaders feed.Leaders          `json:"leaders,omitzero"`

	platform, err string
}

// platform reads one platform whenever it may have changed.
type platform struct {
	name     string
	source   feed.Source
	again    chan struct{}
	hosts    map[string]netip.Addr
	resolved time.Time // when all hosts were last looked up
	// named says that the follower has a name server, which needs tasks and leaders.
	named   bool
	leaders feed.Leaders
}

func (p *platform) changed() {
	select {
	case p.again <- struct{}{}:
	default:
	}
}

func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// watch turns events into reads. While there is no stream of events, each attempt causes a read.
func (p *platform) watch(ctx context.Context) {
	for ok := true; ok; ok = sleep(ctx, retry) {
		_ = p.source.Watch(ctx, p.changed) // the read reports what is wrong
		p.changed()
	}
}

func (p *platform) read(ctx context.Context, answers chan<- answer) {
	var begun time.Time
	for ok := true; ok; ok = sleep(ctx, max(gather, spacing-time.Since(begun))) {
		begun = time.Now()
		select {
		case <-p.again: // this read covers the events until now
		default:
		}
		a, pause := p.once(ctx), reread
		if a.err != "" {
			pause = retry
		}
		select {
		case answers <- a:
		case <-ctx.Done():
		}
		select {
		case <-p.again:
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

func (p *platform) once(ctx context.Context) answer {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	begun := time.Now()
	apps, err := p.source.Read(ctx)
	if err != nil {
		return answer{platform: p.name, err: err.Error()}
	}
	if framework, is := p.source.(feed.Framework); is && p.named {
		if leaders, err := framework.Leaders(ctx); err == nil { // otherwise the last ones stay
			p.leaders = leaders
		}
	}
	for i, a := range apps {
		if !p.named {
			apps[i].Tasks = nil
		}
		maps.DeleteFunc(a.Labels, func(name, _ string) bool { return !table.IsLabel(name) })
	}
	slices.SortFunc(apps, func(a, b feed.App) int { return strings.Compare(a.Name, b.Name) })
	p.resolve(ctx, apps)
	return answer{platform: p.name, Apps: apps, Hosts: p.hosts, Begun: begun, Leaders: p.leaders}
}

// resolve looks up new host names, and all of them once a minute. A name keeps its address while
// the lookup fails.
func (p *platform) resolve(ctx context.Context, apps []feed.App) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	all := time.Since(p.resolved) > time.Minute
	if all {
		p.resolved = time.Now()
	}
	hosts := map[string]netip.Addr{}
	add := func(name string) {
		if _, err := netip.ParseAddr(name); err != nil && name != "" {
			hosts[name] = p.hosts[name]
		}
	}
	add(p.leaders.Master)
	add(p.leaders.Scheduler)
	for _, a := range apps {
		for _, e := range a.Endpoints {
			name, _, _ := net.SplitHostPort(e.Address)
			add(name)
		}
		for _, t := range a.Tasks {
			add(t.Host)
		}
	}
	var mu sync.Mutex
	var lookups sync.WaitGroup
	turns := make(chan struct{}, 32)
	for _, name := range slices.Collect(maps.Keys(hosts)) {
		if _, tried := p.hosts[name]; tried && !all {
			continue
		}
		turns <- struct{}{}
		lookups.Go(func() {
			defer func() { <-turns }()
			found, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", name)
			for i := range found {
				found[i] = found[i].Unmap()
			}
			mu.Lock()
			defer mu.Unlock()
			if len(found) > 0 {
				hosts[name] = slices.MinFunc(found, netip.Addr.Compare) // IPv4 first, and always the same one
			}
		})
	}
	lookups.Wait()
	p.hosts = hosts
}

// ip returns the address of a host, which is invalid if its name can't be resolved.
func (a answer) ip(host string) netip.Addr {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Unmap()
	}
	return a.Hosts[host]
}

// address returns an endpoint as IP:PORT, which is safe in HAProxy's file; "" if it has no such form.
func (a answer) address(e feed.Endpoint) string {
	if host, port, _ := net.SplitHostPort(e.Address); a.Hosts[host].IsValid() {
		e.Address = net.JoinHostPort(a.Hosts[host].String(), port)
	}
	at, err := netip.ParseAddrPort(e.Address)
	if err != nil || at.Port() == 0 || at.Addr().Zone() != "" {
		return ""
	}
	return at.String()
}
