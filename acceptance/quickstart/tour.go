package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
)

// tour takes the reader through the four steps.
func (q *quickstart) tour(ctx context.Context) error {
	// The second step would build these programs. The first one mostly waits for apt, so they are built beside it.
	var building sync.WaitGroup
	building.Go(func() {
		for _, p := range q.ownPrograms() {
			_, _ = p.Bytes(ctx, func(string) {}) // apply reports errors
		}
	})
	if err := q.installCluster(ctx); err != nil {
		return err
	}
	building.Wait()
	for _, step := range []func(context.Context) error{q.deployApp, q.rollOut, q.showStatus} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	q.conclude()
	return nil
}

func (q *quickstart) apply(ctx context.Context) error {
	return q.clusterform(ctx, "apply", "-auto-approve")
}

func (q *quickstart) installCluster(ctx context.Context) error {
	if err := q.init(ctx); err != nil {
		return err
	}
	if err := q.setVariables("lab", q.labVariables()); err != nil {
		return err
	}
	// A later run doesn't undo the rollout.
	if now, _ := os.ReadFile(q.variablesFile("mesos")); string(now) != q.mesosVariables(true) {
		if err := q.setVariables("mesos", q.mesosVariables(false)); err != nil {
			return err
		}
	}
	q.say("1. A cluster with isolators, TLS and credentials")
	fmt.Printf("Its configuration is in %s.\n", q.dir())
	if !q.docker {
		fmt.Println("This machine has only cgroups v2, so Apache's Mesos runs tasks without Docker and without limits.")
	}
	if err := q.apply(ctx); err != nil {
		return err
	}
	fmt.Println("\nThe mesos block has become these files, one for each flag:")
	return errors.Join(q.showFlags(ctx, "m1", "/etc/mesos-master"), q.showFlags(ctx, "a1", q.agentDir()))
}

func (q *quickstart) agentDir() string {
	if q.clusterD {
		return "/etc/mesos-agent"
	}
	return "/etc/mesos-slave"
}

func (q *quickstart) showFlags(ctx context.Context, host, dir string) error {
	return q.clusterform(ctx, "exec", "-limit="+host, "--", "sh", "-c", "grep -r . "+dir+" | sort | cut -c-110")
}

func (q *quickstart) deployApp(ctx context.Context) error {
	if !q.hasApp() {
		q.say("2. The app is left out: a real Mesos needs a real Marathon, from -marathon-deb")
		return nil
	}
	variables := fmt.Sprintf("marathon_deb = %q\n", q.marathon)
	if q.libmesos != "" {
		variables += fmt.Sprintf("libmesos_deb = %q\n", q.libmesos)
	}
	if !q.docker {
		q.say("2. An app behind a proxy")
	} else {
		q.say("2. An image from two stages and a template, as an app behind a proxy")
		busybox := q.state.Hosts[0].Address.String() + ":5000/busybox:latest"
		variables += fmt.Sprintf("busybox = %q\n", busybox)
		login, err := q.login(ctx, "module.registry")
		if err != nil {
			return err
		}
		if err := login.Push(ctx, busybox, q.busybox); err != nil {
			return err
		}
	}
	if err := errors.Join(renameAppFiles(q.dir(), later, ""), q.setVariables("app", variables)); err != nil {
		return err
	}
	if err := q.apply(ctx); err != nil {
		return err
	}
	page, err := get(ctx, direct, q.url())
	if err != nil {
		return err
	}
	lines := strings.Split(strings.TrimSpace(string(page)), "\n")
	fmt.Printf("\nThe app is at %s\nIt answers: %s\n", q.url(), lines[len(lines)-1])
	return nil
}

// url is that of the app: the proxy runs on the first master.
func (q *quickstart) url() string { return "http://" + q.state.Hosts[0].Address.String() }

func (q *quickstart) rollOut(ctx context.Context) error {
	what := "A rolling change of a flag"
	if q.upgrade.File != "" {
		what = fmt.Sprintf("A rolling upgrade from ClusterD %s to %s", firstRelease, nextRelease)
	}
	q.say("3. %s, under maintenance mode", what)
	schedule, err := q.watchSchedule(ctx)
	if err := errors.Join(err, q.setVariables("mesos", q.mesosVariables(true))); err != nil {
		return err
	}
	reports := []func() string{schedule}
	if q.hasApp() {
		fmt.Println("Meanwhile, a client asks the app for its page.")
		reports = append(reports, keepAsking(ctx, q.url()))
	}
	err = q.apply(ctx)
	fmt.Println()
	for _, report := range reports {
		fmt.Println(report())
	}
	return err
}

func (q *quickstart) showStatus(ctx context.Context) error {
	q.say("4. The state of the cluster")
	return q.clusterform(ctx, "status")
}

// conclude says what to do next.
func (q *quickstart) conclude() {
	edit := "sed -i 's/Good morning/Good evening/' app.cf.hcl"
	if !q.hasApp() {
		edit = "sed -i 's/3days/4days/' mesos.auto.cfvars.hcl"
	}
	q.say("Done")
	if text := q.standIns(); text != "" {
		fmt.Println(text)
	}
	fmt.Printf("\nTry an edit:\n    cd %s\n    %s\n    ../../bin/clusterform apply\n", q.dir(), edit)
	fmt.Printf("Log in to a host:\n    ssh -F %s m1\n", q.state.SSHConfig)
	fmt.Printf("Remove the hosts and all their files:\n    %s lab down -name %s\n", q.program(), q.name)
}
