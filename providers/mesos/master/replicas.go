package master

import (
	"context"
	"io"
	"log"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps"
)

// A master that is stopped leaves its session in ZooKeeper to time out. That ends its leadership, and takes its
// replica out of the log's group at the same moment. At each change of that group, the other masters close and reopen
// their connections (NetworkProcess::add in src/log/network.hpp). With TLS, that can drop the first messages of the
// new leader, which doesn't repeat them, and exits after registry_fetch_timeout.

// ForgetOldReplicas takes the replicas of masters that have restarted out of the group, so that it doesn't change
// during the election. url is the masters' flag zk, and address that of the master that has just restarted. The
// election also works without this, so it never fails.
func ForgetOldReplicas(url secret.Text, address string) steps.Tunnel {
	const limit = 5 * time.Second
	return steps.Tunnel{What: "remove the old replicas of the log from ZooKeeper", Optional: true,
		Do: func(ctx context.Context, dial steps.Dial, say func(string)) error {
			ctx, cancel := context.WithTimeout(ctx, limit)
			defer cancel()
			if err := forgetOldReplicas(ctx, dial, url.Reveal(), address); err != nil {
				say("not removed: " + err.Error())
			}
			return nil
		}}
}

func forgetOldReplicas(ctx context.Context, dial steps.Dial, url, address string) error {
	rest, login := strings.TrimPrefix(url, "zk://"), ""
	if at := strings.LastIndex(rest, "@"); at >= 0 {
		login, rest = rest[:at], rest[at+1:]
	}
	servers, root, _ := strings.Cut(rest, "/")
	connect := func(network, server string, _ time.Duration) (net.Conn, error) { return dial(ctx, network, server) }
	conn, _, err := zk.Connect(strings.Split(servers, ","), 5*time.Second, zk.WithDialer(connect),
		zk.WithHostProvider(&unresolved{}), zk.WithLogger(log.New(io.Discard, "", 0)))
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, conn.Close)()
	if login != "" {
		if err := conn.AddAuth("digest", []byte(login)); err != nil {
			return err
		}
	}
	return forgetIn(ctx, conn, "/"+root+"/log_replicas", address)
}

// forgetIn waits until the master at an address has joined the group again.
func forgetIn(ctx context.Context, conn *zk.Conn, group, address string) error {
	for {
		names, _, changed, err := conn.ChildrenW(group)
		if err != nil {
			return err
		}
		replicas := map[string]string{}
		for _, name := range names {
			if pid, _, err := conn.Get(group + "/" + name); err == nil { // otherwise it has just ended
				_, replicas[name], _ = strings.Cut(string(pid), "@")
			}
		}
		old := superseded(names, replicas)
		if slices.ContainsFunc(old, func(name string) bool { return replicas[name] == address }) {
			for _, name := range old {
				if err := conn.Delete(group+"/"+name, -1); err != nil {
					return err
				}
			}
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// superseded returns the members of a group whose address a later member has. Names are sequence numbers of one length.
func superseded(names []string, addresses map[string]string) (old []string) {
	seen := map[string]bool{}
	for _, name := range slices.Backward(slices.Sorted(slices.Values(names))) {
		if address := addresses[name]; seen[address] && address != "" {
			old = append(old, name)
		}
		seen[addresses[name]] = true
	}
	return old
}

// unresolved hands out the servers by name, since only the host that dials may know these names.
type unresolved struct {
	servers []string
	tried   int
}

func (u *unresolved) Init(servers []string) error {
	u.servers = servers
	return nil
}

func (u *unresolved) Next() (server string, again bool) {
	n := u.tried % len(u.servers)
	u.tried++
	return u.servers[n], n == 0 && u.tried > 1
}

func (u *unresolved) Len() int { return len(u.servers) }

func (u *unresolved) Connected() {}
