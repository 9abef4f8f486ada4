// Package zkgroup lets the doubles join the groups of masters and of log replicas in a real
// ZooKeeper, and follow the leading master.
//
// It belongs to the stand-in core, a test double of Apache Mesos. The ZooKeeper
// client is github.com/go-zookeeper/zk, the maintained fork of the only complete
// one in Go. Start reading at Connect.
package zkgroup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
	"github.com/clusterform/clusterform/acceptance/standin/info"
)

// URL is a parsed zk:// address.
type URL struct {
	// Hidden: with a login, others can't even read the nodes, as with Marathon.
	Hidden   bool
	Servers  []string // host:port
	User     string
	Password string
	Path     string // /mesos
}

// Parse reads zk://[user:password@]host:port,host:port/path.
func Parse(s string) (URL, error) {
	rest, ok := strings.CutPrefix(s, "zk://")
	if !ok {
		return URL{}, info.Says("Expecting 'zk://' at the beginning of the URL")
	}
	var u URL
	if i := strings.LastIndexByte(rest, '@'); i >= 0 {
		auth := rest[:i]
		rest = rest[i+1:]
		if u.User, u.Password, ok = strings.Cut(auth, ":"); !ok {
			return URL{}, info.Says("Expecting 'username:password' before '@'")
		}
		if p, err := url.PathUnescape(u.Password); err == nil {
			u.Password = p
		}
	}
	hosts, path, _ := strings.Cut(rest, "/")
	u.Path = "/" + strings.Trim(path, "/")
	for h := range strings.SplitSeq(hosts, ",") {
		if h == "" {
			continue
		}
		if !strings.Contains(h, ":") {
			h += ":2181"
		}
		u.Servers = append(u.Servers, h)
	}
	if len(u.Servers) == 0 {
		return URL{}, info.Says("Expecting at least one host in the URL")
	}
	return u, nil
}

// Group is one session with ZooKeeper.
type Group struct {
	conn *zk.Conn
	url  URL
	// Session ends when the session is lost for good.
	Session context.Context
	// Suspended is closed when a connection is lost for the first time.
	Suspended chan struct{}
	up        chan struct{}
	auth      sync.Once
	closed    atomic.Bool
}

// Connect opens a session; it returns at once and connects in the background
// for as long as it takes. What happens to it goes to logf.
func Connect(u URL, timeout time.Duration, logf func(format string, args ...any)) (*Group, error) {
	conn, events, err := zk.Connect(u.Servers, timeout, zk.WithLogger(quiet{}), zk.WithLogInfo(false), zk.WithDialer(dialer(timeout)))
	if err != nil {
		return nil, err
	}
	session, expire := context.WithCancel(context.Background())
	g := &Group{conn: conn, url: u, Session: session, Suspended: make(chan struct{}), up: make(chan struct{})}
	go g.follow(events, timeout, expire, logf)
	return g, nil
}

// follow turns the client's events into up and Session. Like the daemons, it doesn't wait for a
// server to report that the session is over: the session counts as lost after its timeout
// without a connection.
func (g *Group) follow(events <-chan zk.Event, timeout time.Duration, expire func(), logf func(string, ...any)) {
	connected := false
	var silence <-chan time.Time
	suspend := sync.OnceFunc(func() { close(g.Suspended) })
	for {
		select {
		case e, ok := <-events:
			if !ok {
				return
			}
			switch e.State {
			case zk.StateHasSession:
				silence = nil
				if !connected {
					connected = true
					logf("Group process connected to ZooKeeper")
					close(g.up)
				}
			case zk.StateDisconnected:
				if connected && silence == nil {
					logf("Lost connection to ZooKeeper, attempting to reconnect ...")
					silence = time.After(timeout)
					if !g.closed.Load() {
						suspend()
					}
				}
			case zk.StateExpired:
				logf("ZooKeeper session expired")
				expire()
			}
		case <-silence:
			silence = nil
			logf("Timed out waiting to connect to ZooKeeper. Forcing ZooKeeper session expiration")
			expire()
		}
	}
}

// dialer makes connections that wait for an answer no longer than the session's timeout. While
// the client opens a session, it would wait ten times as long, and a server that accepts
// connections before it serves may never answer.
func dialer(most time.Duration) zk.Dialer {
	return func(network, address string, timeout time.Duration) (net.Conn, error) {
		c, err := net.DialTimeout(network, address, timeout)
		if err != nil {
			return nil, err
		}
		return impatient{c, most}, nil
	}
}

type impatient struct {
	net.Conn
	most time.Duration
}

func (c impatient) SetReadDeadline(t time.Time) error {
	if most := time.Now().Add(c.most); t.After(most) {
		t = most
	}
	return c.Conn.SetReadDeadline(t)
}

type quiet struct{}

func (quiet) Printf(string, ...any) {}

// Close ends the session at once, which removes its ephemeral nodes.
func (g *Group) Close() {
	g.closed.Store(true)
	g.conn.Close()
}

// wait blocks until there is a session.
func (g *Group) wait() error {
	select {
	case <-g.up:
		if g.url.User != "" { // before anything is read or made; the client repeats it after a reconnect
			g.auth.Do(func() { _ = g.conn.AddAuth("digest", []byte(g.url.User+":"+g.url.Password)) })
		}
		return nil
	case <-g.Session.Done():
		return g.Session.Err()
	}
}

// pause waits before a request is repeated, and reports whether the session goes on.
func (g *Group) pause() bool { return endpoint.Sleep(g.Session, 300*time.Millisecond) }

func (g *Group) acl() []zk.ACL {
	if g.url.User == "" {
		return zk.WorldACL(zk.PermAll)
	}
	if g.url.Hidden {
		return zk.AuthACL(zk.PermAll)
	}
	return append(zk.WorldACL(zk.PermRead), zk.AuthACL(zk.PermAll)...)
}

// Join creates an ephemeral sequential node <path>/<sub>/<label> holding data and
// returns its sequence number.
func (g *Group) Join(sub, label string, data []byte) (int, error) {
	if err := g.wait(); err != nil {
		return 0, err
	}
	dir := strings.TrimSuffix(g.url.Path+"/"+sub, "/")
	if err := g.mkdirs(dir); err != nil {
		return 0, err
	}
	for {
		node, err := g.conn.Create(dir+"/"+label, data, zk.FlagEphemeral|zk.FlagSequence, g.acl())
		if err == nil {
			return Sequence(node), nil
		}
		if n, ok := g.mine(dir, label); ok { // the answer was lost, not the node
			return n, nil
		}
		if !again(err) || !g.pause() {
			return 0, fmt.Errorf("creating %s/%s: %w", dir, label, err)
		}
	}
}

// mine finds a node that this session has created.
func (g *Group) mine(dir, label string) (int, bool) {
	names, _, err := g.conn.Children(dir)
	if err != nil {
		return 0, false
	}
	for _, n := range names {
		if _, st, err := g.conn.Get(dir + "/" + n); err == nil && strings.HasPrefix(n, label) && st.EphemeralOwner == g.conn.SessionID() {
			return Sequence(n), true
		}
	}
	return 0, false
}

func (g *Group) mkdirs(dir string) error {
	for i := 1; i <= len(dir); i++ {
		if i < len(dir) && dir[i] != '/' {
			continue
		}
		if exists, _, _ := g.conn.Exists(dir[:i]); exists { // as the real clients ask: its parent may be closed
			continue
		}
		if _, err := g.conn.Create(dir[:i], nil, 0, g.acl()); err != nil && !errors.Is(err, zk.ErrNodeExists) && !again(err) {
			return fmt.Errorf("creating %s in ZooKeeper: %w", dir[:i], err)
		}
	}
	return nil
}

// Member is one node of a group.
type Member struct {
	Sequence int
	Data     []byte
}

// Watch calls f with the members whose name starts with prefix, lowest sequence
// first, now and after each change, until the session ends.
func (g *Group) Watch(sub, prefix string, f func([]Member)) {
	dir := strings.TrimSuffix(g.url.Path+"/"+sub, "/")
	if g.wait() != nil {
		return
	}
	_ = g.mkdirs(dir) // a reader alone may find nothing yet
	for {
		names, _, changed, err := g.conn.ChildrenW(dir)
		if err != nil {
			if !g.pause() {
				return
			}
			continue
		}
		var members []Member
		whole := true
		for _, n := range names {
			if !strings.HasPrefix(n, prefix) || Sequence(n) < 0 {
				continue
			}
			data, _, err := g.conn.Get(dir + "/" + n)
			if errors.Is(err, zk.ErrNoNode) {
				continue
			}
			whole = whole && err == nil
			members = append(members, Member{Sequence(n), data})
		}
		if !whole {
			if !g.pause() {
				return
			}
			continue
		}
		sort.Slice(members, func(i, j int) bool { return members[i].Sequence < members[j].Sequence })
		f(members)
		select {
		case <-changed:
		case <-g.Session.Done():
			return
		}
	}
}

// Masters begins the names of the nodes of masters.
const Masters = "json.info_"

// FollowLeader calls f with the address of each new leading master, and with "" when there is
// none any more. It opens one session after the other, and only returns if it can't.
func FollowLeader(u URL, timeout time.Duration, logf func(string, ...any), f func(address string)) error {
	known := ""
	found := func(members []Member) {
		var leader struct {
			ID      string
			Address struct {
				IP   string
				Port int
			}
		}
		address := ""
		if len(members) > 0 && json.Unmarshal(members[0].Data, &leader) == nil {
			address = fmt.Sprintf("%s:%d", leader.Address.IP, leader.Address.Port)
		}
		if leader.ID != known {
			known = leader.ID
			f(address)
		}
	}
	for {
		g, err := Connect(u, timeout, logf)
		if err != nil {
			return err
		}
		g.Watch("", Masters, found)
		g.Close()
		found(nil)
	}
}

// Sequence is the number at the end of a node's name, -1 when there is none.
func Sequence(node string) int {
	if len(node) < 10 {
		return -1
	}
	n, err := strconv.Atoi(node[len(node)-10:])
	if err != nil {
		return -1
	}
	return n
}

// again reports whether a request failed without an answer and can be repeated.
func again(err error) bool {
	return errors.Is(err, zk.ErrConnectionClosed) || errors.Is(err, zk.ErrNoServer) || errors.Is(err, zk.ErrSessionMoved)
}
