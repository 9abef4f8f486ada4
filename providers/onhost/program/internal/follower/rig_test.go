package follower

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/onhost/program/internal/haproxy"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

const haproxyPath = "/usr/sbin/haproxy"

var haproxyIsSupported = sync.OnceValue(func() bool {
	said, _ := exec.Command(haproxyPath, "-v").Output() // tests show what is wrong with a broken one
	v, err := version.NewVersion(regexp.MustCompile(`\d+\.\d+`).FindString(string(said)))
	return err != nil || minimum.Proxy.Met(v)
})

// rig is a real HAProxy on loopback, with its files below root.
type rig struct {
	testing.TB
	root      string
	settings  table.Settings
	platforms map[string]*memory
	log       io.Writer // of the follower
	stopProxy func()
	stop      func() // the follower
}

func newRig(t testing.TB) *rig {
	if _, err := os.Stat(haproxyPath); err != nil {
		t.Skip("haproxy is not installed")
	}
	if !haproxyIsSupported() {
		t.Skipf("this HAProxy is older than %s", minimum.Proxy.From)
	}
	root, err := os.MkdirTemp("", "proxy") // t.TempDir is too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(root) })
	r := &rig{TB: t, root: root, log: t.Output(), platforms: map[string]*memory{"old": {}, "new": {}}}
	r.settings = table.Settings{Address: "127.0.0.1", Port: r.freePort(), HTTPSPort: r.freePort(),
		HealthPort: r.freePort(), Groups: []string{"external"}, Timeout: 60, DrainTimeout: 600}
	for _, dir := range []string{table.ConfigDir + "/" + table.CertificatesDir, table.StateDir,
		filepath.Dir(table.StatusPath), filepath.Dir(table.MasterPath)} {
		r.must(os.MkdirAll(root+dir, 0o755))
	}
	r.put(table.SettingsFile, r.settings)
	r.put(table.PlatformsFile, []feed.Access{{Name: "old", Kind: "memory"}, {Name: "new", Kind: "memory"}})
	r.put("haproxy.cfg", "global\n  stats socket "+root+"/admin.sock\n")
	r.startProxy()
	return r
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// ports counts the ports that listen has tried.
var ports atomic.Int32

// listen takes a port below those that the kernel hands out, so that no client or other test gets it, also later.
func (r *rig) listen() net.Listener {
	for range 1000 {
		port := 12000 + (os.Getpid()*500+int(ports.Add(1)))%20000
		if l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port)); err == nil {
			return l
		}
	}
	r.Fatal("no port is free")
	return nil
}

// stopListening frees the port of l at once. Closing isn't enough for that: a program that another test starts has a
// copy of the socket for a moment.
func stopListening(l net.Listener) {
	if socket, err := l.(*net.TCPListener).SyscallConn(); err == nil {
		socket.Control(func(fd uintptr) { syscall.Shutdown(int(fd), syscall.SHUT_RD) })
	}
}

func (r *rig) freePort() int {
	l := r.listen()
	defer l.Close()
	stopListening(l)
	return l.Addr().(*net.TCPAddr).Port
}

// put writes a text, or anything else as JSON, and returns its digest.
func (r *rig) put(name string, v any) string {
	content, _ := json.Marshal(v)
	if text, ok := v.(string); ok {
		content = []byte(text)
	}
	r.must(os.WriteFile(r.root+"/next", content, 0o644))
	r.must(os.Rename(r.root+"/next", r.root+table.ConfigDir+"/"+name))
	return table.Digest(content)
}

// run starts a program, and returns what ends it.
func (r *rig) run(cmd *exec.Cmd) func() {
	r.must(cmd.Start())
	stop := sync.OnceFunc(func() {
		cmd.Process.Signal(syscall.SIGTERM)
		cmd.Wait()
	})
	r.Cleanup(stop)
	return stop
}

func (r *rig) master() haproxy.Master { return haproxy.Master(r.root + table.MasterPath) }

func (r *rig) startProxy() {
	cmd := exec.Command(haproxyPath, "-W", "-f", r.root+table.ConfigDir+"/haproxy.cfg",
		"-f", r.root+table.StateDir, "-S", string(r.master()))
	output, err := os.OpenFile(r.root+"/access.log", os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	r.must(err)
	defer output.Close()
	cmd.Stdout = output
	r.stopProxy = r.run(cmd)
	r.until("HAProxy", func() bool { _, err := r.master().Workers(); return err == nil })
}

func (r *rig) options() Options {
	return Options{ConfigDir: r.root + table.ConfigDir, StateDir: r.root + table.StateDir,
		StatusPath: r.root + table.StatusPath, Master: r.master(), HAProxy: haproxyPath, Log: log.New(r.log, "", 0),
		Sources: map[string]func(feed.Access) (feed.Source, error){
			"framework": func(a feed.Access) (feed.Source, error) { return framework{r.platforms[a.Name]}, nil },
			"memory":    func(a feed.Access) (feed.Source, error) { return r.platforms[a.Name], nil }}}
}

func (r *rig) follow() {
	ctx, cancel := context.WithCancel(context.Background())
	os.Remove(r.root + table.StatusPath)
	var running sync.WaitGroup
	running.Go(func() {
		if err := Run(ctx, r.options()); err != nil {
			r.Error(err)
		}
	})
	r.stop = func() { cancel(); running.Wait() }
	r.Cleanup(r.stop)
}

func (r *rig) status() (s table.Status) {
	_ = load(r.root+table.StatusPath, &s) // there is none at first
	return s
}

func (r *rig) until(what string, ok func() bool) {
	r.Helper()
	for end := time.Now().Add(time.Minute); !ok(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(end) {
			r.Fatalf("waited in vain for %s; the status is %.2000s", what, fmt.Sprintf("%+v", r.status()))
		}
	}
}

// route writes the table, and waits until it is in force.
func (r *rig) route(routes ...table.Route) {
	r.Helper()
	digest := r.put(table.TableFile, table.Table(routes))
	r.until("the table", func() bool {
		s := r.status()
		return s.Table == digest && s.Error == "" && len(s.Waiting) == 0
	})
}

func (r *rig) worker() haproxy.Worker {
	workers, err := r.master().Workers()
	r.must(err)
	return workers[0]
}

var client = &http.Client{Timeout: time.Minute,
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	Transport:     &http.Transport{MaxIdleConnsPerHost: 20, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}

// ask sends a request such as "GET http://web/x" to the proxy, and returns the status and the body or
// the location. headers are pairs of a name and a value.
func (r *rig) ask(request string, headers ...string) (string, http.Header) {
	method, url, _ := strings.Cut(request, " ")
	q, err := http.NewRequest(method, url, nil)
	if err != nil {
		return err.Error(), nil
	}
	port := map[string]int{"http": r.settings.Port, "https": r.settings.HTTPSPort}[q.URL.Scheme]
	if q.URL.Hostname() != "127.0.0.1" {
		q.URL.Host = fmt.Sprint("127.0.0.1:", port)
	}
	for pair := range slices.Chunk(headers, 2) {
		q.Header.Set(pair[0], pair[1])
	}
	a, err := client.Do(q)
	if err != nil {
		return err.Error(), nil
	}
	defer a.Body.Close()
	body, _ := io.ReadAll(a.Body)
	if a.StatusCode != http.StatusOK {
		body = []byte(a.Header.Get("Location"))
	}
	return strings.TrimSpace(fmt.Sprint(a.StatusCode, " ", string(body))), a.Header
}

func (r *rig) want(request, want string, headers ...string) {
	r.Helper()
	if got, _ := r.ask(request, headers...); got != want {
		r.Errorf("%s: got %q, want %q", request, got, want)
	}
}

// count says who answers n requests.
func (r *rig) count(n int, headers ...string) map[string]int {
	out := map[string]int{}
	for range n {
		got, _ := r.ask("GET http://web/", headers...)
		out[strings.TrimPrefix(got, "200 ")]++
	}
	return out
}

// serves waits until exactly these tasks answer for the host web.
func (r *rig) serves(names ...string) {
	r.Helper()
	r.until(fmt.Sprint("answers of ", names), func() bool {
		return slices.Equal(slices.Sorted(maps.Keys(r.count(4*len(names)))), names)
	})
}

// task answers with its name. It adds what it sees of a request below /echo, and holds one for /hold. Below /header,
// it answers with the header that the query names. It counts the requests for /crash, and ends them without an answer.
type task struct {
	*httptest.Server
	held    chan chan struct{}
	crashes atomic.Int32
	sick    atomic.Bool // it answers 500
}

func (r *rig) task(name string) *task {
	t := &task{held: make(chan chan struct{})}
	t.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		switch {
		case t.sick.Load():
			w.WriteHeader(http.StatusInternalServerError)
		case q.URL.Path == "/crash":
			t.crashes.Add(1)
			panic(http.ErrAbortHandler)
		case strings.HasSuffix(q.URL.Path, "/header"):
			q.Header.Set("Host", q.Host)
			defer fmt.Fprint(w, " ", q.Header[q.URL.RawQuery])
		case q.URL.Path == "/peer":
			defer fmt.Fprint(w, " ", q.RemoteAddr)
		case q.URL.Path == "/redirect":
			http.Redirect(w, q, q.URL.RawQuery, http.StatusFound)
		case q.URL.Path == "/hold":
			release := make(chan struct{})
			t.held <- release
			select {
			case <-release:
			case <-q.Context().Done():
			}
		case strings.Contains(q.URL.Path, "/echo"):
			defer fmt.Fprint(w, " ", q.URL.Path, " ", q.Header["X-Forwarded-Proto"])
		}
		io.WriteString(w, name)
	}))
	t.Listener.Close()
	t.Listener = r.listen()
	t.Start()
	r.Cleanup(t.Close)
	return t
}

// Close ends the task, whose port then refuses connections.
func (t *task) Close() {
	stopListening(t.Listener)
	t.Server.Close()
}

func appOf(name string, tasks ...*task) feed.App {
	a := feed.App{Name: name, Wanted: len(tasks), Ports: []feed.Port{{Name: "http"}}}
	for _, t := range tasks {
		a.Endpoints = append(a.Endpoints, feed.Endpoint{Address: t.Listener.Addr().String(), Ready: true})
	}
	return a
}

func to(platform, app string, share float64) table.Backend {
	return table.Backend{Platform: platform, App: app, Port: "http", Share: share}
}

func web(backends ...table.Backend) table.Route {
	return table.Route{Hosts: []string{"web"}, Backends: backends}
}

// memory is a platform. It is down if its apps were set to nil.
type memory struct {
	mu      sync.Mutex
	apps    []byte
	changed func()
}

func (m *memory) set(apps ...feed.App) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.apps, _ = json.Marshal(apps); m.changed != nil {
		m.changed()
	}
}

func (m *memory) Read(context.Context) (apps []feed.App, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if string(m.apps) == "null" {
		return nil, errors.New("no leader")
	}
	_ = json.Unmarshal(m.apps, &apps) // it has none at first
	return apps, nil
}

func (m *memory) Watch(ctx context.Context, changed func()) error {
	m.mu.Lock()
	m.changed = changed
	m.mu.Unlock()
	changed()
	<-ctx.Done()
	return ctx.Err()
}
