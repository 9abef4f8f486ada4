//go:build acceptance

package acceptance

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/clusterform/clusterform/acceptance/images/rig"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/lab"
)

// The addresses of the tutorial "Leaving Mesos".
const leavingGateway, leavingProxy = "10.75.0.1", "10.75.0.12"

// TestAcceptanceLeavingMesos follows the tutorial while a client asks every route 50 times a second.
func TestAcceptanceLeavingMesos(t *testing.T) {
	inTurn(t)
	mesos, marathon := realPackages(t)
	if mesos.File != "" && !lab.HasCgroup1() {
		t.Skip("a real Mesos needs control groups of version 1 for Docker")
	}
	var client *steadyClient
	exports, tasks := "", ""
	followTutorials(t, "leaving", []string{"leaving-mesos.md"}, func(command string, shell runner) string {
		began := time.Now()
		defer func() { t.Logf("%4.0fs %s", time.Since(began).Seconds(), command) }()
		switch is := func(start string) bool { return strings.HasPrefix(command, start) }; {
		case is("clusterform lab up"):
			if mesos.File != "" {
				shell(fmt.Sprintf("cp %s mesos.deb; cp %s marathon.deb", steps.Quote(mesos.File), steps.Quote(marathon)))
				exports = "export CLUSTERFORM_VAR_mesos_version=" + mesos.Version + "; "
				command += " -kubernetes -packages=" + strings.Join(mesos.Needs, ",") // for control groups of version 1
			}
			out := shell(exports + command)
			lab.Favour("leaving", "edge")
			exports += "export CLUSTERFORM_VAR_registry=" + perlRegistry(t, leavingGateway) + "; "
			return out
		case is("curl") && client == nil:
			client = askSteadily(t, leavingProxy, "www", "api", "blog", "search", "shop")
		case is("clusterform lab down"):
			client.stop()
		case strings.Contains(command, `"50%"`), is("clusterform plan") && tasks != "":
			// Shares and the end of the move leave the tasks on Swarm alone.
			now := shell("clusterform lab ssh -name=leaving m1 docker service ps -q shop | sort")
			if tasks != "" && now != tasks || len(strings.Fields(now)) != 3 {
				t.Errorf("the tasks of the shop were %q, and are %q", tasks, now)
			}
			tasks = map[bool]string{true: now}[tasks == ""]
		}
		client.during(command)
		return shell(exports + command)
	})
}

// perlRegistry starts a registry whose library/debian:12-slim has only the shell and Perl of this machine.
// It returns its address.
func perlRegistry(t *testing.T, address string) string {
	registry, err := rig.StartRegistryAt(address, filepath.Join(t.TempDir(), "registry"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = registry.Stop() }) // its address may have gone with the lab
	file := filepath.Join(t.TempDir(), "layer.tar")
	const pack = `tar -chf "$0" /bin/sh /usr/bin/perl /usr/lib/*/perl-base $(ldd /usr/bin/perl | grep -o '/[^ ]*')`
	if out, err := exec.Command("sh", "-c", pack, file).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	layer, err := tarball.LayerFromFile(file)
	if err != nil {
		t.Fatal(err)
	}
	pushImage(t, registry.Host+"/library/debian:12-slim", v1.Config{}, layer)
	return registry.Host
}

// steadyClient asks routes until it is stopped, and fails the test if a request does.
type steadyClient struct {
	stop func()

	mu      sync.Mutex
	step    string
	asked   int
	slowest time.Duration
	failed  []string
}

func (c *steadyClient) during(step string) {
	if c != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.step = step
	}
}

// askSteadily asks a proxy for APP.example.com 50 times a second, for each app. Requests don't wait for each
// other, and each has its own connection, so that the client never repeats one.
func askSteadily(t *testing.T, proxy string, apps ...string) *steadyClient {
	ctx, cancel := context.WithCancel(context.Background())
	c, web := &steadyClient{}, &http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	var all sync.WaitGroup
	ask := func(app string) {
		began := time.Now()
		err := expectApp(web, proxy, app)
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.asked, c.slowest = c.asked+1, max(c.slowest, time.Since(began)); err != nil {
			c.failed = append(c.failed, fmt.Sprintf("%s %s: %v, during %s",
				began.Format(time.StampMilli), app, err, c.step))
		}
	}
	began := time.Now()
	all.Go(func() {
		for next := began; ctx.Err() == nil; next = next.Add(time.Second / 50) {
			time.Sleep(time.Until(next))
			for _, app := range apps {
				all.Go(func() { ask(app) })
			}
		}
	})
	c.stop = sync.OnceFunc(func() {
		cancel()
		all.Wait()
		t.Logf("%d requests in %v, %d failed; the slowest took %v", c.asked, time.Since(began).Round(time.Second),
			len(c.failed), c.slowest.Round(time.Millisecond))
		if len(c.failed) > 0 {
			t.Errorf("the first failed requests:\n%s", strings.Join(c.failed[:min(20, len(c.failed))], "\n"))
		}
	})
	t.Cleanup(c.stop)
	return c
}

func expectApp(web *http.Client, proxy, app string) error {
	r, _ := http.NewRequest(http.MethodGet, "http://"+proxy+"/", nil) // the URL is valid
	r.Host = app + ".example.com"
	answer, err := web.Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err == nil && (answer.StatusCode != http.StatusOK || !strings.HasPrefix(string(body), "/"+app+" ")) {
		return fmt.Errorf("%s %.40q", answer.Status, body)
	}
	return err
}
