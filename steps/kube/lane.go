// Package kube is the lane of a Kubernetes cluster. It answers its queries and steps.Ask, carries out calls,
// and keeps the configuration's ledger and lock in the cluster. Queries and requests name no server and no
// credentials: the lane adds those of the kubeconfig, which it reads when it is first opened.
//
// It is the only package that imports client-go. Start reading at Clusters, then query.go.
package kube

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/api"
)

// requestTimeout allows for admission webhooks, which may take 30 s each.
const requestTimeout = 40 * time.Second

// Access says how a cluster is reached. It is the value of the cluster in plan.Desired.APIs.
type Access struct {
	Kubeconfig string // "" for the files that kubectl reads
	Context    string
	Namespace  string   // of the ledger and the lock
	Via        []string // hosts that forward the connections, in order; none to connect directly
	// OnHosts is set for a cluster that the configuration installs; see installed.go.
	OnHosts *OnHosts
}

// Hosts are those of the configuration.
type Hosts interface {
	// Dial connects to an address as seen from a host.
	Dial(ctx context.Context, host, network, address string) (net.Conn, error)
	Aside(ctx context.Context, host string) (api.Worker, func(), error)
}

// Clusters are the lanes of a configuration's clusters.
type Clusters struct {
	lanes map[string]*lane
	hosts Hosts
}

var errNoHosts = errors.New("the hosts of this run forward no connections")

// New connects to nothing yet. hosts is nil if they forward no connections. Credentials are added to secrets.
func New(d *plan.Desired, secrets *secret.Set, hosts Hosts) Clusters {
	c := Clusters{map[string]*lane{}, hosts}
	for name, v := range d.APIs {
		if a, ok := v.(Access); ok {
			c.lanes[name] = &lane{name: name, owner: d.Name, access: a, secrets: secrets, all: c,
				route: &api.Route{Client: &api.Client{Aside: c.Aside}, Dial: a.dialer(hosts)}}
		}
	}
	return c
}

// Aside implements api.Aside for clusters and hosts. The lane of a cluster can do several things at a time.
func (c Clusters) Aside(ctx context.Context, name string) (api.Worker, func(), error) {
	switch {
	case c.Has(name):
		l, err := c.Open(name)
		return l, func() {}, err
	case c.hosts == nil:
		return nil, nil, errNoHosts
	}
	return c.hosts.Aside(ctx, name)
}

func (a Access) dialer(through Hosts) steps.Dial {
	if len(a.Via) == 0 {
		return new(net.Dialer).DialContext
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		err := errNoHosts
		for i := 0; i < len(a.Via) && through != nil; i++ {
			c, failed := through.Dial(ctx, a.Via[i], network, address)
			if failed == nil {
				return c, nil
			}
			// It doesn't wrap api.ErrNoForwarding: curl on the host would get the credentials.
			err = errors.New(failed.Error())
		}
		return nil, err
	}
}

// Forbid makes all existing clusters unreachable, for a reason.
func (c Clusters) Forbid(why string) {
	for _, l := range c.lanes {
		if l.access.OnHosts == nil {
			l.opened.Do(func() { l.invalid = errors.New(why) })
		}
	}
}

// Has reports whether a lane is one of the clusters.
func (c Clusters) Has(name string) bool { return c.lanes[name] != nil }

// Open reads the kubeconfig of a cluster, once.
func (c Clusters) Open(name string) (plan.Lane, error) {
	l := c.lanes[name]
	l.opened.Do(func() {
		if l.access.OnHosts == nil {
			l.invalid = l.logIn(loadKubeconfig(l.access.Kubeconfig))
		}
	})
	if l.invalid != nil {
		return nil, l.unreachable(l.invalid)
	}
	return l, nil
}

// Close releases the locks, and ends the connections.
func (c Clusters) Close() {
	for _, l := range c.lanes {
		_ = l.Close() // a lock that stays expires
	}
}

type lane struct {
	name, owner string
	access      Access
	secrets     *secret.Set
	route       *api.Route
	all         Clusters

	opened  sync.Once
	invalid error
	login   atomic.Pointer[login] // nil while a cluster with OnHosts doesn't exist
	finding sync.Mutex
	holder  *plan.Holder // takes the lock when the cluster exists

	groups sync.Map // the resources of an API version, by kind
	lease  *lease   // nil unless the lane is locked
}

var (
	_ plan.Lane  = (*lane)(nil)
	_ api.Caller = (*lane)(nil)
)

func (l *lane) unreachable(err error) error {
	if _, told := errors.AsType[*plan.UnreachableError](err); told {
		return err
	}
	return &plan.UnreachableError{Lane: l.name, API: true, Reason: err.Error() + ".", Err: err}
}

// Read implements plan.Lane.
func (l *lane) Read(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	stored := One(l.ledger())
	if err := l.find(ctx); err != nil {
		return plan.Reading{}, l.unreachable(err)
	}
	r, err := l.answer(ctx, append([]plan.Query{stored}, qs...))
	if err != nil {
		return r, l.unreachable(err)
	}
	found, _ := stored.In(r.Facts)
	r.LedgerAt = fmt.Sprintf("the Secret %s in the namespace %s", stored.Name, stored.Namespace)
	r.Ledger = unpack(found.ByName[stored.Name])
	r.Facts[NoLedger{}.Key()] = r.Ledger == nil
	return r, nil
}

// Run implements plan.Lane.
func (l *lane) Run(ctx context.Context, b plan.Batch, on func(plan.Progress)) ([]plan.Outcome, error) {
	switch err := l.find(ctx); {
	case err != nil:
		return nil, l.unreachable(err)
	case l.absent() && len(b.Steps) > 0:
		return nil, l.unreachable(errAbsent)
	case l.absent():
		return nil, nil
	}
	if b.Ledger != nil {
		if err := l.record(ctx, b); err != nil {
			return nil, fmt.Errorf("the ledger can't be written: %w", err)
		}
	}
	return l.route.Vantage(l.answer, l.Send).Begin(b, on).Run(ctx)
}

// Send implements api.Caller. It sends nothing after another run has taken the lock.
func (l *lane) Send(ctx context.Context, q steps.Ask) (steps.HTTPFact, error) {
	f, err := l.login.Load().exchange(ctx, q, func(signed steps.Ask) (steps.HTTPFact, error) {
		if err := l.lease.confirm(ctx); err != nil {
			return steps.HTTPFact{}, err
		}
		return l.route.Send(ctx, signed)
	})
	if err == nil && undecided(f) {
		return steps.HTTPFact{Error: Refusal(f), Taken: true}, nil
	}
	if f.Error == "" && err == nil && !f.Succeeded() {
		f.Body = []byte(Refusal(f))
	}
	return f, err
}

// stalls begin the messages of a 500 after which etcd may still store the write.
// Source: api/v3rpc/rpctypes/error.go of etcd, and the status codes of gRPC.
var stalls = []string{
	"etcdserver: request timed out",
	"etcdserver: leader changed",
	"etcdserver: no leader",
	"rpc error: code = Unavailable",
	"rpc error: code = DeadlineExceeded",
}

// undecided reports whether an answer leaves open, like a lost one, whether a write was stored.
func undecided(f steps.HTTPFact) bool {
	if f.Status != http.StatusInternalServerError {
		return f.Status == http.StatusGatewayTimeout
	}
	why := Refusal(f)
	return slices.ContainsFunc(stalls, func(stall string) bool { return strings.HasPrefix(why, stall) })
}

// Stream implements api.Caller.
func (l *lane) Stream(ctx context.Context, q steps.Ask) (stream *api.Stream, err error) {
	_, err = l.login.Load().exchange(ctx, q, func(signed steps.Ask) (_ steps.HTTPFact, err error) {
		stream, err = l.route.Stream(ctx, signed)
		return steps.HTTPFact{}, err
	})
	return stream, err
}

func (*lane) States([]plan.Operation, plan.Facts) []plan.ReplacedObject { return nil }

func (l *lane) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return errors.Join(l.Unlock(ctx), l.route.Close())
}
