package kube

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/net/websocket"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/api"
)

// The frames of all three lengths are those of another implementation of WebSockets.
func TestAttach(t *testing.T) {
	server := httptest.NewServer(websocket.Server{Handler: func(ws *websocket.Conn) {
		var all, message []byte
		for websocket.Message.Receive(ws, &message) == nil && message[0] == stdin {
			all = append(all, message[1:]...)
		}
		_ = websocket.Message.Send(ws, append([]byte{stdout}, all...))
		_ = websocket.Message.Send(ws, []byte("\x02warning"))
		_ = websocket.Message.Send(ws, []byte("\x03"+`{"details":{"causes":[{"reason":"ExitCode","message":"7"}]}}`))
	}})
	defer server.Close()
	for _, size := range []int{0, 124, 125, 70000} {
		q := Exec(Ref{Namespace: "a", Name: "b"}, "c", []string{"cat"}, false)
		q.API.Servers = []steps.Server{{URL: server.URL}}
		stream, err := new(api.Client).Direct().Stream(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		var out, errs bytes.Buffer
		in := strings.Repeat("x", size)
		if status, err := Attach(stream, strings.NewReader(in), &out, &errs, nil); status != 7 ||
			out.String() != in || errs.String() != "warning" {
			t.Errorf("%d bytes: status %d, %d bytes, %q, %v", size, status, out.Len(), &errs, err)
		}
	}
	broken := struct {
		io.Reader
		io.Writer
	}{strings.NewReader("\x82\x05\x01a"), io.Discard}
	if _, err := Attach(broken, strings.NewReader(""), io.Discard, io.Discard, nil); err == nil {
		t.Error("a connection that breaks off counts as success")
	}
}

// closedHosts forward no connections.
type closedHosts struct{ Hosts }

func (closedHosts) Dial(context.Context, string, string, string) (net.Conn, error) {
	return nil, api.ErrNoForwarding
}

// A setting that would be ignored must not let a run connect in another way than kubectl does.
func TestUnsupportedKubeconfigs(t *testing.T) {
	for cluster, want := range map[string]string{
		`server: "http://127.0.0.1:1"`:                                    "must start with https",
		`server: "https://127.0.0.1:1", insecure-skip-tls-verify: true`:   "insecure-skip-tls-verify",
		`server: "https://127.0.0.1:1", proxy-url: "http://127.0.0.1:2"`:  "proxy-url",
		`server: "https://127.0.0.1:1", certificate-authority: "missing"`: "missing",
		`server: "https://127.0.0.1:1"`:                                   "doesn't allow forwarding",
	} {
		file := filepath.Join(t.TempDir(), "config")
		text := "{clusters: [{name: a, cluster: {" + cluster + "}}], contexts: [{name: a, context: {cluster: a}}]}"
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		d := &plan.Desired{APIs: map[string]any{"k": Access{Kubeconfig: file, Context: "a", Via: []string{"h"}}}}
		l, err := New(d, nil, closedHosts{}).Open("k")
		if err == nil {
			_, err = l.Read(t.Context(), nil)
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", cluster, err, want)
		}
	}
}
