package marathon

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
)

// leader answers with documents by path. It requires credentials, and is only reached by the redirect
// of a standby.
type leader struct {
	sync.Map
	source feed.Source
}

func newLeader(t *testing.T) *leader {
	l := &leader{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch text, there := l.Load(r.URL.Path); {
		case r.Header.Get("Authorization") != "Basic x":
			w.WriteHeader(http.StatusUnauthorized)
		case !there:
			w.WriteHeader(http.StatusNotFound)
		default:
			io.WriteString(w, text.(string))
		}
	}))
	alias := strings.Replace(server.Listener.Addr().String(), "127.0.0.1", "localhost", 1)
	standby := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Redirect(w, r, "http://"+alias+r.URL.RequestURI(), http.StatusFound)
	}))
	stopped := httptest.NewServer(nil)
	stopped.Close()
	t.Cleanup(server.Close)
	t.Cleanup(standby.Close)
	l.source, _ = New(feed.Access{URLs: []string{stopped.URL, standby.URL}, Aliases: []string{alias},
		Authorization: "Basic x"})
	return l
}

// ready returns the ready endpoints after Marathon has got this app.
func (l *leader) ready(app string) string {
	l.Store("/v2/apps", `{"apps": [{"id": "/web", "version": "2", "versionInfo": {"lastConfigChangeAt": "2"}, `+app+`}]}`)
	apps, err := l.source.Read(context.Background())
	if err != nil {
		return err.Error()
	}
	var out []string
	for _, a := range apps {
		for _, e := range a.Endpoints {
			if p := a.Ports[e.Port]; e.Ready {
				out = append(out, fmt.Sprintf("%s/%d=%s", p.Name, p.Service, e.Address))
			}
		}
	}
	return strings.Join(out, " ")
}

// running lists tasks, each as its host and further fields.
func running(tasks ...string) string {
	for i, t := range tasks {
		host, more, _ := strings.Cut(t, " ")
		tasks[i] = fmt.Sprintf(`{"id": %q, "host": %[1]q, "state": "TASK_RUNNING", "version": "2", "ports": [1, 2],
			"ipAddresses": [{"ipAddress": "10.1.0.1"}], "startedAt": %q %s}`, host, time.Now().Format(time.RFC3339), more)
	}
	return `, "tasks": [` + strings.Join(tasks, ",") + "]"
}

const (
	http10  = `"portDefinitions": [{"name": "http", "port": 10}]`
	checked = http10 + `, "healthChecks": [{"gracePeriodSeconds": 300}]`
	alive   = `, "healthCheckResults": [{"alive": true}]`
	pending = `, "healthCheckResults": [{"alive": false, "consecutiveFailures": 0}]`
	failing = `, "healthCheckResults": [{"alive": false, "consecutiveFailures": 1}]`
	lost    = `, "state": "TASK_UNREACHABLE"`
)

func TestReadyTasks(t *testing.T) {
	readiness := http10 + `, "readinessChecks": [{}], "deployments": [{"id": "d"}],
		"readinessCheckResults": [{"taskId": "a", "ready": true}, {"taskId": "b", "ready": false}]`
	for name, history := range map[string][]string{
		"states": {http10 + running("a", `b , "state": "TASK_KILLING"`, `c , "state": "TASK_STAGING"`), "http/10=a:1"},
		"health": {checked + running("a "+alive, "b "+pending, "c "+failing, "d"), "http/10=a:1",
			checked + running("a "+failing), ""},
		"the previous task failed": {checked + running(`a , "healthCheckResults": [{"alive": true},
			{"consecutiveFailures": 3, "lastFailure": "2020-01-01T00:00:00.000Z"}]`), "http/10=a:1"},
		"a new leader has no results": {checked + running("a "+alive, "b"), "http/10=a:1",
			checked + running("a "+pending, "b"), "http/10=a:1"},
		"nor has a new follower": {checked + running("a"), "http/10=a:1", checked + running("a", "b"), "http/10=a:1"},
		"during a deployment": {checked + `, "deployments": [{}]` +
			running(`a , "startedAt": "2020-01-01T00:00:00.000Z"`, "b"), "http/10=a:1"},
		"readiness": {readiness + running("a", "b", "c", `d , "version": "1"`), "http/10=a:1 http/10=d:1"},
		"unreachable": {http10 + running("a", "b"), "http/10=a:1 http/10=b:1", http10 + running("a", "b "+lost),
			"http/10=a:1", http10 + running("a "+lost, "b "+lost, "c "+lost), "http/10=a:1 http/10=b:1"},
		"mappings": {`"container": {"portMappings": [{"name": "own", "containerPort": 80, "servicePort": 10},
			{"name": "dns", "hostPort": 0, "protocol": "udp"}, {"name": "mapped", "hostPort": 0, "servicePort": 12}]}` +
			running("a"), "own/10=10.1.0.1:80 mapped/12=a:2"},
		"an old task has its own ports and checks": {checked + running(`a , "version": "0"`), "http/10=a:2"},
	} {
		l := newLeader(t)
		l.Store("/v2/apps/web/versions/0", `{"portDefinitions": [{"name": "admin"}, {"name": "http"}]}`)
		for i := 0; i < len(history); i += 2 {
			if got := l.ready(history[i]); got != history[i+1] {
				t.Errorf("%s, read %d: got %q, want %q", name, i/2, got, history[i+1])
			}
		}
	}
}

func TestPods(t *testing.T) {
	l := newLeader(t)
	instance := func(host, status string) string {
		return fmt.Sprintf(`{"status": %q, "agentHostname": %q, "containers": [{"status": "TASK_RUNNING",
			"endpoints": [{"name": "http", "allocatedHostPort": 31000}]}]}`, status, host)
	}
	l.Store("/v2/pods/::status", `[{"id": "/pod", "spec": {"containers": [{"endpoints": [{"name": "http"}]}]},
		"instances": [`+instance("a", "STABLE")+","+instance("b", "DEGRADED")+"]}]")
	if got := l.ready(http10); got != "http/0=a:31000" {
		t.Error(got)
	}
}

// An answer that isn't the whole list must not look like a Marathon without apps.
func TestBrokenAnswers(t *testing.T) {
	l := newLeader(t)
	for _, text := range []string{"", "{}", "<html>", `{"message": "no leader"}`, `{"apps": [`, `{"apps": [{"id": "/a"}`} {
		l.Store("/v2/apps", text)
		if apps, err := l.source.Read(t.Context()); err == nil {
			t.Errorf("%q gives %v", text, apps)
		}
	}
}

func TestEvents(t *testing.T) {
	l, changes := newLeader(t), 0
	l.Store("/v2/events", "\r\n\r\nevent: status_update_event\r\n\r\n")
	if err := l.source.Watch(t.Context(), func() { changes++ }); err == nil || changes != 2 {
		t.Errorf("%d changes for a connection and an event, then %v", changes, err)
	}
}

func TestLabelledAppsHaveTheDateOfTheirOldestVersion(t *testing.T) {
	l := newLeader(t)
	l.Store("/v2/apps", `{"apps": [{"id": "/web", "labels": {"HAPROXY_GROUP": "external"}}]}`)
	l.Store("/v2/apps/web/versions", `{"versions": ["2021-03-01T10:00:00.123Z", "2019-03-01T10:00:00.123Z"]}`)
	if apps, err := l.source.Read(t.Context()); err != nil || apps[0].Created.Year() != 2019 {
		t.Errorf("%+v, %v", apps, err)
	}
}

func TestChecksOfPorts(t *testing.T) {
	var d definition
	err := json.Unmarshal([]byte(`{"healthChecks": [{"protocol": "COMMAND"}, {"protocol": "HTTP", "path": "ping"},
		{"protocol": "MESOS_HTTP", "portIndex": 1}, {"protocol": "TCP", "portIndex": 2}]}`), &d)
	if err != nil {
		t.Fatal(err)
	}
	for i, path := range []string{"/ping", "/", "", ""} {
		if d.checkPath(i) != path || (app{definition: d}).isHTTP(i) != (i == 0) {
			t.Errorf("port %d: the path is %q, and HTTP is %v", i, d.checkPath(i), (app{definition: d}).isHTTP(i))
		}
	}
}
