package kube

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/hcl/limits"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/api"
)

// The ledger is a Secret, compressed because a Secret holds at most 1 MiB. The lock is a Lease with the same name.

const (
	ledgerKey        = "ledger.json.gz"
	holderAnnotation = "clusterform.holder"
	// A run renews its lease every renewal. Another run takes it over after it has seen no renewal for expiry, so
	// no clocks are compared.
	renewal, expiry = 2 * time.Second, 15 * time.Second
	microTime       = "2006-01-02T15:04:05.000000Z07:00"
	// outageLimit is how long a write of the ledger waits for an API server that is overloaded or restarts.
	outageLimit = time.Minute
)

// LedgerName returns the name of the ledger and the lock of a configuration.
func LedgerName(owner string) string {
	name := strings.NewReplacer(".", "-", "_", "-").Replace(strings.ToLower(owner))
	if name != owner {
		name += "-" + plan.Hash([]byte(owner))[:8]
	}
	return "clusterform-" + name
}

func (l *lane) ledger() Ref {
	return Ref{Kind{"v1", "Secret"}, l.access.Namespace, LedgerName(l.owner)}
}

// unpack returns the ledger in a Secret. A damaged one is returned as it is, so that the plan reports it.
func unpack(stored Object) []byte {
	if stored == nil {
		return nil
	}
	text, _ := stored.Part("data")[ledgerKey].(string)
	r, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(text)))
	var ledger []byte
	if err == nil {
		ledger, err = limits.ReadAll(r)
	}
	if err != nil {
		return []byte("damaged")
	}
	return ledger
}

// record stores the ledger of a batch, and tries again while the API server is unavailable.
func (l *lane) record(ctx context.Context, b plan.Batch) error {
	deadline := time.Now().Add(outageLimit)
	for {
		err := l.store(ctx, b.Ledger)
		if err == nil || len(b.Steps) == 0 && l.destroyed(ctx) {
			return nil
		}
		if _, unavailable := errors.AsType[api.NoLeader](err); !unavailable || time.Now().After(deadline) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(renewal / 4):
		}
	}
}

// store writes the ledger, or deletes an empty one. It fails with a NoLeader if another attempt may succeed.
func (l *lane) store(ctx context.Context, ledger []byte) error {
	ref := l.ledger()
	in := Objects{Path: "/api/v1/namespaces/" + ref.Namespace + "/secrets", Namespaced: true}
	q := &steps.Ask{Method: http.MethodDelete, Path: in.pathOf(ref.Name)}
	if len(ledger) > 0 {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		_, _ = w.Write(ledger) // into memory
		_ = w.Close()
		o := ref.New()
		o["data"] = Object{ledgerKey: packed.Bytes()}
		q = in.Apply(o)
	}
	if err := l.lease.confirm(ctx); err != nil {
		return err
	}
	switch f := l.ask(ctx, *q); {
	case f.Error != "" || f.Status >= http.StatusInternalServerError:
		return api.NoLeader(Refusal(f))
	case Refusal(f) != "" && (len(ledger) > 0 || f.Status != http.StatusNotFound):
		return errors.New(Refusal(f))
	}
	return nil
}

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

func (l *lane) lock(ctx context.Context, h plan.Holder) error {
	if l.lease != nil {
		return nil
	}
	ref := l.ledger()
	ref.Kind = Kind{"coordination.k8s.io/v1", "Lease"}
	all := "/apis/coordination.k8s.io/v1/namespaces/" + ref.Namespace + "/leases"
	holder, _ := json.Marshal(h) // it has only texts, a number and a time
	want, first, began := ref.New(), "", time.Now()
	want.Make("metadata.annotations")[holderAnnotation] = string(holder)
	want["spec"] = Object{"holderIdentity": h.Run, "leaseDurationSeconds": expiry.Seconds(), "renewTime": now()}
	for {
		var held Object
		if err := decoded(l.ask(ctx, steps.Ask{Path: all + "/" + ref.Name}), &held); err != nil {
			return l.unreachable(err)
		}
		version := held.Text("metadata.resourceVersion")
		first = cmp.Or(first, version)
		switch {
		case held.Text("spec.holderIdentity") == h.Run && held != nil:
			return l.unreachable(errors.New("another block has the same cluster and namespace. Remove one"))
		case held != nil && version != first:
			other := &plan.LockedError{Lane: l.name, Expires: true}
			_ = json.Unmarshal([]byte(held.Annotation(holderAnnotation)), &other.Holder) // it only explains
			return other
		case held == nil || time.Since(began) >= expiry:
			q := steps.Ask{Method: http.MethodPost, Path: all, ContentType: jsonType}
			if want.Set("metadata.resourceVersion", version); held != nil {
				q.Method, q.Path = http.MethodPut, all+"/"+ref.Name
			}
			q.Body = want.JSON()
			if f, err := l.Send(ctx, q); err != nil {
				return l.unreachable(err)
			} else if f.Error != "" {
				return l.unreachable(errors.New(f.Error))
			} else if f.Succeeded() {
				l.hold(&lease{lane: l, path: all + "/" + ref.Name, run: h.Run})
				return nil
			} else if f.Status != http.StatusConflict {
				return l.unreachable(errors.New(string(f.Body)))
			}
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(renewal / 4):
		}
	}
}

func now() string { return time.Now().UTC().Format(microTime) }

// hold renews a lease until Unlock.
func (l *lane) hold(s *lease) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	s.renewed, s.stop, l.lease = time.Now(), func() { cancel(); wg.Wait() }, s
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
