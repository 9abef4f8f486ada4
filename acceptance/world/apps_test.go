package world

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"
)

// TestAppsWayBack changes an app in ways that fail or are interrupted. Its last healthy version keeps serving.
func TestAppsWayBack(t *testing.T) {
	playAll(t, []scenario{
		{"rollback", appRollback},
		{"interrupted versions", interruptedVersions},
		{"a healthy app beside a broken one", healthyBesideBroken},
		{"scaling keeps tasks and limits", scaling},
		{"an app stays until its successor is healthy", successor},
		{"an app of another configuration stays", takenOver},
	})
}

func (c *cluster) deploySite(version string) {
	c.t.Helper()
	c.more = app("site", version, 2, "")
	c.must(0, apply)
	c.least["/site"] = 2
}

func appRollback(c *cluster) {
	c.deploySite("one")
	c.deploySite("two")
	c.must(0, apply+" -rollback")
	c.wantAnswers("/site one", 2)
	c.deploySite("one")
}

// Neither interrupted version becomes the one to go back to.
func interruptedVersions(c *cluster) {
	c.deploySite("one")
	for n, signal := range []os.Signal{os.Interrupt, os.Kill} {
		c.more = strings.Replace(app("site", Broken, 2, ""), "serve", fmt.Sprint("serve ", n), 1)
		signals := make(chan os.Signal, 1)
		time.AfterFunc(20*time.Second, func() { signals <- signal })
		if code := c.run(apply, signals, io.Discard); code != []int{130, -1}[n] {
			c.t.Fatalf("%v: exit code %d", signal, code)
		}
	}
	c.must(1, apply, "its last deployment isn't finished", "The change was rolled back")
	c.wantAnswers("/site one", 2)
	c.more = app("site", "one", 2, "")
}

func healthyBesideBroken(c *cluster) {
	c.more = app("site", Broken, 1, "") + app("later", "one", 1, "")
	c.must(1, apply, "1 added, 0 changed, 0 destroyed, 1 failed")
	c.wantAnswers("/later one", 1)
	c.more = ""
	c.must(0, apply)
}

func scaling(c *cluster) {
	const limits = "marathon { resourceLimits = { cpus = 1 } }"
	c.more = app("site", "one", 1, limits)
	c.must(0, apply)
	before := c.state()
	c.more = app("site", "one", 2, limits)
	c.must(0, apply, "no task is replaced")
	for host, tasks := range c.state().tasks {
		if !strings.HasPrefix(tasks, before.tasks[host]) {
			c.t.Errorf("the tasks %s became %s", before.tasks[host], tasks)
		}
	}
	if site := c.ask(http.MethodGet, "m1", ":8080/v2/apps/site", ""); !strings.Contains(site, "resourceLimits") {
		c.t.Errorf("the limits are gone: %s", site)
	}
}

const secondMarathon = `
marathon "second" {
  hosts   = host.m2
  version = "1.10.26"
  source  = package_source.marathon
  mesos   = mesos.prod
  zk_path = "/second"
}
`

func successor(c *cluster) {
	onSecond := strings.NewReplacer("marathon.main", "marathon.second").Replace
	c.hcl += secondMarathon
	c.deploySite("one")
	c.more = onSecond(app("site", Broken, 2, ""))
	c.must(1, apply, "1 change that depends on this one was not started")
	c.more = app("site", Broken, 2, `name = "renamed"`)
	c.must(1, apply, "2 changes that depend on this one were not started")
	c.more = onSecond(app("site", "moved", 2, ""))
	c.must(0, apply)
	c.wantAnswers("/site one", 0)
	c.must(0, apply+" -rollback", "The rollback is incomplete")
	c.wantAnswers("/site moved", 2)
}

func takenOver(c *cluster) {
	c.deploySite("one")
	c.ask(http.MethodPut, "m1", ":8080/v2/apps/site", `{"labels": {"clusterform": "other"}}`)
	c.more = ""
	c.must(0, apply, `it now belongs to the configuration "other"`)
	c.ask(http.MethodGet, "m1", ":8080/v2/apps/site", "")
}
