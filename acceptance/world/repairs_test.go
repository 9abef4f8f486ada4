package world

import (
	"net/http"
	"os"
	"strings"
	"testing"
	"time"
)

// cutAt sends a signal to a command at the first operation on a host that has some words, and returns its exit code.
func (c *cluster) cutAt(args string, signal os.Signal, host, words string) int {
	c.t.Helper()
	signals, sent := make(chan os.Signal, 1), false
	code := c.run(args+" -json", signals, operations(func(on, what string) {
		if !sent && on == host && strings.Contains(what, words) {
			sent = true
			signals <- signal
		}
	}))
	if !sent {
		c.t.Fatalf("%s had no operation %q on %s", args, words, host)
	}
	return code
}

// crowd gives all tasks of a new app to a1.
func (c *cluster) crowd() {
	c.least = nil
	for _, host := range []string{"a2", "a3"} {
		c.Systemctl(host, "stop", "mesos-slave")
	}
	c.more = app("api", "1", 5, "")
	c.must(0, apply+" -target=app.api -limit=m1")
	c.must(0, apply)
}

func TestOpenTurns(t *testing.T) {
	const spread = "app restart -auto-approve -spread api"
	cutSpread := func(c *cluster, signal os.Signal) {
		c.crowd()
		signals := make(chan os.Signal, 1)
		go func() {
			for c.state().deactivated == nil && c.t.Context().Err() == nil {
				time.Sleep(10 * time.Millisecond)
			}
			signals <- signal
		}()
		if code := c.run(spread, signals, &strings.Builder{}); code == 0 {
			c.t.Fatal("the spread wasn't cut short")
		}
	}
	playAll(t, []scenario{
		{"an interrupted spread reactivates", func(c *cluster) { cutSpread(c, os.Interrupt) }},
		{"the next run finishes a killed spread", func(c *cluster) {
			cutSpread(c, os.Kill)
			c.must(2, "status", "out of service, and hasn't finished")
			c.must(0, apply+" -lock-timeout=2m", "returns what it left out of service")
		}},
		{"a host that is owed its command goes first", func(c *cluster) {
			c.edit("rollout {", "rollout {\n before = \"note before\"\n after = \"test ! -e /run/busy\"")
			c.edit(restart...)
			c.Write("a3", map[string]string{"/run/busy": ""})
			c.must(1, apply)
			for _, host := range []string{"a1", "a2", "a3"} {
				c.Erase(host, Turns)
			}
			c.run("reboot -auto-approve -daemon=mesos-agent -limit=a1", nil, &strings.Builder{})
			c.wantTurns("a1")
			c.Erase("a3", "/run/busy")
			c.must(0, apply)
		}},
		{"a turn without its commands is named", func(c *cluster) {
			undo := c.edit(hooks...)
			c.edit(restart...)
			c.mustKillAt("the tasks on a1 to end")
			undo()
			c.must(0, apply+" -lock-timeout=2m", "Turn can't be finished", "a1 of mesos.prod.agents")
		}},
		{"the next apply removes a test instance", func(c *cluster) {
			c.more = app("api", "1", 1, "test_instance = true")
			c.must(0, apply)
			c.more += `file "motd" {
				on      = host.a1
				path    = "/etc/motd"
				content = "hello"
			}`
			c.mustKillAt("the answers of the test instances")
			c.wantAnswers("/api-clusterform-test", 1)
			c.more = app("api", "1", 1, "")
			c.must(0, apply+" -lock-timeout=2m")
			c.wantAnswers("/api-clusterform-test", 0)
		}},
		{"a restart of daemons resumes", func(c *cluster) {
			const restartAll = "reboot -auto-approve -daemon=mesos-agent -lock-timeout=2m"
			c.cutAt(restartAll, os.Kill, "a2", "the tasks on a2 to end")
			before := c.state()
			c.must(0, restartAll)
			c.wantChanged("a2 a3", before.pids, c.state().pids)
		}},
	})
}

func TestAppsNeedOnlyAServingGroup(t *testing.T) {
	playAll(t, []scenario{{"an agent is down", func(c *cluster) {
		c.least = nil
		c.Systemctl("a3", "stop", "mesos-slave")
		c.more = app("api", "1", 1, "")
		c.must(0, apply+" -target=app.api", "1 added, 0 changed")
		c.must(0, apply, "mesos.prod.agents a3 start")
	}}})
}

func TestPreDeploy(t *testing.T) {
	declare := func(c *cluster, version string) { c.more = app("api", version, 2, `pre_deploy = "migrate"`) }
	playAll(t, []scenario{
		{"only before a deployment", func(c *cluster) {
			for _, version := range []string{"1", "2"} {
				declare(c, version)
				c.must(0, apply, "pre_deploy runs first")
				c.wantTurns("m1", "pre_deploy")
			}
			for _, command := range []string{"scale api 3", "restart api", "rollback api"} {
				c.must(0, "app "+command+" -auto-approve")
			}
			c.wantTurns("m1")
			c.must(0, "history", "app scale succeeded", "instances 2 -> 3")
			c.must(0, apply)
		}},
		{"its failure deploys nothing", func(c *cluster) {
			declare(c, "1")
			c.must(0, apply)
			declare(c, "2")
			c.Write("m1", map[string]string{BrokenCurl: "no"})
			c.must(1, apply)
			c.wantAnswers("/api 1", 2)
			c.Erase("m1", BrokenCurl)
			declare(c, "1")
			c.must(0, "plan -detailed-exitcode")
			c.ask(http.MethodPut, "m1", ":8080/v2/apps/api", `{"instances": 3}`)
			c.must(2, "drift", `app\.api`, "instances")
			declare(c, "2")
			c.must(0, apply)
		}},
		{"no rollback follows it", func(c *cluster) {
			declare(c, "1")
			c.must(0, apply)
			declare(c, Broken)
			c.must(1, apply, "isn't rolled back: its pre_deploy command has run", "app rollback api")
			if !strings.Contains(c.ask(http.MethodGet, "m1", ":8080/v2/apps/api", ""), Broken) {
				c.t.Error("the app was rolled back")
			}
			declare(c, "2")
			c.must(0, apply)
		}},
		{"not with a volume of its own", func(c *cluster) {
			c.more = app("db", "1", 1, "pre_deploy = \"migrate\"\nvolume \"data\" { host = \"/srv/db\" }")
			c.must(1, "validate", "only its own tasks have")
			c.more = ""
		}},
	})
}

func TestRoom(t *testing.T) {
	playAll(t, []scenario{
		{"the largest app comes first", func(c *cluster) {
			c.ask(http.MethodPut, "m1", ":8080/v2/apps/hog", `{"cmd": "serve", "cpus": 0.1, "mem": 128,
				"portDefinitions": [{"name": "http", "port": 0}]}`)
			c.more = app("api", "1", 1, "")
			c.must(0, apply)
			c.must(0, "app list", `/hog \(undeclared\) 1/1 \d+/128 .* web 3/3 \d+/96 .* api 1/1 \d+/32 `)
			c.must(0, "status", `without the largest agent, a\d, marathon.main would lack room for /web`)
			c.must(1, "app restart -auto-approve /hog", "declares no app")
			c.must(0, "app scale -auto-approve /hog 0", `instances 1 -> 0`)
			c.must(0, apply, "Nothing to do")
			c.must(0, "app list", `/hog \(undeclared\) 0/0`)
		}},
		{"a drain strands an app only with consent", func(c *cluster) {
			c.must(7, "drain a2 -reason=disk -auto-approve", "/web has three serving tasks", "-allow=kills")
			c.must(0, "drain a2 -reason=disk -auto-approve -allow=kills", "no other agent can run its tasks")
			c.wantAnswers("/web", 2)
			c.must(0, "undrain a2 -auto-approve")
			c.must(0, "app restart -auto-approve -force web")
		}},
	})
}
