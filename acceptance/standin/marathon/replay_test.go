package marathon

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/standin/daemon"
	"github.com/clusterform/clusterform/acceptance/standin/info"
	"github.com/clusterform/clusterform/acceptance/standin/task"
)

type memory = stored

// lead starts a leading Marathon. pump plays its master, which has one agent.
func lead(t *testing.T, store memory, args ...string) *Marathon {
	t.Helper()
	build := daemon.Build{Version: "1.10.26"}
	f, err := read(build, append([]string{"--mesos_authentication_principal", "marathon", "--master", "127.0.0.1:5150", "--hostname", "127.0.0.1", "--http_port", "8280"}, args...), nil)
	if err != nil {
		t.Fatal(err)
	}
	m := newMarathon(build, f, io.Discard)
	m.zk = store
	m.load()
	connect(m)
	return m
}

func connect(m *Marathon) {
	s := &session{url: "http://127.0.0.1:5150/standin/scheduler", roles: m.roles(), calls: make(chan []byte, 1000), stop: func() {}}
	e := event{Type: "SUBSCRIBED"}
	e.Subscribed.Framework.Value = "49f39bb5-6d8a-440e-bf2f-853083e05983-0000"
	m.event(s, &e)
}

// pumped is called after each status of a task.
var pumped = func() {}

// pump answers the calls of the framework until there are none.
func pump(t *testing.T, m *Marathon) {
	t.Helper()
	m.mu.Lock()
	defer m.mu.Unlock()
	for n := 0; ; n++ {
		if m.session == nil { // a new role
			connect(m)
		}
		var c struct {
			Type   string
			Accept struct {
				Operations []struct {
					Launch struct {
						Tasks []task.Info `json:"task_infos"`
					}
				}
			}
			Kill struct {
				Task info.ID `json:"task_id"`
			}
		}
		select {
		case text := <-m.session.calls:
			if err := json.Unmarshal(text, &c); err != nil {
				t.Fatal(err)
			}
		default:
			return
		}
		status := func(id info.ID, state, message string) {
			m.update(task.Status{Task: id, State: state, Message: message, Container: &task.ContainerStatus{Networks: []task.NetworkStatus{{Addresses: []task.NetworkAddress{{IP: "127.0.0.1"}}}}}})
			pumped()
		}
		switch c.Type {
		case "REVIVE":
			rs, _ := info.ParseResources("ports:[31000-32000];cpus:4;mem:4096;disk:8192", "*")
			var offers []offer
			for _, role := range m.session.roles {
				o := offer{ID: info.ID{Value: "49f39bb5-6d8a-440e-bf2f-853083e05983-O" + itoa(n)}, Agent: info.ID{Value: "49f39bb5-6d8a-440e-bf2f-853083e05983-S0"},
					Hostname: "127.0.0.1", Allocation: task.Allocation{Role: role}}
				for _, r := range rs {
					o.Resources = append(o.Resources, task.Resource{Name: r.Name, Value: r.Value})
				}
				_ = json.Unmarshal([]byte(`[{"name":"rack","type":"TEXT","text":{"value":"a"}}]`), &o.Attributes)
				offers = append(offers, o)
			}
			m.offers(offers)
		case "ACCEPT":
			for _, i := range c.Accept.Operations[0].Launch.Tasks {
				status(i.ID, task.Running, "")
				if code := regexp.MustCompile(`exit (\d)`).FindStringSubmatch(i.Command.Value); code != nil {
					status(i.ID, task.Failed, "Command exited with status "+code[1])
				}
			}
		case "KILL":
			status(c.Kill.Task, task.Killed, "Command terminated with signal Terminated")
		}
	}
}

// exchange is a request with the answer that a real Marathon gave.
type exchange struct {
	line         int
	note         string
	method, path string
	header       http.Header
	body         string
	status       int
	want         http.Header
	answer       string
}

// exchanges reads a file: "> GET /path", headers and body, "< 200", headers and body.
func exchanges(t *testing.T, file string) (out []*exchange) {
	t.Helper()
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var e *exchange
	note := ""
	for n, line := range strings.Split(string(data), "\n") {
		first, rest, _ := strings.Cut(line, " ")
		switch {
		case strings.HasPrefix(line, "#"):
			if e != nil && e.status == 0 {
				t.Fatalf("%s:%d: no answer before the note", file, n+1)
			}
			note = strings.TrimPrefix(line, "# ")
		case first == ">" && (e == nil || e.status > 0):
			e = &exchange{line: n + 1, note: note, header: http.Header{"Content-Type": {"application/json"}}, want: http.Header{}}
			e.method, e.path, _ = strings.Cut(rest, " ")
			out, note = append(out, e), ""
		case first == ">":
			k, v, is := strings.Cut(rest, ": ")
			if !is {
				e.header.Del("Content-Type")
				continue
			}
			e.header.Set(k, v)
		case first == "<" && e.status == 0:
			fmt.Sscanf(rest, "%d", &e.status)
		case first == "<":
			k, v, _ := strings.Cut(rest, ": ")
			e.want[k] = append(e.want[k], v)
		case e == nil:
		case e.status == 0:
			e.body += line + "\n"
		default:
			e.answer += line + "\n"
		}
	}
	return out
}

var flagsLine = regexp.MustCompile(`(?m)^# flags: (.*)$`)

// TestReplay sends the requests of testdata, whose first lines say where they come from.
func TestReplay(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal(err, "no captures")
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			text, _ := os.ReadFile(file) // exchanges reads it too
			var args []string
			if f := flagsLine.FindSubmatch(text); f != nil {
				args = strings.Fields(string(f[1]))
			}
			m, named := lead(t, memory{}, args...), map[string]string{}
			for _, e := range exchanges(t, file) {
				t.Run(fmt.Sprintf("line%d", e.line), func(t *testing.T) { e.replay(t, m, named) })
			}
		})
	}
}

// replay compares one exchange. named maps ids and versions of the capture to those
// of this run.
func (e *exchange) replay(t *testing.T, m *Marathon, named map[string]string) {
	swap := func(s string) string {
		return identity.ReplaceAllStringFunc(s, func(id string) string {
			if now := named[id]; now != "" {
				return now
			}
			return id
		})
	}
	if e.status != http.StatusConflict && e.method == http.MethodPost && e.path == "/v2/apps" { // in the capture, an earlier app with this id was deleted in between
		var a struct{ ID string }
		_ = json.Unmarshal([]byte(e.body), &a) // it was accepted
		m.api(httptest.NewRecorder(), httptest.NewRequest(http.MethodDelete, "/v2/apps/"+absolute(a.ID), nil))
		pump(t, m)
	}
	r := httptest.NewRequest(e.method, strings.ReplaceAll(swap(e.path), " ", "%20"), strings.NewReader(swap(e.body)))
	r.Header = e.header
	w := httptest.NewRecorder()
	m.api(w, r)
	defer pump(t, m)
	got := w.Body.String()
	if w.Code != e.status {
		t.Fatalf("%s\n%s %s %s: %d, want %d\n%s", e.note, e.method, e.path, e.body, w.Code, e.status, got)
	}
	for k, want := range e.want {
		v, want := strings.Join(w.Header()[k], ", "), strings.Join(want, ", ")
		if identity.MatchString(v) {
			named[want] = v
		}
		if identity.ReplaceAllString(v, "ID") != identity.ReplaceAllString(want, "ID") {
			t.Errorf("%s: %q, want %q", k, v, want)
		}
	}
	var want, have any
	if json.Unmarshal([]byte(e.answer), &want) != nil {
		if text := strings.TrimSpace(e.answer); text != "(no body)" && text != got {
			t.Errorf("%q, want %q", got, text)
		}
		return
	}
	if err := json.Unmarshal([]byte(got), &have); err != nil {
		t.Fatal(err, got)
	}
	if !t.Failed() {
		compare(t, "", want, have, named)
	}
	if t.Failed() {
		t.Logf("%s\n%s %s %s\n got %s\nwant %s", e.note, e.method, e.path, e.body, got, e.answer)
	}
}

// identity matches ids and versions, which differ in each run.
var identity = regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}|\d{4}-\d\d-\d\dT[0-9:.]+Z`)

// unread matches members of the captures that no client reads, and that the double leaves out.
var unread = regexp.MustCompile(`/(servicePorts|localVolumes)$|^/queue/\d+/(role|delay)$|/processed$|` +
	`/processedOffersSummary/|^/(buildref|elected|zookeeper_config|http_config)$|^/marathon_config/|` +
	`^(/groups/\d+)*/(version|dependencies)$`)

// compare checks got against want. "(absent)" stands for a member that is not there,
// and a member "..." for others that were left out.
func compare(t *testing.T, at string, want, got any, named map[string]string) {
	t.Helper()
	switch w := want.(type) {
	case map[string]any:
		g, ok := got.(map[string]any)
		if !ok {
			if id, is := w["id"]; is && len(w) == 1 { // a list of names stands for objects
				compare(t, at, id, got, named)
				return
			}
			t.Errorf("%s: %v, want an object", at, got)
			return
		}
		_, cut := w["..."]
		for _, sign := range []string{"executor", "pods", "healthCheckResults"} { // of an app, a group or a task, of which a capture may show a few members
			_, here := g[sign]
			_, there := w[sign]
			cut = cut || here && !there
		}
		for k, v := range g {
			if _, known := w[k]; !known && !cut {
				t.Errorf("%s/%s: %v, and should not be there", at, k, v)
			}
		}
		for k, v := range w {
			if _, there := g[k]; k == "..." || !there && unread.MatchString(at+"/"+k) {
				continue
			}
			if _, there := g[k]; !there && v != "(absent)" && v != nil {
				t.Errorf("%s/%s is missing", at, k)
				continue
			}
			if v != "(absent)" && v != "(cut)" {
				compare(t, at+"/"+k, v, g[k], named)
			}
		}
	case []any:
		g, ok := got.([]any)
		if !ok || len(g) != len(w) {
			t.Errorf("%s: %v, want %v", at, got, want)
			return
		}
		if strings.HasSuffix(at, "/details") || strings.HasSuffix(at, "/constraints") || strings.HasSuffix(at, "/versions") { // their order is that of a set
			byText := func(a, b any) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) }
			slices.SortFunc(w, byText)
			slices.SortFunc(g, byText)
		}
		for i := range w {
			compare(t, fmt.Sprintf("%s/%d", at, i), w[i], g[i], named)
		}
	case string:
		g, _ := got.(string)
		if o, is := got.(map[string]any); is {
			g, _ = o["id"].(string)
		}
		a, b := identity.FindAllString(w, -1), identity.FindAllString(g, -1)
		for i := range min(len(a), len(b)) {
			if named[a[i]] == "" {
				named[a[i]] = b[i]
			}
		}
		if identity.ReplaceAllString(w, "ID") != identity.ReplaceAllString(g, "ID") {
			t.Errorf("%s: %q, want %q", at, g, w)
		}
	default:
		if n, _ := got.(float64); want == 10000.0 && n > 10000 { // a service port, given when other apps were there
			return
		}
		if want != got && !strings.Contains(at, "/ports/") {
			t.Errorf("%s: %v, want %v", at, got, want)
		}
	}
}
