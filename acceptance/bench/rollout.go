package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/workload"
	"github.com/clusterform/clusterform/acceptance/standin"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/steps/lab"
)

// rolloutHCL is a master and agents; its variables are changed from run to run.
const rolloutHCL = `
variable "minutes" {
  type = number
}

variable "drain" {
  type = string
}

variable "together" {
  type = string
}

package_source "mesos" {
  deb {
    file = %q
  }
}

zookeeper "main" {
  open = true
  hosts = [host.m1]
  ids   = { m1 = 1 }
  heap  = "128MB"
}

mesos "bench" {
  open = true
  version   = "1.11.0"
  source    = package_source.mesos
  zookeeper = zookeeper.main

  masters {
    hosts = [host.m1]
  }

  agents "default" {
    hosts          = [%s]
    containerizers = ["mesos"]
    isolators      = ["posix/cpu", "posix/mem"]
    launcher       = "posix"
    resources      = { cpus = 1, mem = "512MB", disk = "1GB", ports = "31000-32000" }
    flags          = { executor_registration_timeout = "${var.minutes}mins" }
  }

  rollout {
    max_unavailable = var.together
    drain           = var.drain
  }
}
`

// fleet is a cluster of one master and agents that run a task each.
type fleet struct {
	s       *lab.State
	dir     harness.Dir
	agents  []string
	tasks   *workload.Workload
	minutes int
}

// rolloutCommand compares a rollout with the minimum that Mesos needs: the same steps by hand,
// and nothing else.
func rolloutCommand(ctx context.Context, args []string) (err error) {
	flags := newFlags("rollout")
	n := flags.Int("agents", 6, "number of agents")
	runs := flags.Int("runs", 3, "runs of each; the median counts")
	file := flags.Bool("file", false, "measure a harmless file on all agents instead, with and without their gates")
	binary := flags.String("binary", "", "clusterform to measure; it is built from the sources by default")
	if err := flags.Parse(args); err != nil {
		return err
	}
	const name = "bench-roll"
	spec := lab.Spec{Name: name, InstallTools: true, Hosts: []lab.HostSpec{{Name: "m1"}}, Base: lab.JavaBase()}
	f := &fleet{}
	for i := range *n {
		f.agents = append(f.agents, fmt.Sprintf("a%d", i+1))
		spec.Hosts = append(spec.Hosts, lab.HostSpec{Name: f.agents[i]})
	}
	if f.s, err = lab.Up(ctx, spec, func(lab.Event) {}); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, down(ctx, name)) }()
	if err := f.prepare(ctx, *binary); err != nil {
		return err
	}
	defer os.RemoveAll(f.dir.Path)
	if err := f.apply(ctx, "always", "100%"); err != nil {
		return err
	}
	f.tasks = workload.Start(workload.Config{Masters: []string{f.url("m1", 5050)}, Tasks: *n})
	defer func() { err = errors.Join(err, f.tasks.Stop()) }()
	fmt.Printf("%d agents with %d tasks, median of %d runs\n", *n, *n, *runs)
	if *file {
		return f.file(ctx, *runs)
	}
	for _, way := range []struct{ name, drain string }{{"restart in place", "needed"}, {"drain", "always"}} {
		fmt.Println()
		if err := f.way(ctx, way.name, way.drain, *runs); err != nil {
			return fmt.Errorf("%s: %w", way.name, err)
		}
	}
	return nil
}

const fileHCL = `
file "note" {
  on      = [host.%s]
  path    = "/etc/note"
  content = "%d"
  lifecycle { gate = %t }
}
`

// file measures what the agents' gates add to a change that restarts nothing.
func (f *fleet) file(ctx context.Context, runs int) error {
	version := 0
	edit := func(gate bool) func(context.Context) error {
		return func(context.Context) error {
			version++
			text := fmt.Sprintf(fileHCL, strings.Join(f.agents, ", host."), version, gate)
			return errors.Join(f.dir.Write("file.cf.hcl", text), f.tasks.Wait(time.Minute))
		}
	}
	apply := func(ctx context.Context) error { return f.again(ctx, "always") }
	t, err := measure(ctx, runs, contender{"a file, with gate = false", edit(false), apply},
		contender{"a file, through the gates", edit(true), apply})
	if err == nil {
		verdict("a file: time of the gates, s", (t[1] - t[0]).Seconds(), 30, true)
	}
	return err
}

// way measures one way of changing agents: by hand, one after the other, one
// alone, and all in one batch.
func (f *fleet) way(ctx context.Context, name, drain string, runs int) error {
	settle := func(context.Context) error { return f.tasks.Wait(time.Minute) }
	t, err := measure(ctx, runs,
		contender{name + ", by hand", settle, func(ctx context.Context) error { return f.byHand(ctx, drain == "always") }},
		contender{name + ", one after the other", settle, func(ctx context.Context) error { return f.apply(ctx, drain, "1") }},
		contender{name + ", one agent", settle, func(ctx context.Context) error { return f.apply(ctx, drain, "100%", "-limit=a1") }},
		contender{name + ", all in one batch", func(ctx context.Context) error {
			// Give the other agents the change that only a1 has so far.
			if err := f.again(ctx, drain); err != nil {
				return err
			}
			return settle(ctx)
		}, func(ctx context.Context) error { return f.apply(ctx, drain, "100%") }})
	if err != nil {
		return err
	}
	fmt.Println()
	per := func(d time.Duration) float64 { return d.Seconds() / float64(len(f.agents)) }
	fmt.Printf("%-44s %8.2f s   by hand %.2f s\n", name+": each agent", per(t[1]), per(t[0]))
	verdict(name+": overhead for each agent, s", per(t[1])-per(t[0]), 1.5, true)
	verdict(fmt.Sprintf("%s: %d agents / one", name, len(f.agents)), ratio(t[3], t[2]), 1.3, true)
	return nil
}

func (f *fleet) prepare(ctx context.Context, bin string) error {
	var err error
	if f.dir, err = workDir(ctx, filepath.Join(f.s.Dir, "work"), bin); err != nil {
		return err
	}
	pkg, err := standin.BuildDeb(ctx, standin.Options{Version: "1.11.0", OutDir: f.dir.Path})
	if err != nil {
		return err
	}
	if err := f.dir.Write("main.cf.hcl", fmt.Sprintf(rolloutHCL, pkg, "host."+strings.Join(f.agents, ", host."))); err != nil {
		return err
	}
	return f.dir.Write("hosts.cf.hcl", harness.HostsHCL(f.s, "root", false))
}

// apply changes a flag of the agents.
func (f *fleet) apply(ctx context.Context, drain, together string, more ...string) error {
	f.minutes++
	return f.again(ctx, drain, append([]string{"-var=together=" + together}, more...)...)
}

// again applies the flag as it is now.
func (f *fleet) again(ctx context.Context, drain string, more ...string) error {
	args := []string{"apply", "-auto-approve", "-var=drain=" + drain, fmt.Sprintf("-var=minutes=%d", f.minutes)}
	if len(more) == 0 {
		more = []string{"-var=together=100%"}
	}
	return succeeded(f.dir.Run(ctx, append(args, more...)...))
}

func (f *fleet) url(host string, port int) string {
	h, _ := f.s.Host(host) // one of the spec
	return "http://" + h.Address.String() + ":" + strconv.Itoa(port)
}

// restart is what the restart of an agent takes at least, measured on its host.
const restart = `systemctl restart mesos-slave
until { exec 3<>/dev/tcp/%[1]s/5051; printf 'GET /metrics/snapshot HTTP/1.0\r\n\r\n' >&3; grep -q '"slave/registered":1[,.}]' <&3; } 2>/dev/null; do sleep 0.02; done`

// byHand restarts every agent, after draining it if drain is set, and only waits for Mesos. The
// time includes logins.
func (f *fleet) byHand(ctx context.Context, drain bool) error {
	for _, h := range f.agents {
		a, _ := f.s.Host(h)
		script := "exec bash -c '" + strings.ReplaceAll(fmt.Sprintf(restart, a.Address), "'", `'\''`) + "'"
		if !drain {
			if _, err := harness.On(ctx, f.s, h, script); err != nil {
				return err
			}
			continue
		}
		agent, err := f.agent(a.Address.String())
		if err != nil {
			return err
		}
		if err := f.call("DRAIN_AGENT", agent.ID); err != nil {
			return err
		}
		for ; agent.Drain.State != "DRAINED"; time.Sleep(20 * time.Millisecond) {
			if agent, err = f.agent(agent.Hostname); err != nil {
				return err
			}
		}
		// At its start, an agent waits for executors that are still running.
		for n := 1.0; n > 0; time.Sleep(20 * time.Millisecond) {
			if n, err = f.executors(h); err != nil {
				return err
			}
		}
		if _, err := harness.On(ctx, f.s, h, script); err != nil {
			return err
		}
		if err := f.call("REACTIVATE_AGENT", agent.ID); err != nil {
			return err
		}
	}
	return nil
}

// executors is how many an agent has.
func (f *fleet) executors(host string) (float64, error) {
	var m map[string]float64
	err := get(f.url(host, 5051)+"/metrics/snapshot", &m)
	return m["slave/executors_running"] + m["slave/executors_registering"] + m["slave/executors_terminating"], err
}

var client = http.Client{Timeout: 10 * time.Second}

func get(url string, into any) error {
	r, err := client.Get(url)
	if err != nil {
		return err
	}
	defer r.Body.Close()
	return json.NewDecoder(r.Body).Decode(into)
}

// call makes a call of the operator API about an agent.
func (f *fleet) call(name, id string) error {
	body := fmt.Sprintf(`{"type":%q,%q:{"agent_id":{"value":%q}}}`, name, strings.ToLower(name), id)
	r, err := client.Post(f.url("m1", 5050)+"/api/v1", "application/json", strings.NewReader(body))
	if err != nil {
		return err
	}
	defer r.Body.Close()
	if r.StatusCode/100 != 2 {
		text, _ := io.ReadAll(r.Body) // only shown
		return fmt.Errorf("%s: %s %s", body, r.Status, text)
	}
	return nil
}

// agent is what the master says about the agent of a host.
func (f *fleet) agent(hostname string) (message.Agent, error) {
	var view message.Agents
	if err := get(f.url("m1", 5050)+"/slaves", &view); err != nil {
		return message.Agent{}, err
	}
	for _, a := range view.Slaves {
		if a.Hostname == hostname {
			return a, nil
		}
	}
	return message.Agent{}, fmt.Errorf("no agent of %s is registered", hostname)
}
