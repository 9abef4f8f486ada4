package main

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/images/rig"
	"github.com/clusterform/clusterform/steps/lab"
)

const (
	cluster = "quickstart"
	app     = "apps"
)

func (q *quickstart) applyCluster(ctx context.Context) error {
	mesos := fmt.Sprintf("mesos_version = %q\nmesos_deb = %q\n", q.mesos.Version, q.mesos.File)
	return q.apply(ctx, cluster, q.addresses("masters", "m")+q.addresses("agents", "a")+mesos)
}

func (q *quickstart) applyApp(ctx context.Context) error {
	masters, err := q.output(ctx, cluster, "zookeeper")
	if err != nil {
		return err
	}
	variables := q.addresses("hosts", "m") + fmt.Sprintf("masters = %q\nmarathon_deb = %q\n", masters, q.marathon)
	if !q.docker {
		return q.apply(ctx, app, variables)
	}
	registry, err := q.output(ctx, cluster, "registry")
	if err != nil {
		return err
	}
	busybox := registry + "/busybox:latest"
	if err := rig.PushBusybox(ctx, busybox); err != nil {
		return err
	}
	image := fmt.Sprintf("registry = %q\nbusybox = %q\n", registry, busybox)
	return q.apply(ctx, app, variables+q.addresses("agents", "a")+image)
}

// conclude shows what runs, and what to do next.
func (q *quickstart) conclude(ctx context.Context) error {
	example, output := app, "url"
	edit := "sed -i 's/Good morning/Good evening/' hello.cf.hcl"
	if q.marathon == "" {
		example, output = cluster, "leader"
		edit = `sed -i 's/"5mins"/"10mins"/' main.cf.hcl`
	}
	url, err := q.output(ctx, example, output)
	if err != nil {
		return err
	}
	if example == cluster {
		q.say("The leading master is at %s", url)
	} else {
		answer, err := lastLineAt(ctx, url)
		if err != nil {
			return err
		}
		q.say("The app is at %s", url)
		fmt.Printf("It answers: %s\n", answer)
	}
	if !q.real {
		fmt.Println("Mesos is a stand-in here. ZooKeeper, Docker, systemd and sshd are real.")
	}
	fmt.Printf("\nTry an edit:\n    cd %s\n    %s\n    ../../bin/clusterform apply\n", q.dir(example), edit)
	fmt.Printf("Log in to a host:\n    ssh -F %s m1\n", q.state.SSHConfig)
	fmt.Printf("Remove the hosts and all their files:\n    %s lab down -name %s\n", q.program(), q.name)
	return nil
}

func lastLineAt(ctx context.Context, url string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	direct := http.Client{Transport: &http.Transport{}} // a proxy of this machine can't reach the lab
	answer, err := direct.Do(request)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s answers %s", url, answer.Status)
	}
	page, err := io.ReadAll(answer.Body)
	return lastLine(page), err
}

func lastLine(text []byte) string {
	all := strings.TrimSpace(string(text))
	return all[strings.LastIndex(all, "\n")+1:]
}

// dir is the directory of an example's copy.
func (q *quickstart) dir(example string) string {
	if !q.docker {
		return filepath.Join(q.state.Dir, "examples-without-docker", example)
	}
	return filepath.Join(q.state.Dir, "examples", example)
}

// apply shows the plan of an example, and applies it. The progress goes to a file.
func (q *quickstart) apply(ctx context.Context, example, variables string) error {
	if err := q.init(ctx, example); err != nil {
		return err
	}
	variables += fmt.Sprintf("user = %q\nidentity = %q\nknown_hosts = %q\n",
		lab.UserOps, q.state.IdentityFile, q.state.KnownHosts)
	if err := os.WriteFile(filepath.Join(q.dir(example), "lab.auto.cfvars.hcl"), []byte(variables), 0o600); err != nil {
		return err
	}
	q.say("clusterform plan, in %s", q.dir(example))
	plan := q.command(ctx, example, "plan")
	plan.Stdout = os.Stdout
	if err := plan.Run(); err != nil {
		return fmt.Errorf("clusterform plan: %w", err)
	}

	log, err := os.Create(filepath.Join(q.state.Dir, example+".log"))
	if err != nil {
		return err
	}
	defer log.Close()
	q.say("clusterform apply, with its progress in %s", log.Name())
	apply := q.command(ctx, example, "apply", "-auto-approve")
	apply.Stdout = log
	if err := apply.Run(); err != nil {
		return fmt.Errorf("clusterform apply: %w", err)
	}
	return nil
}

// init writes an example, unless an earlier run did: the user may have changed it.
func (q *quickstart) init(ctx context.Context, example string) error {
	if _, err := os.Stat(q.dir(example)); err == nil {
		return nil
	}
	// An interrupted run must not leave half an example.
	draft := filepath.Join(q.state.Dir, "draft")
	if err := errors.Join(os.RemoveAll(draft), os.MkdirAll(filepath.Dir(q.dir(example)), 0o755)); err != nil {
		return err
	}
	if err := q.write(ctx, example, draft); err != nil {
		return err
	}
	return os.Rename(draft, q.dir(example))
}

// command has an app that needs no image.
//
//go:embed command
var command embed.FS

func (q *quickstart) write(ctx context.Context, example, dir string) error {
	examples := filepath.Join(q.source, "examples")
	switch {
	case q.docker:
		if out, err := exec.CommandContext(ctx, q.program(), "init", "-from="+example, dir).CombinedOutput(); err != nil {
			return fmt.Errorf("clusterform init: %w\n%s", err, out)
		}
		return nil
	case example == cluster:
		return harness.QuickstartWithoutDocker(examples, dir)
	}
	files, _ := fs.Sub(command, "command") // the name is valid
	if err := os.CopyFS(dir, files); err != nil {
		return err
	}
	marathon, err := os.ReadFile(filepath.Join(examples, app, "main.cf.hcl"))
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "main.cf.hcl"), marathon, 0o644)
}

func (q *quickstart) output(ctx context.Context, example, name string) (string, error) {
	out, err := q.command(ctx, example, "output", "-raw", name).Output()
	if err != nil {
		return "", fmt.Errorf("clusterform output %s: %w", name, err)
	}
	return string(out), nil
}

func (q *quickstart) command(ctx context.Context, example string, args ...string) *exec.Cmd {
	cmd := harness.Dir{Binary: q.program(), Path: q.dir(example)}.Command(ctx, args...)
	cmd.Stderr, cmd.Env = os.Stderr, os.Environ()
	// ^C must reach clusterform once: after a second signal, it wouldn't finish its running steps.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	return cmd
}

// addresses renders a variable with the addresses of the hosts whose names begin with prefix.
func (q *quickstart) addresses(variable, prefix string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s = {\n", variable)
	for _, h := range q.state.Hosts {
		if strings.HasPrefix(h.Name, prefix) {
			fmt.Fprintf(&b, "  %s = %q\n", h.Name, h.Address)
		}
	}
	return b.String() + "}\n"
}
