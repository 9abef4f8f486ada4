package kube

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
)

// servedLane returns the lane of a cluster whose API server is the handler.
func servedLane(t *testing.T, name string, handler http.HandlerFunc) *lane {
	t.Helper()
	server := httptest.NewTLSServer(handler)
	t.Cleanup(server.Close)
	access := Access{Kubeconfig: filepath.Join(t.TempDir(), "config"), Context: "a", Namespace: "default"}
	config := fmt.Sprintf(`{clusters: [{name: a, cluster: {server: %q, certificate-authority-data: %q}}],
users: [{name: a, user: {token: oats}}], contexts: [{name: a, context: {cluster: a, user: a}}]}`,
		server.URL, authorityOf(server))
	if err := os.WriteFile(access.Kubeconfig, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	all := New(&plan.Desired{APIs: map[string]any{name: access}}, new(secret.Set), nil)
	t.Cleanup(all.Close)
	opened, err := all.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	return opened.(*lane)
}

// overdueLane returns a lane that must renew its lease before it writes.
func overdueLane(t *testing.T, handler http.HandlerFunc) plan.Lane {
	t.Helper()
	l := servedLane(t, "k", handler)
	l.lease = &lease{lane: l, path: "/leases/a", stop: func() {}}
	return l
}

func TestLedgerIsWrittenAfterAnOutage(t *testing.T) {
	for _, c := range []struct {
		name, path string
		status     int // of the first two answers for the path
		written    bool
	}{
		{"the renewal times out", "/leases/", http.StatusGatewayTimeout, true},
		{"the write times out", "/secrets/", http.StatusGatewayTimeout, true},
		{"another run has the lock", "/leases/", http.StatusUnprocessableEntity, false},
		{"the write is forbidden", "/secrets/", http.StatusForbidden, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			var attempts atomic.Int32
			var written atomic.Bool
			l := overdueLane(t, func(w http.ResponseWriter, r *http.Request) {
				if strings.Contains(r.URL.Path, c.path) && attempts.Add(1) <= 2 {
					w.WriteHeader(c.status)
				} else if strings.Contains(r.URL.Path, "/secrets/") {
					written.Store(true)
				}
				_, _ = io.WriteString(w, "{}") // the client notices a loss
			})
			_, err := l.Run(t.Context(), plan.Batch{Ledger: []byte("{}")}, func(plan.Progress) {})
			if written.Load() != c.written || (err == nil) != c.written {
				t.Errorf("written is %v, want %v; error: %v", written.Load(), c.written, err)
			}
		})
	}
}

func TestOptionalListTellsSilenceFromRefusal(t *testing.T) {
	for status, silent := range map[int]bool{http.StatusForbidden: false, http.StatusGatewayTimeout: true} {
		l := servedLane(t, "k", func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == "/api/v1":
				_, _ = io.WriteString(w, `{"resources": [{"name": "pods", "kind": "Pod"}]}`)
			case strings.HasSuffix(r.URL.Path, "/pods"):
				w.WriteHeader(status)
			default:
				w.WriteHeader(http.StatusNotFound)
			}
		})
		pods := List{Kind: Kind{"v1", "Pod"}, Optional: true}
		r, err := l.Read(t.Context(), []plan.Query{pods})
		found, _ := pods.In(r.Facts)
		if err != nil || !found.Unread || (found.Silence != "") != silent || !(NoLedger{}).In(r.Facts) {
			t.Errorf("status %d: %+v, %v", status, r.Facts, err)
		}
	}
}
