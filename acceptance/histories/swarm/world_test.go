//go:build acceptance

package swarm

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/observer"
	"github.com/clusterform/clusterform/steps/lab"
)

const (
	labName = "accswarmhist"
	refused = 7 // exit code
	// patience is how long the swarm may take to settle after a step.
	patience = 2 * time.Minute
)

// world is three managers, with the configuration and the last observation.
type world struct {
	t        *testing.T
	lab      *lab.State
	dir      harness.Dir
	config   config
	consents bool
	observation
}

func newWorld(t *testing.T, binary string) *world {
	spec := lab.Spec{Name: labName, InstallTools: true,
		Base: lab.BaseSpec{Packages: []string{"docker.io", "busybox-static"}}}
	for _, name := range []string{"s1", "s2", "s3"} {
		spec.Hosts = append(spec.Hosts, lab.HostSpec{Name: name, Containers: true})
	}
	down := func() { check(t, lab.Down(context.Background(), labName, lab.DownOptions{}, func(lab.Event) {})) }
	down() // a killed run may have left its hosts
	t.Cleanup(down)
	s, err := lab.Up(t.Context(), spec, func(lab.Event) {})
	check(t, err)
	w := &world{t: t, lab: s, dir: harness.Dir{Binary: binary, Path: t.TempDir(), Resources: true}}
	w.dir.Env = []string{"CLUSTERFORM_BACKUP_PASSPHRASE=sesame-backup"}
	for _, h := range s.Hosts {
		w.on(h.Name, engineByHand)
	}
	// With this heartbeat, a busy machine isn't a lost node.
	first := s.Hosts[0].Address.String()
	w.on("s1", "docker swarm init --default-addr-pool 172.28.0.0/16 --dispatcher-heartbeat 20s --advertise-addr "+first)
	token := strings.TrimSpace(w.on("s1", "docker swarm join-token -q manager"))
	for _, h := range s.Hosts[1:] {
		w.on(h.Name, fmt.Sprintf("docker swarm join --token %s %s:2377", token, first))
	}
	w.on("s3", bystanders)
	w.await(func(now observation) error {
		if len(now.holder) < 2 || now.open < len(ports) {
			return fmt.Errorf("the bystanders don't serve: %v", now.all)
		}
		return nil
	})
	return w
}

func (w *world) on(host, script string) string {
	w.t.Helper()
	out, err := harness.On(w.t.Context(), w.lab, host, script)
	check(w.t, err)
	return out
}

func (w *world) must(args ...string) {
	w.t.Helper()
	if r := w.dir.Run(w.t.Context(), args...); r.Code != 0 {
		w.t.Fatal(r)
	}
}

func (w *world) write() {
	var text strings.Builder
	check(w.t, configText.Execute(&text, w.config))
	check(w.t, w.dir.Write("main.cf.hcl", harness.HostsHCL(w.lab, "root", false)+text.String()))
}

// adopt applies the configuration that adopt writes, and keeps its apps for the rest of the history.
func (w *world) adopt() {
	w.must("adopt", "-from="+w.lab.SSHConfig, "history")
	w.dir.Path = filepath.Join(w.dir.Path, "history")
	if !w.run("apply") {
		w.t.Fatal("the adopted configuration needs consent")
	}
	files, err := filepath.Glob(filepath.Join(w.dir.Path, "*.cf.hcl"))
	check(w.t, err)
	for _, file := range files {
		text, err := os.ReadFile(file)
		check(w.t, err)
		w.config.Adopted += strings.Join(regexp.MustCompile(`(?ms)^app ".*?^}\n`).FindAllString(string(text), -1), "")
		check(w.t, os.Remove(file))
	}
	if w.config.Adopted == "" {
		w.t.Fatal("adopt wrote no apps")
	}
}

// arrive adds the proxy and the apps of the configuration.
func (w *world) arrive() {
	w.write()
	if !w.run("apply") {
		w.t.Fatal("the first apply needs consent")
	}
	w.await(func(now observation) error {
		if now.open <= len(ports) {
			return fmt.Errorf("the route doesn't answer: %v", now.all)
		}
		return nil
	})
}

// run checks a command that changes something. It reports whether the command was carried out.
func (w *world) run(args ...string) bool {
	w.t.Helper()
	args = append(args, "-auto-approve", "-json")
	r := w.dir.Run(w.t.Context(), args...)
	w.verify(r, false)
	if r.Code == refused && w.consents {
		r = w.dir.Run(w.t.Context(), append(args, "-allow=data-loss,drops,takeover,kills")...)
		if r.Code != 0 {
			w.t.Fatal(r)
		}
		w.verify(r, true)
	}
	return r.Code == 0
}

func (w *world) verify(r harness.Result, mayLose bool) {
	w.t.Helper()
	var named observer.Plan
	switch {
	case r.Code == 0:
		named = observer.ReadPlan(r.Stdout)
	case r.Code != refused:
		w.t.Fatal(r)
	}
	before := w.observation
	w.await(func(now observation) error {
		if unnamed := named.Unnamed(before.all, now.all); len(unnamed) > 0 {
			return fmt.Errorf("the plan didn't name: %q\n%s", unnamed, r)
		}
		isNew := func(d observer.Difference) bool { return d.Before == "" }
		lost := slices.DeleteFunc(observer.Differences(before.precious, now.precious), isNew)
		if len(lost) > 0 && !mayLose {
			return fmt.Errorf("lost without consent: %q\n%s", lost, r)
		}
		return nil
	})
	w.t.Logf("%q: exit %d after %v; %q", r.Args, r.Code, r.Elapsed.Round(time.Second),
		observer.Differences(before.all, w.all))
}

// await observes until the swarm has settled in a state that is accepted.
func (w *world) await(accept func(observation) error) {
	w.t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(time.Second) {
		now, err := w.observe()
		if err == nil {
			err = accept(now)
		}
		if err == nil {
			w.observation = now
			return
		}
		if time.Now().After(deadline) {
			w.t.Fatal(err)
		}
	}
}

// disturb runs a script that must change nothing that is observed.
func (w *world) disturb(host, script string) {
	w.on(host, script)
	w.verify(harness.Result{Args: []string{host, script}}, false)
}

// changeLeader restarts the leader's engine. If Swarm itself could move a task away from its data then,
// the leader only gives up its role for a moment.
func (w *world) changeLeader() {
	leader := strings.TrimSpace(w.on("s1",
		`docker node ls --format '{{if eq .ManagerStatus "Leader"}}{{.Hostname}}{{end}}'`))
	if !slices.Contains(slices.Collect(maps.Values(w.holder)), leader) {
		w.disturb(leader, "systemctl restart docker")
		return
	}
	other := "s1"
	if leader == other {
		other = "s2"
	}
	const within = "timeout 120 sh -c 'until %s; do sleep 1; done'"
	w.on(other, "docker node demote "+leader)
	w.on(leader, fmt.Sprintf(within, "docker info -f {{.Swarm.ControlAvailable}} | grep false"))
	w.on(other, fmt.Sprintf(within, "docker node promote "+leader))
	w.disturb(leader, fmt.Sprintf(within, "docker node ls"))
}

// crash kills the engines of the hosts that hold no data, one after the other. Each must accept tasks again.
func (w *world) crash() {
	for _, h := range w.lab.Hosts {
		if !slices.Contains(slices.Collect(maps.Values(w.holder)), h.Name) {
			w.disturb(h.Name, "systemctl kill --signal=KILL docker; systemctl restart docker")
		}
	}
	tasks := w.on("s1", "docker service ps --no-trunc web")
	if regexp.MustCompile(`network \w+ exists`).MatchString(tasks) {
		w.t.Fatalf("a node rejects tasks:\n%s", tasks)
	}
}

// breakWeb leaves the app with an update that Swarm has paused.
const breakWeb = `set -e
docker service update -dq --no-resolve-image --entrypoint missing web
timeout 120 sh -c 'until docker service inspect -f {{.UpdateStatus}} web | grep -q paused; do sleep 1; done'`

// failAfterEditByHand expects that a failed repair of an app goes back to its last deployment, and no further.
func (w *world) failAfterEditByHand() {
	edit(func(c *config) { c.Edition++ })(w)
	w.on("s1", breakWeb)
	w.config.Broken = true
	w.write()
	r := w.dir.Run(w.t.Context(), "apply", "-auto-approve")
	edition := w.edition()
	if !strings.Contains(r.String(), "was rolled back") || edition != fmt.Sprint(w.config.Edition) {
		w.t.Fatalf("web has the edition %s instead of %d:\n%s", edition, w.config.Edition, r)
	}
	edit(func(c *config) { c.Broken = false })(w)
}

// edition returns the label of the service web that steps count up.
func (w *world) edition() string {
	return strings.TrimSpace(w.on("s1", "docker service inspect -f {{.Spec.Labels.edition}} web"))
}
