package kube

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/limits"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/api"
)

// The ledger is a Secret, compressed because a Secret holds at most 1 MiB.

const (
	ledgerKey = "ledger.json.gz"
	// outageLimit is how long the lock and the ledger wait for an API server that is overloaded or restarts.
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

// NoLedger is a fact of every reading: the namespace has no ledger of the configuration.
type NoLedger struct{}

func (NoLedger) Key() string { return "kube no ledger" }

func (q NoLedger) In(f plan.Facts) bool { return f[q.Key()] == true }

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
