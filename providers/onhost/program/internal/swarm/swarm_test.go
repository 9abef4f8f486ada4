package swarm

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/relay"
)

// serve starts a relay with one client file. Its socket replays answers of a real engine, after edit.
func serve(t *testing.T, client string, edit func([]byte) []byte) string {
	var answers map[string]json.RawMessage
	data, err := os.ReadFile("../../../../swarm/services/testdata/engine.json")
	if err != nil || json.Unmarshal(data, &answers) != nil {
		t.Fatal("no answers: ", err)
	}
	return serveAnswers(t, client, func(path string) []byte { return edit(answers[path]) })
}

func serveAnswers(t *testing.T, client string, answer func(path string) []byte) string {
	dir := t.TempDir()
	l, err := net.Listen("unix", filepath.Join(dir, "s"))
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "a.json"), []byte(client), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	replay := func(w http.ResponseWriter, r *http.Request) { w.Write(answer(r.URL.Path)) }
	go http.Serve(l, http.HandlerFunc(replay))
	s := httptest.NewServer(newRelay(l.Addr().String(), dir))
	t.Cleanup(s.Close)
	return s.URL
}

func TestStoppingTasksLeave(t *testing.T) {
	var stop atomic.Bool
	s, _ := New(feed.Access{URLs: []string{serve(t, `{"addresses":["127.0.0.1"]}`, func(b []byte) []byte {
		if stop.Load() {
			return bytes.ReplaceAll(b, []byte(`"DesiredState":"running"`), []byte(`"DesiredState":"shutdown"`))
		}
		return b
	})}})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var seen []string
	_ = s.Watch(ctx, func() {
		apps, err := s.Read(ctx)
		if seen = append(seen, fmt.Sprint(apps, err)); stop.Swap(true) {
			cancel()
		}
	})
	if len(seen) != 2 || !strings.Contains(seen[0],
		"{plain map[team:a] 2026-12-26 08:17:37.399258951 +0000 UTC 1 [{ 0 false}] [{0 10.77.0.11:8080 true  0 }] "+
			"[{10.77.0.11 true}]}") ||
		!strings.Contains(seen[0], "2 [{http 0 false}] [{0 10.77.0.1") || strings.Contains(seen[1], "10.77.") {
		t.Errorf("%q", seen)
	}
}

// After a change of leader, the managers list running tasks without the ports that Docker picked.
func TestManagersLosePorts(t *testing.T) {
	const (
		services = `[{"ID":"s","Spec":{"Name":"web"},
			"Endpoint":{"Ports":[{"Protocol":"tcp","TargetPort":80,"PublishMode":"host"}]}}]`
		nodes = `[{"ID":"n","Status":{"State":"ready","Addr":"127.0.0.1"}}]`
		tasks = `[{"ID":"t","ServiceID":"s","NodeID":"n","DesiredState":"running",
			"Status":{"State":"running","PortStatus":{"Ports":[%s]}}}]`
		containers = `[{"Labels":{"com.docker.swarm.task.id":"t"},"Ports":[
			{"IP":"::","PrivatePort":80,"PublicPort":32001,"Type":"tcp"},
			{"IP":"0.0.0.0","PrivatePort":80,"PublicPort":32000,"Type":"tcp"}]}]`
	)
	connect := func(ports, containers string) *source {
		answers := map[string]string{"/services": services, "/nodes": nodes, "/tasks": fmt.Sprintf(tasks, ports),
			relay.ContainersPath: containers}
		url := serveAnswers(t, `{"authorization":"a"}`, func(path string) []byte { return []byte(answers[path]) })
		s, _ := New(feed.Access{URLs: []string{url}, Authorization: "a"})
		return s.(*source)
	}
	want := func(when string, s *source, endpoints string) {
		t.Helper()
		if apps, err := s.Read(t.Context()); err != nil || fmt.Sprint(apps[0].Endpoints) != endpoints {
			t.Errorf("%s: %v, %v", when, apps, err)
		}
	}
	const served = "[{0 127.0.0.1:32000 true  0 }]"
	want("a new proxy", connect("", containers), served)

	silent := connect("", "")
	running := connect(`{"Protocol":"tcp","TargetPort":80,"PublishedPort":32000}`, "")
	want("before the change", running, served)
	running.managers = silent.managers
	want("a running proxy that can't ask the node", running, served)

	for range nodeAttempts {
		if _, err := silent.Read(t.Context()); err == nil {
			t.Fatal("a restart of the node's relay drops its tasks")
		}
	}
	want("a node that stays silent", silent, "[]")
}

func TestAdmission(t *testing.T) {
	for _, c := range []struct {
		client, sent string
		admitted     bool
	}{
		{`{"addresses":["127.0.0.1"]}`, "", true},
		{`{"addresses":["127.0.0.2"]}`, "", false},
		{`{"authorization":"Bearer a"}`, "Bearer a", true},
		{`{"authorization":"Bearer a","addresses":["127.0.0.1"]}`, "Bearer b", false},
		{`{`, "", false},
	} {
		s, _ := New(feed.Access{URLs: []string{serve(t, c.client, bytes.Clone)}, Authorization: c.sent})
		apps, err := s.Read(t.Context())
		if (err == nil) != c.admitted || strings.Contains(fmt.Sprint(apps), "hunter2") {
			t.Errorf("%+v: %v, %v", c, apps, err)
		}
	}
}

func TestProbe(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(map[string]int{"/": 200, "/moved": 302, "/ill": 503}[r.URL.Path])
	}))
	_, port, _ := net.SplitHostPort(s.Listener.Addr().String())
	for args, passes := range map[string]bool{"": true, "/": true, "/moved": true, "/ill": false} {
		if err := Probe(strings.Fields(port + " " + args)); (err == nil) != passes {
			t.Errorf("%q: %v", args, err)
		}
	}
	if s.Close(); Probe([]string{port}) == nil {
		t.Error("a closed port passes")
	}
}

func TestProbeWithTLS(t *testing.T) {
	s := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer s.Close()
	_, port, _ := net.SplitHostPort(s.Listener.Addr().String())
	if err := Probe([]string{port, "/", "https"}); err != nil {
		t.Error(err)
	}
	if Probe([]string{port, "/"}) == nil {
		t.Error("plain HTTP passes")
	}
}
