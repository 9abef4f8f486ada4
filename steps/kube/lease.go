package kube

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/api"
)

// The lock is a Lease with the name of the ledger.

const (
	laneAnnotation   = "clusterform.lane"
	holderAnnotation = "clusterform.holder"
	// A run renews its lease every renewal. Another run takes it over after it has seen no renewal for expiry, so
	// no clocks are compared.
	renewal, expiry = 2 * time.Second, 15 * time.Second
	microTime       = "2006-01-02T15:04:05.000000Z07:00"
)

// lease is a lock that this run holds.
type lease struct {
	lane      *lane
	path, run string
	stop      func()

	mu      sync.Mutex
	renewed time.Time
}

// Lock implements plan.Lane. It waits until it knows whether another holder is alive.
func (l *lane) Lock(ctx context.Context, h plan.Holder, _ []plan.Query) error {
	if err := l.find(ctx); err != nil {
		return l.unreachable(err)
	} else if l.absent() {
		l.holder = &h
		return nil
	}
	return l.lock(ctx, h)
}

// lock takes the lease. It waits for a server that has answered before, or that this run has installed.
// Any other server may just have a wrong address.
func (l *lane) lock(ctx context.Context, h plan.Holder) error {
	if l.lease != nil {
		return nil
	}
	c := claim{lane: l, holder: h}
	deadline := time.Now().Add(outageLimit)
	for {
		err := c.try(ctx)
		if l.lease != nil {
			return nil
		}
		if _, locked := errors.AsType[*plan.LockedError](err); locked {
			return err
		}
		_, unavailable := errors.AsType[api.NoLeader](err)
		mayRecover := unavailable && (c.answered || l.holder != nil) && time.Now().Before(deadline)
		if err != nil && !mayRecover {
			return l.unreachable(err)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(renewal / 4):
		}
	}
}

// claim is what a lane has seen while it tries to take the lease.
type claim struct {
	lane     *lane
	holder   plan.Holder
	answered bool      // the server has answered, if only with an error
	version  string    // of another run's lease, as it was first read
	seen     time.Time // when that was
}

// try takes the lease if it is free or has expired. It fails with a NoLeader if another attempt may succeed.
func (c *claim) try(ctx context.Context) error {
	l, want := c.lane, c.object()
	all := "/apis/coordination.k8s.io/v1/namespaces/" + l.access.Namespace + "/leases"
	own := &lease{lane: l, path: all + "/" + want.Name(), run: c.holder.Run}
	f := l.ask(ctx, steps.Ask{Path: own.path})
	c.answered = c.answered || f.Status != 0
	if f.Error != "" || f.Status >= http.StatusInternalServerError {
		return api.NoLeader(Refusal(f))
	}
	var held Object
	if err := decoded(f, &held); err != nil {
		return err
	}
	version := held.Text("metadata.resourceVersion")
	if c.version == "" {
		c.version, c.seen = version, time.Now()
	}
	q := steps.Ask{Method: http.MethodPut, Path: own.path, ContentType: jsonType}
	switch sameRun := held.Text("spec.holderIdentity") == own.run; {
	case held == nil:
		q.Method, q.Path = http.MethodPost, all
	case sameRun && held.Annotation(laneAnnotation) == l.name:
		l.hold(own) // a write that seemed to fail was stored; confirm renews it before it is relied on
		return nil
	case sameRun:
		return errors.New("another block has the same cluster and namespace. Remove one")
	case version != c.version:
		other := &plan.LockedError{Lane: l.name, Expires: true}
		_ = json.Unmarshal([]byte(held.Annotation(holderAnnotation)), &other.Holder) // it only explains
		return other
	case time.Since(c.seen) < expiry:
		return nil
	}
	want.Set("metadata.resourceVersion", version)
	q.Body, own.renewed = want.JSON(), time.Now()
	f, err := l.Send(ctx, q)
	switch {
	case err != nil:
		return err
	case f.Error != "":
		return api.NoLeader(f.Error)
	case f.Succeeded():
		l.hold(own)
	case f.Status != http.StatusConflict:
		return errors.New(string(f.Body))
	}
	return nil
}

// object returns the Lease that names this run and this lane.
func (c *claim) object() Object {
	ref := c.lane.ledger()
	ref.Kind = Kind{"coordination.k8s.io/v1", "Lease"}
	holder, _ := json.Marshal(c.holder) // it has only texts, a number and a time
	o := ref.New()
	annotations := o.Make("metadata.annotations")
	annotations[holderAnnotation] = string(holder)
	annotations[laneAnnotation] = c.lane.name
	o["spec"] = Object{"holderIdentity": c.holder.Run, "leaseDurationSeconds": expiry.Seconds(), "renewTime": now()}
	return o
}

func now() string { return time.Now().UTC().Format(microTime) }

// hold renews a lease until Unlock.
func (l *lane) hold(s *lease) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	s.stop, l.lease = func() { cancel(); wg.Wait() }, s
	wg.Go(func() {
		for ctx.Err() == nil {
			select {
			case <-ctx.Done():
			case <-time.After(renewal):
				_, _ = s.renew(ctx) // confirm reports a failure that lasts
			}
		}
	})
}

// renew fails if the lease has another holder, or with a NoLeader if the server doesn't tell.
// It returns the version of the lease.
func (s *lease) renew(ctx context.Context) (version string, _ error) {
	patch, _ := json.Marshal([]Object{{"op": "test", "path": "/spec/holderIdentity", "value": s.run},
		{"op": "replace", "path": "/spec/renewTime", "value": now()}})
	began := time.Now()
	f := s.lane.ask(ctx, steps.Ask{Method: http.MethodPatch, Path: s.path, Body: string(patch),
		ContentType: "application/json-patch+json", Timeout: expiry / 3})
	var renewed Object
	switch {
	case f.Status == http.StatusNotFound || f.Status == http.StatusUnprocessableEntity:
		return "", errors.New("this run has lost its lock to another run")
	case Refusal(f) != "":
		return "", api.NoLeader("the lock can't be renewed: " + Refusal(f))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.renewed = began
	err := json.Unmarshal(f.Body, &renewed)
	return renewed.Text("metadata.resourceVersion"), err
}

// confirm fails if another run may have taken the lease over. Runs without a lock have a nil lease.
func (s *lease) confirm(ctx context.Context) (err error) {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	old := time.Since(s.renewed) > expiry/2
	s.mu.Unlock()
	if old {
		_, err = s.renew(ctx)
	}
	return err
}

// Unlock implements plan.Lane.
func (l *lane) Unlock(ctx context.Context) error {
	s := l.lease
	if l.lease, l.holder = nil, nil; s == nil {
		return nil
	}
	if s.stop(); l.absent() {
		return nil
	}
	version, err := s.renew(ctx)
	if err != nil {
		return err
	}
	only := Object{"preconditions": Object{"resourceVersion": version}}
	return decoded(l.ask(ctx, steps.Ask{Method: http.MethodDelete, Path: s.path, ContentType: jsonType,
		Body: only.JSON()}), new(Object))
}
