package inventory

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/clusterform/clusterform/plan/lazy"
)

// patience is how long ZooKeeper and the leading master may take to answer.
const patience = 15 * time.Second

// FromZooKeeper are the masters that are registered at zk://…, and the agents that the leading
// one knows.
func FromZooKeeper(ctx context.Context, address string) ([]Host, error) {
	u, err := url.Parse(address)
	if err != nil || u.Host == "" || strings.Trim(u.Path, "/") == "" {
		return nil, errors.New("write zk://HOST:2181,HOST:2181/mesos, with the path of the masters")
	}
	masters, err := registered(ctx, u)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(masters, func(a, b master) int { return cmp.Compare(a.node, b.node) })
	agents, err := agentsOf(ctx, masters[0])
	if err != nil {
		return nil, fmt.Errorf("the leading master, %s, doesn't list its agents: %w. Name the hosts with -host", masters[0].Address.IP, err)
	}
	var out []Host
	for _, m := range masters {
		out = append(out, called(m.Hostname, m.Address.IP, "masters"))
	}
	return append(out, agents...), nil
}

// called is a host with the name that its daemon announces, unless that is an address.
func called(hostname, ip, group string) Host {
	if net.ParseIP(hostname) != nil || !HostName.MatchString(hostname) {
		hostname = ip
	}
	return Host{Name: hostname, Address: ip, Groups: []string{group}}
}

// master is what masters write to ZooKeeper about themselves (MasterInfo of
// include/mesos/mesos.proto). The one that registered first leads.
type master struct {
	node     string
	Hostname string
	Address  struct {
		IP   string
		Port int
	}
}

func registered(ctx context.Context, u *url.URL) ([]master, error) {
	servers := strings.Split(u.Host, ",")
	conn, events, err := zk.Connect(zk.FormatServers(servers), patience, zk.WithLogger(silent{}))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for connected := false; !connected; {
		select {
		case e := <-events:
			connected = e.State == zk.StateHasSession
		case <-ctx.Done():
			return nil, fmt.Errorf("no ZooKeeper server answers at %s", strings.Join(servers, ", "))
		}
	}
	if u.User != nil {
		if err := conn.AddAuth("digest", []byte(u.User.String())); err != nil {
			return nil, err
		}
	}
	names, _, err := conn.Children(strings.TrimRight(u.Path, "/"))
	if errors.Is(err, zk.ErrNoNode) {
		return nil, fmt.Errorf("ZooKeeper has no %s: no masters use that path", u.Path)
	}
	var out []master
	for _, name := range names {
		if !strings.HasPrefix(name, "json.info_") {
			continue
		}
		m := master{node: name}
		text, _, err := conn.Get(path.Join(u.Path, name))
		if err == nil && json.Unmarshal(text, &m) == nil {
			out = append(out, m)
		}
	}
	if len(out) == 0 {
		return nil, cmp.Or(err, fmt.Errorf("no master is registered at %s", u.Path))
	}
	return out, nil
}

type silent struct{}

func (silent) Printf(string, ...any) {}

func agentsOf(ctx context.Context, leader master) ([]Host, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://%s/slaves", net.JoinHostPort(leader.Address.IP, fmt.Sprint(leader.Address.Port))), nil)
	if err != nil {
		return nil, err
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	var view struct {
		Slaves []struct{ Hostname, PID string }
	}
	if answer.StatusCode != http.StatusOK {
		return nil, errors.New("it answers " + answer.Status)
	}
	if err := json.NewDecoder(answer.Body).Decode(&view); err != nil {
		return nil, err
	}
	var out []Host
	for _, s := range view.Slaves {
		_, at, _ := strings.Cut(s.PID, "@")
		if ip, _, err := net.SplitHostPort(at); err == nil {
			out = append(out, called(s.Hostname, ip, "agents"))
		}
	}
	slices.SortFunc(out, func(a, b Host) int { return cmp.Compare(counted(a.Name), counted(b.Name)) })
	return out, nil
}

var digits = lazy.Compile(`[0-9]+`)

// counted is a name to sort by, with a2 before a10.
func counted(name string) string {
	return digits.ReplaceAllStringFunc(name, func(n string) string { return fmt.Sprintf("%020s", n) })
}
