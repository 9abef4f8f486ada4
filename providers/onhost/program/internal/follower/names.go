package follower

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/program/internal/nameserver"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// naming is the part of the follower that feeds the name server.
type naming struct {
	server           *nameserver.Server // nil until it can listen
	log              nameserver.Log
	declared, coming namesFile
	// left are the apps that names have led to before their last change. Clients may keep them until expiry.
	left   []table.Backend
	expiry time.Time
	// counted is when the clients of ports were last read.
	counted time.Time
}

// namesFile is the last valid content of a file.
type namesFile struct {
	names  map[string]table.Name
	digest string
	readAt time.Time
	err    error
}

// read reports whether the file has changed. A missing one has no names.
func (n *namesFile) read(path string) bool {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		text, err = []byte("null"), nil
	}
	if n.err = err; err != nil || table.Digest(text) == n.digest {
		return false
	}
	var list []table.Name
	if n.err = json.Unmarshal(text, &list); n.err != nil {
		return false
	}
	*n = namesFile{names: map[string]table.Name{}, digest: table.Digest(text), readAt: time.Now()}
	for _, name := range list {
		n.names[name.Name] = name
	}
	return true
}

// readNames reports whether one of the files has changed.
func (f *follower) readNames() bool {
	if f.settings.DNS == nil {
		return false
	}
	declared := f.names.declared.read(filepath.Join(f.ConfigDir, table.NamesFile))
	coming := f.names.coming.read(filepath.Join(f.ConfigDir, table.ComingFile))
	if declared {
		f.reread()
	}
	return declared || coming
}

// startNames answers from the stored state, before any platform has been read.
func (f *follower) startNames() {
	if f.settings.DNS == nil {
		f.state.Names, f.state.Uses = nil, nil
		return
	}
	f.names.log.Restore(f.state.Uses)
	f.names.declared.names = f.state.Names // in case that the file is damaged
	f.leave(nil)                           // the previous process may have given other answers
	f.readNames()
	_ = f.publish() // sync tries again, and reports the error
}

func (f *follower) stopNames() {
	if f.names.server != nil {
		f.names.server.Close()
	}
}

// leave starts the wait for the caches of clients. They count whole seconds, so it is one more than the TTL.
func (f *follower) leave(backends []table.Backend) {
	f.names.left = append(f.names.left, backends...)
	f.names.expiry = time.Now().Add(time.Duration(f.settings.DNS.TTL+1) * time.Second)
}

// publish gives the name server its records. A server that can't listen doesn't keep the follower from its routes.
func (f *follower) publish() (err error) {
	if f.settings.DNS == nil {
		return nil
	}
	n := &f.names
	implied := f.impliedNames()
	f.status.Names = f.shiftNames(implied)
	f.state.Uses = n.log.Uses()
	f.status.Names.Uses = f.state.Uses

	zone := &nameserver.Zone{Entries: map[string]nameserver.Entry{}, Partial: slices.ContainsFunc(f.platforms, f.unread)}
	for _, names := range []map[string]table.Name{n.coming.names, implied, f.state.Names} { // the last one wins
		for key, name := range names {
			zone.Entries[key] = f.entry(name, n.coming.names[key])
		}
	}
	if n.server != nil {
		n.server.Publish(zone)
	} else if n.server, err = nameserver.Start(*f.settings.DNS, zone, &n.log); err != nil {
		return fmt.Errorf("the name server can't listen: %w", err)
	}
	if err := errors.Join(n.declared.err, n.coming.err); err != nil {
		return fmt.Errorf("a table of names is unusable, so the previous one stays: %w", err)
	}
	return nil
}

// impliedNames returns those that Mesos-DNS has without any declaration.
func (f *follower) impliedNames() map[string]table.Name {
	d, out := f.settings.DNS, map[string]table.Name{}
	for _, p := range slices.Backward(f.platforms) { // the first one wins
		if _, onMesos := p.source.(feed.Framework); !onMesos {
			continue
		}
		a := f.state.Answers[p.name]
		for _, app := range a.Apps {
			out[d.OfApp(app.Name)] = table.Name{Backends: []table.Backend{{Platform: p.name, App: app.Name, Share: 100}}}
		}
		for label, host := range map[string]string{"leader": a.Leaders.Master, d.Framework: a.Leaders.Scheduler} {
			if ip := a.ip(host); ip.IsValid() {
				out[label+"."+d.Domain] = table.Name{Addresses: []string{ip.String()}}
			}
		}
	}
	return out
}

// shiftNames puts the declared names in force. One that has ready tasks keeps them until its next apps can serve.
func (f *follower) shiftNames(implied map[string]table.Name) (status table.NamesStatus) {
	n, inForce := &f.names, map[string]table.Name{}
	status.Table, status.Coming = n.declared.digest, n.coming.digest
	for _, key := range slices.Sorted(maps.Keys(n.declared.names)) {
		next := n.declared.names[key]
		before, had := f.state.Names[key]
		if !had {
			before = implied[key]
		}
		if before.Target() != next.Target() && f.answering(before, true) != nil {
			if b, lacks := f.lacking(next); lacks {
				status.Waiting = fmt.Sprintf("%s: %s has no ready task", key, b)
				next = before
			} else if err := f.closedNodePort(next); err != nil {
				status.Waiting = fmt.Sprintf("%s: %v", key, err)
				next = before
			} else {
				f.leave(before.Backends)
			}
		}
		inForce[key] = next
		status.Backends = append(status.Backends, next.Backends...)
	}
	f.state.Names = inForce
	if time.Now().After(n.expiry) {
		n.left = nil
	} else if status.Waiting == "" {
		status.Waiting = "clients may keep earlier answers until their TTL is over"
	}
	status.Backends = append(status.Backends, n.left...)
	return status
}

// lacking returns an app of a name that should have a ready task, and has none. A platform may never show an app
// without ports.
func (f *follower) lacking(n table.Name) (table.Backend, bool) {
	for _, b := range n.Backends {
		stale := f.state.Answers[b.Platform].Begun.Before(f.names.declared.readAt)
		app := f.app(b)
		expected := app.Wanted > 0 || app.Name == "" && len(n.Ports) > 0
		if b.Share > 0 && f.tasksOf(n, b, true).Hosts == nil && (stale || expected) {
			return b, true
		}
	}
	return table.Backend{}, false
}

// nodePortPatience ends the wait for node ports: an app may not listen, or a firewall may only admit its callers.
const nodePortPatience = 20 * time.Second

// closedNodePort fails if a node with a ready task of a name accepts no connection for it yet. kube-proxy opens node
// ports some time after their pod is ready, and refuses connections until then.
func (f *follower) closedNodePort(n table.Name) (closed error) {
	if time.Since(f.names.declared.readAt) > nodePortPatience {
		return nil
	}
	for _, b := range n.Backends {
		byNode := map[netip.Addr][]string{}
		for _, e := range f.app(b).Endpoints {
			if at, err := netip.ParseAddrPort(e.Published); err == nil && e.Ready && b.Share > 0 {
				byNode[at.Addr()] = append(byNode[at.Addr()], e.Published)
			}
		}
		for node, ports := range byNode {
			if err := f.dials.reach(slices.Compact(ports)); err != nil {
				closed = fmt.Errorf("the proxy can't connect to %s on %s: %w", b, node, err)
			}
		}
	}
	return closed
}

// entry prefers ready tasks. Without any, it has those that run, as Mesos-DNS always does: the members of a cluster
// may have to find each other to become healthy.
func (f *follower) entry(present, coming table.Name) nameserver.Entry {
	for _, ready := range []bool{true, false} {
		for _, n := range []table.Name{present, coming} {
			if sides := f.answering(n, ready); sides != nil {
				return nameserver.Entry{Target: n.Target(), Sides: sides}
			}
		}
	}
	return nameserver.Entry{Target: present.Target()}
}

// answering returns the sides that have tasks. Those without a share only count if no other has any.
func (f *follower) answering(n table.Name, ready bool) (out []nameserver.Side) {
	if len(n.Addresses) > 0 {
		fixed := nameserver.Side{Share: 1}
		for _, address := range n.Addresses {
			fixed.Hosts = append(fixed.Hosts, table.Network(address).Addr())
		}
		return []nameserver.Side{fixed}
	}
	var spare []nameserver.Side
	for _, b := range n.Backends {
		switch s := f.tasksOf(n, b, ready); {
		case s.Hosts == nil:
		case s.Share > 0:
			out = append(out, s)
		default:
			s.Share = 1
			spare = append(spare, s)
		}
	}
	if out == nil {
		return spare
	}
	return out
}

func (f *follower) tasksOf(n table.Name, b table.Backend, ready bool) nameserver.Side {
	app, platform := f.app(b), f.state.Answers[b.Platform]
	s := nameserver.Side{Share: b.Share}
	for _, t := range app.Tasks {
		if ip := platform.ip(t.Host); ip.IsValid() && t.Ready == ready {
			s.Hosts = append(s.Hosts, ip)
		}
	}
	ports := map[int]string{}
	for i, p := range app.Ports {
		ports[i] = table.DNSLabel(p.Name)
	}
	for i, name := range n.Ports {
		ports[table.Backend{Port: name, Index: i}.PortIn(app)] = table.DNSLabel(name)
	}
	for _, e := range app.Endpoints {
		if at, err := netip.ParseAddrPort(cmp.Or(e.Published, platform.address(e))); err == nil && e.Ready == ready {
			s.Services = append(s.Services, nameserver.Service{Port: ports[e.Port], Address: at})
		}
	}
	return s
}

// countClients records who uses the ports of routes, such as service ports.
func (f *follower) countClients(routes []table.Route) {
	if f.settings.DNS == nil || time.Since(f.names.counted) < table.Heartbeat/2 {
		return
	}
	f.names.counted = time.Now()
	workers, _ := f.Master.Workers() // enforce reports the error
	for _, r := range routes {
		if r.Listen == 0 {
			continue
		}
		for _, w := range slices.Backward(workers) {
			for client, at := range w.Clients(r.Listen) {
				f.names.log.Add(fmt.Sprint(":", r.Listen), table.Name{Backends: r.Backends}.Target(), client, at)
			}
		}
	}
}
