package kube

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps"
)

// plugin prints another token each time.
const plugin = `#!/bin/sh
printf x >>"$0.runs"
echo '{"apiVersion":"client.authentication.k8s.io/v1","kind":"ExecCredential","status":{"token":"'$(cat "$0.runs")'"}}'
`

// busyServer rejects the first token, turns each request away once, and forgets the first list after its first page.
func busyServer() http.HandlerFunc {
	var mu sync.Mutex
	seen := map[string]int{}
	return func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		if r.Header.Get("Authorization") == "Bearer x" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		seen[r.RequestURI]++
		body, status := "{}", http.StatusOK
		switch query := r.URL.Query(); {
		case seen[r.RequestURI] == 1:
			w.Header().Set("Retry-After", "0")
			status = http.StatusTooManyRequests
		case r.URL.Path == "/api/v1":
			body = `{"resources": [{"name": "pods", "kind": "Pod"}]}`
		case query.Get("continue") != "" && seen[r.RequestURI] == 2:
			status = http.StatusGone
		case query.Get("continue") != "":
			body = `{"items": [{"metadata": {"name": "b"}}]}`
		case query.Get("limit") == "0":
			body = `{"items": [{"metadata": {"name": "a"}}, {"metadata": {"name": "b"}}]}`
		case query.Has("limit"):
			body = `{"items": [{"metadata": {"name": "a"}}], "metadata": {"continue": "b"}}`
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body) // the client notices a loss
	}
}

// authorityOf returns the certificate of a server as a kubeconfig has it.
func authorityOf(server *httptest.Server) string {
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	return base64.StdEncoding.EncodeToString(authority)
}

func TestBusyServer(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the plugin is a shell script")
	}
	server := httptest.NewTLSServer(busyServer())
	defer server.Close()
	config := fmt.Sprintf(`{clusters: [{name: a, cluster: {server: %q, certificate-authority-data: %q}}],
users: [{name: a, user: {exec: {apiVersion: client.authentication.k8s.io/v1, command: ./plugin,
  interactiveMode: Never}}}],
contexts: [{name: a, context: {cluster: a, user: a}}]}`, server.URL, authorityOf(server))
	dir := t.TempDir()
	for name, text := range map[string]string{"config": config, "plugin": plugin} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	access := Access{Kubeconfig: filepath.Join(dir, "config"), Context: "a"}
	all := New(&plan.Desired{APIs: map[string]any{"k": access}}, new(secret.Set), nil)
	defer all.Close()
	l, err := all.Open("k")
	if err != nil {
		t.Fatal(err)
	}
	pods := List{Kind: Kind{"v1", "Pod"}}
	for _, list := range []string{"forgotten", "in pages"} {
		r, err := l.Read(t.Context(), []plan.Query{pods})
		if found, _ := pods.In(r.Facts); err != nil || len(found.All()) != 2 {
			t.Errorf("a list that is %s: %v, %v", list, found.All(), err)
		}
	}
	if f, err := l.(*lane).Send(t.Context(), steps.Ask{Method: http.MethodPost, Path: "/a"}); !f.Succeeded() {
		t.Errorf("a change: %d, %v", f.Status, err)
	}
}
