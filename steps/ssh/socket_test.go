package ssh

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// A socket is opened by sshd or, if that fails, by the socket's command.
func TestSocketOnHost(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "s")
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	s := &httptest.Server{Listener: l, Config: &http.Server{}}
	s.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "sshd") })
	s.Start()
	defer s.Close()
	const answers = `sh -c 'read -r l; printf "HTTP/1.1 200 OK\r\nContent-Length: 7\r\n\r\ncommand"; cat >/dev/null'`
	all := lanes(t, startSSHD(t, "").target(), Options{})
	workstation, err := all.Open(testContext(t), steps.DirectLane)
	if err != nil {
		t.Fatal(err)
	}
	for want, socket := range map[string]steps.Socket{
		"sshd":                       {Host: "m1", Path: path, Command: answers},
		"command":                    {Host: "m1", Path: path + "x", Command: answers},
		"through m1: cannot connect": {Host: "m1", Path: path + "x"},
		"with status 3: no engine":   {Host: "m1", Path: path + "x", Command: "sh -c 'echo no engine >&2; exit 3'"},
		`No host "m9" is declared`:   {Host: "m9", Path: path, Command: answers},
		"it is stopped":              {Host: "m1", Path: path, Guard: "echo it is stopped; false"},
	} {
		q := steps.Ask{API: steps.API{Servers: []steps.Server{{URL: "http://engine", Socket: socket}}}, Path: "/"}
		q.Timeout = time.Minute
		r, err := workstation.Read(testContext(t), []plan.Query{q})
		if f, _ := q.In(r.Facts); err != nil || string(f.Body) != want && !strings.Contains(f.Error, want) {
			t.Errorf("want %q: %+v %v", want, f, err)
		}
	}
	m1, err := all.Open(testContext(t), "m1")
	if err != nil {
		t.Fatal(err)
	}
	own := steps.Server{URL: "http://own", Socket: steps.Socket{Host: steps.OwnHost, Path: path, Guard: "true"}}
	q := steps.Ask{API: steps.API{Servers: []steps.Server{own}}, Path: "/", Timeout: time.Minute}
	r, err := m1.Read(testContext(t), []plan.Query{q})
	if f, _ := q.In(r.Facts); err != nil || string(f.Body) != "sshd" {
		t.Errorf("its own socket: %+v %v", f, err)
	}
}
