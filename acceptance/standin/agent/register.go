package agent

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/standin/daemon"
	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/flags"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/wire"
	"github.com/clusterform/clusterform/acceptance/standin/zkgroup"
)

// masterPingTimeout is how long an agent without ZooKeeper trusts a silent master.
const masterPingTimeout = 75 * time.Second

// detector returns a function that follows the leading master: through ZooKeeper, or at a fixed
// address.
func detector(log *daemon.Log, f *flags.Set) func(*Agent) {
	master, err := f.Address("master")
	if err != nil {
		log.Exit("main.cpp:800", "Failed to create a master detector: Failed to read from file at '%s'", f.String("master"))
	}
	if strings.HasPrefix(master, "zk://") {
		u, err := zkgroup.Parse(master)
		if err != nil {
			log.Exit("main.cpp:800", "Failed to create a master detector: %s", err)
		}
		return func(a *Agent) { a.followZooKeeper(u) }
	}
	host, port, err := net.SplitHostPort(strings.TrimPrefix(master, "master@"))
	if err != nil || strings.Contains(host, "/") || port == "" || strings.ContainsAny(port, "/:") {
		log.Exit("main.cpp:800", "Failed to create a master detector: Failed to parse '%s'", master)
	}
	return func(a *Agent) {
		a.log.Infof("slave.cpp:1475", "New master detected at master@%s:%s", host, port)
		a.detect(true)
		go a.attach(context.Background(), net.JoinHostPort(host, port), masterPingTimeout)
	}
}

// followZooKeeper attaches to one leader after the other.
func (a *Agent) followZooKeeper(u zkgroup.URL) {
	timeout := cmp.Or(a.flags.Duration("zk_session_timeout"), 10*time.Second)
	logf := func(format string, args ...any) { a.log.Infof("group.cpp:341", format, args...) }
	stop := func() {}
	err := zkgroup.FollowLeader(u, timeout, logf, func(address string) {
		stop()
		a.detect(address != "")
		if address == "" {
			a.log.Infof("detector.cpp:152", "Detected a new leader: None")
			return
		}
		a.log.Infof("slave.cpp:1475", "New master detected at master@%s", address)
		attached, cancel := context.WithCancel(context.Background())
		stop = cancel
		go a.attach(attached, address, time.Second)
	})
	a.log.Exit("main.cpp:800", "Failed to create a master detector: %s", err)
}

func (a *Agent) detect(found bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.detected = found
}

// attach keeps this agent registered with one master until ctx ends. After a lost
// link it waits for patience before it tries again.
func (a *Agent) attach(ctx context.Context, master string, patience time.Duration) {
	base := a.scheme + "://" + master + "/"
	if a.cred == nil {
		a.log.Infof("slave.cpp:1529", "No credentials provided. Attempting to register without authentication")
	}
	a.log.Infof("slave.cpp:1540", "Detecting new master")
	for ctx.Err() == nil {
		if !a.register(ctx, master, base) {
			endpoint.Sleep(ctx, max(a.flags.Duration("registration_backoff_factor"), 200*time.Millisecond))
			continue
		}
		dropped := a.listen(ctx, base)
		a.mu.Lock()
		a.registered = false
		was := a.master
		a.mu.Unlock()
		switch {
		case ctx.Err() != nil:
		case dropped:
			// The agent was silent for so long that it no longer trusts the master either.
			a.log.Infof("slave.cpp:6708", "No pings from master received within the time that they are allowed to take")
			a.log.Infof("slave.cpp:1464", "Re-detecting master")
		default:
			a.log.Infof("slave.cpp:6718", "Got exited event for %s", was)
			a.log.Warnf("slave.cpp:6723", "Master disconnected! Waiting for a new master to be elected")
			endpoint.Sleep(ctx, patience)
		}
	}
}

func (a *Agent) post(ctx context.Context, url string, in, out any) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	return endpoint.Ask(ctx, a.http, http.MethodPost, url, in, out)
}

func (a *Agent) register(ctx context.Context, master, base string) bool {
	a.mu.Lock()
	in := wire.Registration{Info: a.info, PID: a.pid, Version: a.build.Version,
		Capabilities: a.build.Since(capabilities)}
	in.Frameworks, in.Tasks = a.inventory()
	stopping := a.stopping
	a.mu.Unlock()
	if stopping {
		return false
	}
	if a.cred != nil {
		in.Principal, in.Secret = a.cred.Principal, a.cred.Secret
	}
	var out wire.Admission
	if err := a.post(ctx, base+wire.Register, in, &out); err != nil {
		return false
	}
	switch {
	case !isAt(out.Master, master):
		a.log.Warnf("slave.cpp:1690",
			"Ignoring registration message from %s because it is not the expected master: master@%s",
			out.Master, master)
		return false
	case out.Refused:
		a.log.Exit("slave.cpp:1663", "Master %s refused authentication", out.Master)
	case out.Shutdown != "":
		a.terminate("Agent asked to shut down by %s because '%s'", out.Master, out.Shutdown)
	case out.ID == "":
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.info.ID = &info.ID{Value: out.ID}
	a.registered, a.master, a.base = true, out.Master, base
	if out.Reregistered {
		a.log.Infof("slave.cpp:1832", "Re-registered with master %s", out.Master)
	} else {
		a.checkpoint()
		a.log.Infof("slave.cpp:1700", "Registered with master %s; given agent ID %s", out.Master, out.ID)
	}
	a.resume()
	return true
}

// isAt reports whether a process calls itself by the address at which it was asked.
func isAt(pid, address string) bool {
	at, err := net.ResolveTCPAddr("tcp4", address)
	return err == nil && strings.HasSuffix(pid, "@"+at.String())
}

// listen keeps the link open until it breaks, and reports whether the master has dropped this
// agent.
func (a *Agent) listen(ctx context.Context, base string) (dropped bool) {
	a.mu.Lock()
	id, master := a.info.ID.Value, a.master
	a.mu.Unlock()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, base+wire.Link+"?id="+id, nil)
	if err != nil {
		return false
	}
	resp, err := a.http.Do(req)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return false
	}
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(nil, 1<<20) // a task's description can be long
	for lines.Scan() {
		var c wire.Command
		if json.Unmarshal(lines.Bytes(), &c) != nil {
			return false
		}
		switch c.Type {
		case "ping":
			_ = a.post(ctx, base+wire.Pong+"?id="+id, struct{}{}, nil) // a lost pong is a missed ping
		case "shutdown":
			a.terminate("Agent asked to shut down by %s because '%s'", master, c.Message)
		case "drop":
			return true
		default:
			a.command(c)
		}
	}
	return false
}

// decommission is SIGUSR1: leave the cluster and end.
func (a *Agent) decommission() {
	a.mu.Lock()
	id, base, registered := a.info.ID, a.base, a.registered
	a.stopping = true
	a.mu.Unlock()
	if registered {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		_ = a.post(ctx, base+wire.Unregister+"?id="+id.Value, struct{}{}, nil) // the master finds out by itself
	}
	a.terminate("Received SIGUSR1 signal; unregistering and shutting down")
}
