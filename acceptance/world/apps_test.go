package world

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestAppsWayBack changes an app in ways that fail or are interrupted. Its last healthy version keeps serving.
func TestAppsWayBack(t *testing.T) {
	playAll(t, []scenario{
		{"rollback", appRollback},
		{"a rolled-back app is as it was last applied", asLastApplied},
		{"interrupted versions", interruptedVersions},
		{"a healthy app beside a broken one", healthyBesideBroken},
		{"scaling keeps tasks and limits", scaling},
		{"an app stays until its successor is healthy", successor},
		{"an app of another configuration stays", takenOver},
		{"an app stays with its data", staysWithData},
		{"tasks that might share their data stop first", stopTogether},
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

func asLastApplied(c *cluster) {
	c.deploySite("one")
	c.more = app("site", Broken, 2, "")
	c.must(1, apply, "The change was rolled back")
	c.must(0, "drift", "1 change of the configuration isn't applied yet")
	c.more = app("site", "one", 2, "")
	c.must(0, "plan -detailed-exitcode")
	c.ask(http.MethodPut, "m1", ":8080/v2/apps/site", `{"instances": 3}`)
	c.must(2, "drift", `app\.site`, "instances")
	c.must(0, apply)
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
  open = true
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

const dataVolume = `volume "/data" { host = "/srv/notes" }`

// hostsOf returns where the tasks of an app run.
func (c *cluster) hostsOf(id string) (hosts []string) {
	var answer struct {
		App struct{ Tasks []struct{ Host string } }
	}
	if err := json.Unmarshal([]byte(c.ask("GET", "m1", ":8080/v2/apps"+id, "")), &answer); err != nil {
		c.t.Fatal(err)
	}
	for _, t := range answer.App.Tasks {
		hosts = append(hosts, t.Host)
	}
	return slices.Sorted(slices.Values(hosts))
}

// keepsData runs a command, and wants the tasks of /notes on the same hosts, and never two versions at once.
func (c *cluster) keepsData(code int, args string, patterns ...string) {
	c.t.Helper()
	before, both := c.hostsOf("/notes"), false
	stop := c.Watch(func(answers []string) {
		both = both || count(answers, "/notes one") > 0 && count(answers, "/notes two") > 0
	})
	c.must(code, args, patterns...)
	stop()
	if after := c.hostsOf("/notes"); both || !slices.Equal(before, after) {
		c.t.Errorf("%s: two versions at once: %t; the hosts %v became %v", args, both, before, after)
	}
}

func staysWithData(c *cluster) {
	c.more = app("notes", "one", 1, dataVolume)
	c.must(0, apply)
	c.keepsData(0, "app restart notes -auto-approve")
	c.more = app("notes", "two", 1, dataVolume)
	c.keepsData(0, apply, "keeps the app with the data in /srv/notes")
	c.more = app("notes", Broken, 1, dataVolume)
	c.keepsData(1, apply, "rolled back")
	c.more = app("notes", "two", 1, dataVolume)
	c.must(0, "status")
	c.must(0, "plan -detailed-exitcode")
	c.must(7, "app scale notes 2 -auto-approve", "shares the data in /srv/notes")
	c.more = app("notes", "one", 1, strings.Replace(dataVolume, "notes", "notes/", 1))
	c.keepsData(0, apply)
	c.more = app("notes", "one", 1, strings.Replace(dataVolume, "notes", "other", 1))
	c.must(7, apply, "leaves behind the data in /srv/notes")
	c.more = app("renamed", "one", 1, dataVolume)
	c.must(7, apply, "leaves behind the data in /srv/notes for app.renamed")

	c.more = app("notes", "two", 1, dataVolume+"\n"+fmt.Sprintf(
		`marathon { constraints = [["hostname", "UNLIKE", %q]] }`, c.hostsOf("/notes")[0]))
	c.must(7, apply, "leaves behind the data in /srv/notes", "-allow=data-loss")
	c.more = app("notes", "two", 1, "volume \"/data\" {\nhost = \"/srv/notes\"\ndata = \"disposable\"\n}")
	c.must(0, apply, "constraints")
}

func stopTogether(c *cluster) {
	const spread = dataVolume + "\n" + `marathon { constraints = [["hostname", "UNIQUE"]] }`
	c.more = app("notes", "one", 2, spread)
	c.must(0, apply)
	c.more = app("notes", "two", 2, spread)
	c.must(7, apply, "stops all tasks of /notes at once", "overlap = false")
	c.keepsData(0, apply+" -allow=kills")
	c.wantAnswers("/notes two", 2)

	before := c.hostsOf("/notes")
	c.more = app("notes", "two", 3, spread)
	c.must(0, apply+" -allow=kills")
	if after := c.hostsOf("/notes"); len(slices.Compact(after)) != 3 {
		c.t.Errorf("the hosts %v became %v", before, after)
	}
	c.must(7, "app scale notes 1 -auto-approve", "leaves behind the data")
	c.more = app("notes", "two", 2, spread)
	c.must(7, apply+" -allow=kills", "leaves behind the data in /srv/notes on a")
	c.must(0, apply+" -allow=kills -allow=data-loss")
	if after := c.hostsOf("/notes"); !slices.Equal(before, after) {
		c.t.Errorf("the first hosts %v became %v", before, after)
	}
}
