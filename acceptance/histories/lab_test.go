//go:build acceptance

package histories

import (
	"context"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/standin"
	"github.com/clusterform/clusterform/acceptance/world"
	"github.com/clusterform/clusterform/steps/lab"
)

func TestMain(m *testing.M) {
	flag.Parse()
	if *replayed != "" { // a child of TestPlatform, outside the checkout
		os.Exit(m.Run())
	}
	suite.Main(m)
}

// TestAcceptanceHistories plays histories on lab hosts with the built binary. The packages of a real
// Mesos and Marathon replace the stand-ins if the environment names them.
func TestAcceptanceHistories(t *testing.T) {
	p := buildPrograms(t)
	// The histories of every CI run are short. One adopts a cluster, and one makes it.
	short := amount{histories: 2, steps: 1, begin: suite.InTurn, first: [2]history{
		{adoption, {"outage", "", 0}, {"apply", "proxy", 0}, {"restore", "", 0}, {"apply", "zookeeper", 0},
			{"leave", "", 0}},
		{{"apply", "timeout", 0}, {"kill", "version", 250}, {"rollback", "", 0}, {"namesake", "", 0},
			{"break-host", "", 0}},
	}}
	runHistories(t, short, func(t *testing.T, h history, log func(string, ...any)) (*violation, history) {
		w := newHosts(t, p)
		defer w.remove()
		return play(w, h, log)
	})
}

// programs are what all histories share.
type programs struct {
	at   world.Site
	base lab.BaseSpec
	debs map[string]string // files by the names of their packages
	labs *atomic.Int32     // counts them, for their names
}

const debSource = "package_source %q {\n  deb { file = %q }\n}\n"

const archiveSource = `package_source "metronome" {
  archive {
    file   = %q
    prefix = "/opt/metronome"
    strip  = 1
  }
}
`

func buildPrograms(t *testing.T) (p programs) {
	must := func(path string, err error) string {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return path
	}
	p.labs = new(atomic.Int32)
	p.at = world.Site{Archives: writeArchives(t), Startup: 3 * time.Second, Interval: time.Second,
		Limit: 30 * time.Second}

	mesos, marathon := mesostest.Packages(t)
	p.at.Mesos = mesos.Version
	p.at.Sources = fmt.Sprintf(debSource, "mesos", mesos.File)
	p.debs = map[string]string{"mesos": mesos.File, "marathon": marathon}
	p.base = suite.JavaBase
	if _, realMarathon := mesostest.RealPackages(t); realMarathon != "" {
		p.base.Packages = append(slices.Clone(p.base.Packages), "lsb-release", "unzip") // the real package needs them
		p.at.NoJobs, p.at.NoLimits, p.at.Startup, p.at.Limit = true, true, 20*time.Second, 2*time.Minute
	} else {
		metronome := must(mesostest.StandIn(standin.BuildMetronomeArchive, standin.Options{}))
		p.at.Sources += fmt.Sprintf(archiveSource, metronome)
	}
	p.at.Sources += fmt.Sprintf(debSource, "marathon", p.debs["marathon"])
	return p
}

// labHosts is a world of lab hosts.
type labHosts struct {
	programs
	t      *testing.T
	name   string
	lab    *lab.State
	client *http.Client

	mu sync.Mutex
	// endpoints are the addresses of all tasks that may still run, also of those that Marathon has
	// forgotten.
	endpoints map[string]bool
}

func newHosts(t *testing.T, p programs) *labHosts {
	w := &labHosts{programs: p, t: t, name: fmt.Sprintf("hist%d-%d", os.Getpid()%10000, p.labs.Add(1)),
		endpoints: map[string]bool{},
		client:    &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}}
	spec := suite.LabSpec(t, w.name, p.base)
	for _, h := range hosts {
		spec.Hosts = append(spec.Hosts, lab.HostSpec{Name: h})
	}
	var err error
	if w.lab, err = lab.Up(t.Context(), spec, func(lab.Event) {}); err != nil {
		w.remove()
		t.Fatalf("lab up: %v", err)
	}
	w.at.SSH, _, _ = strings.Cut(harness.HostsHCL(w.lab, lab.UserOps, true), "\nhost ")
	w.at.Addresses, w.at.Backups = map[string]string{}, t.TempDir()
	w.at.Configurations = t.TempDir()
	w.at.Inventory = w.lab.SSHConfig
	for _, h := range w.lab.Hosts {
		w.at.Addresses[h.Name] = h.Address.String()
	}
	return w
}

func (w *labHosts) remove() {
	if err := lab.Down(context.Background(), w.name, lab.DownOptions{}, func(lab.Event) {}); err != nil {
		w.t.Errorf("lab down: %v", err)
	}
}

func (w *labHosts) Site() world.Site { return w.at }

func (w *labHosts) Run(c world.Command, signals <-chan os.Signal, out io.Writer) int {
	d := harness.Dir{Binary: suite.Binary}
	d.Path = w.at.Directory(w.t, c)
	if c.Debugs {
		d.Env = []string{"CLUSTERFORM_DEBUG=-"}
	}
	if c.Args[0] == "adopt" {
		c.Args = append(slices.Clone(c.Args), d.Path)
	}
	ctx, cancel := context.WithTimeout(w.t.Context(), 30*time.Minute)
	defer cancel()
	cmd := d.Command(ctx, c.Args...)
	cmd.Stdout, cmd.Stderr = out, out
	if err := cmd.Start(); err != nil {
		w.t.Fatal(err)
	}
	go func() {
		select {
		case signal := <-signals:
			_ = cmd.Process.Signal(signal) // it may have ended
		case <-ctx.Done():
		}
	}()
	_ = cmd.Wait() // the exit code tells
	if code := cmd.ProcessState.ExitCode(); code == -1 || code == 130 {
		w.finished()
	}
	return cmd.ProcessState.ExitCode()
}

// finished waits until the hosts have finished what a run that was cut short had sent to them.
func (w *labHosts) finished() {
	for _, h := range hosts {
		w.booted(h, "true") // the run may have asked for a reboot
		w.on(h, `lock=/var/lib/clusterform/test/lock; [ ! -f $lock ] || flock -w 120 $lock true`)
		w.listening(h)
	}
}

func (w *labHosts) on(host, script string) string {
	out, err := harness.On(w.t.Context(), w.lab, host, script)
	if err != nil {
		w.t.Fatal(err)
	}
	return out
}

// inspection prints records that each begin with a form feed: a path with its content, or a service
// with its main process, the arguments, a vertical tab and the variables. systemd doesn't know the
// process of an init script.
const inspection = `for f in $(find /dev/null %s -type f 2>/dev/null); do
	printf '\f%%s\n' "$f"; cat "$f" 2>/dev/null
done
systemctl show -p Id -p MainPID %s | while read -r a && read -r b; do
	read -r _
	for line in "$a" "$b"; do case $line in Id=*) unit=${line#*=} ;; *) pid=${line#*=} ;; esac; done
	[ "$unit $pid" != "zookeeper.service 0" ] || pid=$(cat /run/zookeeper/zookeeper.pid) || continue
	[ "$pid" != 0 ] || continue
	printf '\f%%s %%s\n' "${unit%%.service}" "$pid"
	printf '\v' | cat /proc/$pid/cmdline - /proc/$pid/environ | tr '\0' '\n'
done 2>/dev/null; :`

func (w *labHosts) Inspect(host string, paths ...string) (map[string]string, map[string]world.Process) {
	files, processes := map[string]string{}, map[string]world.Process{}
	out := w.on(host, fmt.Sprintf(inspection, strings.Join(paths, " "), strings.Join(world.Daemons, " ")))
	for _, record := range strings.Split(out, "\f")[1:] {
		head, rest, _ := strings.Cut(record, "\n")
		if service, pid, isProcess := strings.Cut(head, " "); !isProcess {
			files[head] = rest
		} else if line, environ, _ := strings.Cut(rest, "\v"); line != "" {
			args := strings.Split(strings.TrimSpace(line), "\n")
			processes[service] = world.Process{PID: pid, Args: args[1:], Environ: strings.Split(environ, "\n")}
		}
	}
	return files, processes
}

func (w *labHosts) Request(method, url, site, body string) (int, []byte) {
	r, err := http.NewRequestWithContext(w.t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		w.t.Fatal(err)
	}
	r.Host = site
	r.Header.Set("Content-Type", "application/json")
	answer, err := w.client.Do(r)
	if err != nil {
		return 0, nil
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		return 0, nil
	}
	return answer.StatusCode, text
}

func (w *labHosts) Answers() (out []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	listed := map[string]bool{}
	for platform := range world.Marathons {
		apps, _ := appsOf(w, platform)
		for _, a := range apps {
			for _, t := range a.Tasks {
				for _, port := range t.Ports {
					listed[fmt.Sprint(t.Host, ":", port)] = true
				}
			}
		}
	}
	maps.Copy(w.endpoints, listed)
	for _, at := range slices.Sorted(maps.Keys(w.endpoints)) {
		if status, text := w.Request(http.MethodGet, "http://"+at+"/", "", ""); status == http.StatusOK {
			out = append(out, string(text))
		} else if !listed[at] {
			delete(w.endpoints, at)
		}
	}
	return out
}

func (w *labHosts) Watch(f func([]string)) (stop func()) {
	ctx, cancel := context.WithCancel(w.t.Context())
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for tick := time.Tick(300 * time.Millisecond); ctx.Err() == nil; <-tick {
			// One look takes time, in which a new task may answer and an old one end. The better of
			// two counts, so that it never has fewer answers than there were at any moment.
			first, second := w.Answers(), w.Answers()
			for name, n := range count(first) {
				second = append(second, slices.Repeat([]string{name}, max(0, n-count(second)[name]))...)
			}
			f(second)
		}
	})
	return func() {
		cancel()
		watcher.Wait()
	}
}

func (w *labHosts) EdgeClient() *http.Client { return w.client }

func (w *labHosts) Write(host string, files map[string]string) {
	script := "set -e\n"
	for path, text := range files {
		script += fmt.Sprintf("mkdir -p %s\ncat >%s <<'END'\n%s\nEND\n", filepath.Dir(path), path, text)
	}
	w.on(host, script)
}

func (w *labHosts) Erase(host string, dirs ...string) { w.on(host, "rm -rf "+strings.Join(dirs, " ")) }

func (w *labHosts) Install(host string, packages []string) {
	script := "DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends"
	for _, name := range packages {
		if file := w.debs[name]; file != "" {
			name = "/root/" + name + ".deb"
			w.upload(host, file, name)
		}
		script += " " + name
	}
	w.on(host, script)
}

func (w *labHosts) upload(host, from, to string) {
	file, err := os.Open(from)
	if err != nil {
		w.t.Fatal(err)
	}
	defer file.Close()
	argv, err := w.lab.SSH("root@"+host, "cat >"+to)
	if err != nil {
		w.t.Fatal(err)
	}
	cmd := exec.CommandContext(w.t.Context(), argv[0], argv[1:]...)
	cmd.Stdin = file
	if out, err := cmd.CombinedOutput(); err != nil {
		w.t.Fatalf("copying %s to %s: %v\n%s", from, host, err, out)
	}
}

func (w *labHosts) Systemctl(host, verb, service string) {
	w.on(host, "systemctl "+verb+" "+service)
	w.listening(host)
}

// listening waits until an agent that has just been started answers, or has exited.
func (w *labHosts) listening(host string) {
	const wait = `for _ in $(seq 100); do
	systemctl -q is-active mesos-slave && ! curl -sfo /dev/null http://%s:5051/version || break
	sleep 0.2
done`
	w.on(host, fmt.Sprintf(wait, w.at.Addresses[host]))
}

func (w *labHosts) Reboot(host string) {
	w.on(host, "touch /run/before-reboot")
	// The host may be gone before it answers.
	_, _ = harness.On(w.t.Context(), w.lab, host, "systemctl --no-block reboot")
	w.booted(host, "[ ! -e /run/before-reboot ]")
}

// booted waits until a host has started everything, and a condition holds.
func (w *labHosts) booted(host, condition string) {
	booted := condition + " && systemctl is-system-running --wait | grep -qE 'running|degraded'"
	for limit := time.Now().Add(3 * time.Minute); ; time.Sleep(500 * time.Millisecond) {
		if _, err := harness.On(w.t.Context(), w.lab, host, booted); err == nil {
			return
		} else if time.Now().After(limit) {
			w.t.Fatalf("%s didn't come back after a reboot: %v", host, err)
		}
	}
}

func (w *labHosts) Boot(host string) string { return w.on(host, "cat /proc/sys/kernel/random/boot_id") }

// OfferUpgrade offers nothing: TestAcceptanceMaintenance has a repository for that.
func (w *labHosts) OfferUpgrade(string) bool { return false }
