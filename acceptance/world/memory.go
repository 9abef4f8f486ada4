package world

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/clusterform/clusterform/cmd/inprocess"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/ssh"
)

// Memory is a world on the clock of testing/synctest. The command line, the providers, the planner,
// the walker, and the waits and API calls of lanes are the real ones. Hosts are those of package
// conformance, Marathon and Metronome are the stand-ins, and Mesos is in mesos.go.
type Memory struct {
	t  *testing.T
	At Site

	mu        sync.Mutex                   // guards all below. Nobody sleeps with it, since that would stop the clock.
	disks     map[string]conformance.Hosts // by configuration: each has its own ledgers and copies
	machines  map[string]*machine
	byAddress map[string]*machine
	archives  map[string][]string // the files in each, by its digest
	mesos     mesos
	watcher   func([]string)
	noted     func(string) // hears of each line for Turns; may be nil
	pids      int
	ended     bool
}

const memorySources = `
package_source "mesos" {
  deb {
    url    = "https://mirror.example.com/mesos_1.11.0-2.0.1_amd64.deb"
    sha256 = "%064d"
  }
}

package_source "marathon" {
  deb {
    url    = "https://mirror.example.com/marathon_1.10.26-1_all.deb"
    sha256 = "%064d"
  }
}

package_source "metronome" {
  archive {
    url    = "https://mirror.example.com/metronome-0.6.48.tgz"
    sha256 = "%064d"
    prefix = "/opt/metronome"
  }
}
`

// NewMemory makes a world inside a bubble of synctest.
func NewMemory(t *testing.T, hosts, archives []string) *Memory {
	w := &Memory{t: t, machines: map[string]*machine{}, byAddress: map[string]*machine{},
		disks: map[string]conformance.Hosts{"test": {}, "other": {}, "deploy": {}, "hardening": {}}}
	w.At = Site{Addresses: map[string]string{}, Sources: fmt.Sprintf(memorySources, 1, 2, 3), Mesos: "1.11.0",
		Archives: archives, Startup: 20 * time.Second, Interval: 5 * time.Second,
		Limit: 90 * time.Second, Backups: t.TempDir(), Configurations: t.TempDir(), Repositories: true}
	w.mesos = newMesos(w)
	w.archives = map[string][]string{fmt.Sprintf("%064d", 3): {"bin/metronome"}}
	for n, path := range archives {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		w.archives[fmt.Sprintf("%x", sha256.Sum256(data))] = []string{fmt.Sprint("release-", n)}
	}
	var inventory []byte
	for n, name := range hosts {
		w.addHost(name, fmt.Sprintf("10.0.%d.%d", n/200, 11+n%200))
		inventory = fmt.Appendf(inventory, "Host %s\n  HostName %s\n", name, w.At.Addresses[name])
	}
	w.At.Inventory = filepath.Join(t.TempDir(), "ssh_config")
	if err := os.WriteFile(w.At.Inventory, inventory, 0o600); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.ended = true
		for _, f := range w.mesos.frameworks {
			f.stop()
		}
	})
	return w
}

func (w *Memory) addHost(name, address string) *machine {
	n := len(w.machines)
	// Hosts differ in their latency, so that the clock decides the order of parallel work.
	m := newMachine(w, name, 20*time.Millisecond+time.Duration(n*n+n)*time.Microsecond)
	m.Archives = w.archives
	m.Aliases = map[string]string{"zookeeper.service": "zookeeper", "mesos-slave.service": "mesos-slave"}
	for _, disks := range w.disks {
		disks[name] = conformance.NewHost()
		disks[name].Files, disks[name].Services, disks[name].Aliases = m.Files, m.Services, m.Aliases
	}
	w.disks["test"][name] = m.Host
	w.At.Addresses[name], w.machines[name], w.byAddress[address] = address, m, m
	return m
}

// Host makes the hosts of a configuration that don't exist yet, and calls equip for each new one. The configuration
// takes the place of "test".
func (w *Memory) Host(configuration string, addresses map[string]string, equip func(*conformance.Host)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.disks[configuration] = w.disks["test"]
	for _, name := range slices.Sorted(maps.Keys(addresses)) {
		if w.machines[name] == nil {
			m := w.addHost(name, addresses[name])
			m.put(steps.PathsFor(configuration, "").Dir, m.Files["/etc"])
			equip(m.Host)
		}
		w.byAddress[addresses[name]] = w.machines[name]
	}
}

// later calls a function under the lock, after some time.
func (w *Memory) later(d time.Duration, f func()) {
	time.AfterFunc(d, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if !w.ended {
			f()
		}
	})
}

func (w *Memory) Site() Site { return w.At }

func (w *Memory) Run(c Command, signals <-chan os.Signal, out io.Writer) int {
	dir := w.At.Directory(w.t, c)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	s := w.newSession(filepath.Base(dir))
	interrupts := make(chan os.Signal, 1)
	go func() {
		select {
		case signal := <-signals:
			if signal != os.Kill {
				interrupts <- signal
				return
			}
			s.killed.Store(true)
			cancel()
		case <-ctx.Done():
		}
	}()
	args := slices.Clone(c.Args)
	if args[0] != "apply" || filepath.Ext(args[len(args)-1]) != ".plan" { // a saved plan knows its directory
		args = slices.Insert(args, slices.Index(append(slices.Clone(args), "--"), "--"), dir)
	}
	code := inprocess.Run(ctx, s, interrupts, out, args...)
	if s.killed.Load() {
		return -1
	}
	return code
}

// session is the lanes of one run. Once it is killed, nothing reaches a host.
type session struct {
	w      *Memory
	disks  conformance.Hosts
	calls  *ssh.Lanes
	killed atomic.Bool
}

func (w *Memory) newSession(configuration string) *session {
	return &session{w: w, disks: w.disks[configuration], calls: ssh.New(nil, ssh.Options{Name: configuration})}
}

// Lanes returns those of one run, for a test that calls the command line itself.
func (w *Memory) Lanes(configuration string) inprocess.Lanes { return w.newSession(configuration) }

func (s *session) Join(string, plan.MemberRef) {}

func (s *session) Open(ctx context.Context, name string) (plan.Lane, error) {
	l, err := s.disks.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	return s.calls.Over(name, lane{l, s, s.w.machines[name]}), nil
}

var download = regexp.MustCompile(`^echo (\w+); exec tail -c \+1 (\S+)$`)

// Execute sends a file, as a backup asks for it.
func (s *session) Execute(_ context.Context, host, line string, t ssh.Terminal) (int, error) {
	words, _ := steps.Split(line) // nothing matches after an error
	found := download.FindStringSubmatch(words[len(words)-1])
	if found == nil {
		s.w.unknown("the command %s", line)
		return 1, nil
	}
	l, content := lane{s: s, m: s.w.machines[host]}, ""
	err := l.send(func() { content = l.m.Files[strings.Trim(found[2], "'")].Content })
	if err == nil {
		_, err = io.WriteString(t.Out, found[1]+"\n"+content)
	}
	return 0, err
}

type lane struct {
	plan.Lane
	s *session
	m *machine
}

var errKilled = errors.New("the run was killed")

// send calls a function when a message has reached the host.
func (l lane) send(f func()) error {
	time.Sleep(l.m.latency)
	if l.s.killed.Load() {
		return errKilled
	}
	l.s.w.mu.Lock()
	defer l.s.w.mu.Unlock()
	l.m.Now = time.Now()
	f()
	return nil
}

func (l lane) Read(ctx context.Context, qs []plan.Query) (r plan.Reading, err error) {
	lost := l.send(func() {
		for _, q := range qs {
			l.m.prepare(q)
		}
		r, err = l.Lane.Read(ctx, qs)
		for _, name := range slices.Sorted(maps.Keys(l.s.w.disks)) {
			if other := l.s.w.disks[name][l.m.name]; other != l.s.disks[l.m.name] {
				r.Others = append(r.Others, other.Ledger...)
			}
		}
	})
	return r, errors.Join(lost, err)
}

// A slow Marathon is asked less often, and reading its answers is most of the work of a history.
const marathonLatency = 400 * time.Millisecond

func (l lane) Request(q steps.HTTP) (f steps.HTTPFact, err error) {
	if q.Method == "" && strings.Contains(q.URL, "/v2/") {
		time.Sleep(marathonLatency)
	}
	err = l.send(func() { f = l.s.w.answer(l.m, q) })
	return f, err
}

// Run sends one operation at a time, so that a kill may come between any two.
func (l lane) Run(ctx context.Context, b plan.Batch, on func(plan.Progress)) ([]plan.Outcome, error) {
	part := b
	part.Steps = nil
	var err error
	if lost := l.send(func() { _, err = l.Lane.Run(ctx, part, on) }); lost != nil || err != nil {
		return nil, errors.Join(lost, err)
	}
	part.Ledger = nil
	out := make([]plan.Outcome, len(b.Steps))
	for i, s := range b.Steps {
		out[i].Failed = -1
		out[i].Skipped = slices.ContainsFunc(s.After, func(a int) bool { return out[a].Skipped || out[a].Err != nil })
		for n := 0; n < len(s.Ops) && !out[i].Skipped && out[i].Err == nil; n++ {
			part.Steps = []plan.Step{{Key: s.Key, Ops: s.Ops[n : n+1]}}
			if op, delegates := s.Ops[n].(steps.Delegate); delegates && op.Optional {
				continue // the proxy in memory reaches all tasks
			}
			if op, tests := s.Ops[n].(steps.Tunnel); tests { // no framework can subscribe to a master in memory
				if lost := l.send(func() { out[i].Err = l.m.testTask(op.What) }); lost != nil {
					return nil, lost
				} else if out[i].Err != nil {
					out[i].Failed = n
				}
				continue
			}
			if op, reboots := s.Ops[n].(steps.Reboot); reboots {
				begins := false
				if lost := l.send(func() { begins = op.From == l.m.bootID() }); lost != nil {
					return nil, lost
				} else if begins {
					l.s.w.Reboot(l.m.name)
				}
				continue
			}
			if lost := l.send(func() {
				out[i].Err = l.m.do(s.Ops[n], func() error {
					one, err := l.Lane.Run(ctx, part, on)
					if err != nil {
						return err
					}
					return one[0].Err
				})
			}); lost != nil {
				return nil, lost
			}
			if out[i].Err != nil {
				out[i].Failed = n
			}
		}
	}
	return out, nil
}

func (w *Memory) Inspect(host string, paths ...string) (map[string]string, map[string]Process) {
	w.mu.Lock()
	defer w.mu.Unlock()
	m, files := w.machines[host], map[string]string{}
	for path, n := range m.Files {
		below := func(p string) bool { return strings.HasPrefix(path, p) && (path == p || path[len(p)] == '/') }
		if n.Kind == steps.Regular && slices.ContainsFunc(paths, below) {
			files[path] = n.Content
		}
	}
	return files, maps.Clone(m.processes)
}

func (w *Memory) Request(method, url, site, body string) (int, []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f := w.answer(nil, steps.HTTP{Method: method, URL: url, Body: body, Headers: map[string]string{"Host": site}})
	return f.Status, f.Body
}

func (w *Memory) Answers() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.mesos.answers()
}

func (w *Memory) Watch(f func([]string)) (stop func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.watcher = f
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.watcher = nil
	}
}

// byHand does something on a host without clusterform.
func (w *Memory) byHand(host string, op plan.Operation) {
	time.Sleep(time.Second)
	w.mu.Lock()
	defer w.mu.Unlock()
	m := w.machines[host]
	if err := m.do(op, func() error { return m.Do(op) }); err != nil {
		w.t.Fatalf("%s on %s: %v", op.Describe(), host, err)
	}
}

func (w *Memory) Write(host string, files map[string]string) {
	for _, path := range slices.Sorted(maps.Keys(files)) {
		w.byHand(host, steps.MakeDir{Path: filepath.Dir(path)})
		w.byHand(host, steps.WriteFile{Path: path, Content: []byte(files[path] + "\n"), Mode: 0o644})
	}
}

func (w *Memory) Erase(host string, dirs ...string) {
	for _, dir := range dirs {
		w.byHand(host, steps.Remove{Path: dir, Recursive: true})
	}
}

func (w *Memory) Install(host string, packages []string) {
	for _, name := range packages {
		specs := []steps.PackageSpec{{Name: name}}
		if name == "zookeeperd" {
			specs = append(specs, steps.PackageSpec{Name: "zookeeper"})
		}
		w.byHand(host, steps.Install{Packages: specs})
	}
}

func (w *Memory) Systemctl(host, verb, service string) {
	w.byHand(host, steps.ServiceDo{Name: service, Verb: steps.ServiceVerb(verb)})
}

func (w *Memory) Reboot(host string) {
	for _, service := range Daemons {
		w.Systemctl(host, "stop", service)
	}
	w.mu.Lock()
	w.mesos.reboot(w.machines[host])
	w.machines[host].boots++
	w.machines[host].wantsReboot = false
	services := maps.Clone(w.machines[host].Services)
	w.mu.Unlock()
	for _, service := range Daemons {
		if services[service].Enabled == "enabled" {
			w.Systemctl(host, "start", service)
		}
	}
}

func (w *Memory) Boot(host string) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.machines[host].bootID()
}

func (w *Memory) OfferUpgrade(host string) (offered bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.machines[host].outdated = true
	return true
}

var refused = steps.HTTPFact{Error: "connection refused"}

func reply(status int, text string) steps.HTTPFact {
	return steps.HTTPFact{Status: status, Body: []byte(text), Taken: true}.Keeping()
}

// unknown ends a test in which clusterform asks or does what this world can't answer.
func (w *Memory) unknown(format string, args ...any) steps.HTTPFact {
	if !w.t.Failed() {
		w.t.Errorf("the world in memory must learn this: "+format, args...)
	}
	return reply(http.StatusNotFound, "")
}
