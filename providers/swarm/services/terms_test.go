package services

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

const ordinary = `command = "serve --fast"
cpus = 0.1
memory = "64MB"
env = { LEVEL = "info" }
port "http" {
  container = 80
  route { host = "www.example.com" }
}
health {
  http = "/"
  interval = "5s"
}
volume "/logs" { host = "/var/log/web" }
`

func TestEditsInTheWordsOfTheBlock(t *testing.T) {
	running := normal(declare(t, ordinary).spec())
	for _, c := range []struct{ old, now, want string }{
		{"--fast", "--slow", "command: serve --fast -> serve --slow"},
		{"0.1", "0.25", "cpus: 0.1 -> 0.25"},
		{"64MB", "128MB", "memory: 64MB -> 128MB"},
		{"info", "debug", "env.LEVEL: info -> debug"},
		{"www", "shop", ""}, // the proxy tells of it
		{"= 80", "= 80\nhost = 8080", "port: 80 -> 8080:80; swarm.update_order: start-first -> stop-first"},
		{`"/"`, `"/ok"`, "health: port 80 / -> port 80 /ok"},
		{`http = "/"`, `command = "check"`, "health: port 80 / -> check"}, // and the probe isn't mounted
		{"5s", "10s", "health.interval: 5s -> 10s"},
		{"log/web", "log/shop", "volume: /var/log/web:/logs -> /var/log/shop:/logs"},
	} {
		res, _ := load(t, block(strings.Replace(ordinary, c.old, c.now, 1)))
		r, _ := providers.First(res.Desired.Resources, func(r *plan.Resource) bool { return r.Addr == "app.web" })
		a, in := r.Spec.(app.Resource).App.(App), plan.Input{Owned: &plan.Claim{}}
		var lines []string
		for _, d := range a.deltas(running, normal(a.spec()), in) {
			edits, explained := r.Words.Explain(in, d)
			if !explained {
				edits = []plan.Edit{{Delta: d}}
			}
			for _, e := range edits {
				lines = append(lines, fmt.Sprintf("%s: %s -> %s", e.Field, e.Before, e.After))
			}
		}
		if got := strings.Join(lines, "; "); got != c.want {
			t.Errorf("%s for %s:\n got %s\nwant %s", c.now, c.old, got, c.want)
		}
	}
}

func TestNewValueOfASecretIsNoDrift(t *testing.T) {
	a := declare(t, "")
	with := func(id, name, target string) map[string]any {
		spec := a.spec()
		add(spec, container+"Secrets", object{"SecretID": id, "SecretName": name, "File": object{"Name": target}})
		return normal(as[object](spec))
	}
	for _, c := range []struct {
		name, target string
		inherited    bool
	}{{"token-2", "token", true}, {"other-1", "token", false}, {"token-2", "key", false}} {
		ds := a.deltas(with("a", "token-1", "token"), with("b", c.name, c.target), plan.Input{})
		if slices.ContainsFunc(ds, func(d plan.Delta) bool { return d.Inherited != c.inherited }) || ds == nil {
			t.Errorf("%+v: %+v", c, ds)
		}
	}
}

// Releases showed no details of a new item, and their baselines must still cover it.
func TestDetailsOfANewItemChangeNoBaseline(t *testing.T) {
	want := map[string]any{mounts: []object{{"Source": "/a", "Target": "/b", "ReadOnly": true}}}
	deltas, r := App{}.deltas(map[string]any{}, want, plan.Input{}), &plan.Resource{}
	now, _ := r.DifferenceOf(plan.Change{Action: plan.Update, Deltas: deltas})
	summary := []plan.Delta{{Field: "volumes", After: "/a:/b"}}
	released, _ := r.DifferenceOf(plan.Change{Action: plan.Update, Deltas: summary})
	if len(deltas) != 2 || now.Digest != released.Digest {
		t.Errorf("%+v", deltas)
	}
}
