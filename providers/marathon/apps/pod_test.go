package apps

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/plantest"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/move"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// written evaluates the content of an app block. digest stands for the registries.
func written(t *testing.T, content string, digest func(string) (string, error)) (*plan.Resource, diag.List) {
	t.Helper()
	platform := providers.Provider{Name: "marathon", Blocks: []providers.Block{
		providers.Define("marathon", "", false, func(*providers.Instance, *marathonBlock) (providers.Expansion, diag.List) {
			return providers.Expansion{Handle: handle("1.10.26")}, nil
		})}}
	apps := app.Provider(move.Hosts{}, (&Marathons{}).Kind())
	expand := apps.Blocks[0].Expand
	apps.Blocks[0].Expand = func(in *providers.Instance, v any) (providers.Expansion, diag.List) {
		in.World.Digest = digest
		return expand(in, v)
	}
	res, ds := conformance.Evaluate(t, t.TempDir(), []providers.Provider{platform, apps}, map[string]string{"m1": "10.0.0.11", "m2": "10.0.0.12"},
		`marathon "main" {}`, "app \"site\" {\nplatform = marathon.main\n"+content+"\n}")
	if ds.HasErrors() {
		return nil, ds
	}
	return res.Desired.Resources[0], ds
}

// podFacts are the facts when Marathon has a pod with this status, and these deployments.
func podFacts(a App, status object, deployments ...any) plan.Facts {
	return plan.Facts{
		a.all().Key():         steps.HTTPFact{Status: 200, Body: encoded(object{"pods": []any{status}})},
		a.one().Key():         steps.HTTPFact{Status: 200, Body: encoded(status)},
		a.deployments().Key(): steps.HTTPFact{Status: 200, Body: encoded(deployments)},
	}
}

// answered are pods that Marathon 1.10.26 was sent, with what it said of them later.
func answered(t *testing.T) (out map[string]struct{ Sent, Status object }) {
	text, err := os.ReadFile("testdata/pods.json")
	if err == nil {
		err = json.Unmarshal(text, &out)
	}
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// A pod isn't deployed again, whether it is declared as it was sent or as adopt writes it.
func TestPodsUnchanged(t *testing.T) {
	for name, p := range answered(t) {
		found := blockOf(Platform{Handle: handle("1.10.26")}, fromPod(member(p.Status, "spec")), "marathon.main", map[string]bool{})
		found.Body.SetText("name", p.Status["id"].(string), "")
		for _, b := range []providers.Body{fromJSON(string(encoded(p.Sent))), found.Body} {
			r, ds := declare(t, "1.10.26", b)
			if len(ds) > 0 {
				t.Errorf("%s: %v", name, ds)
				continue
			}
			a := r.Spec.(app.Resource).App.(App)
			if s := a.Compare(plan.Input{Facts: podFacts(a, p.Status)}); !s.Exists || len(s.Deltas) > 0 {
				t.Errorf("%s would be deployed again: %+v", name, s)
			}
		}
	}
}

// The instances of a pod are judged like the tasks of an app.
func TestPodHealth(t *testing.T) {
	for name, want := range map[string]string{"healthy": "", "unchecked": "0 of 1 healthy, 1 not healthy yet (GET /)", "failed": "0 of 1 running"} {
		p := answered(t)[name]
		r, _ := declare(t, "1.10.26", fromJSON(string(encoded(p.Sent))))
		a := r.Spec.(app.Resource).App.(App)
		f := podFacts(a, p.Status)
		now, _ := a.now(f)
		if _, said := a.settled(now, f); now.unhealthy() != want || name == "failed" && !strings.Contains(said, "exited with status 3") {
			t.Errorf("%s: %q, %q", name, now.unhealthy(), said)
		}
	}
}

// Tasks that a cancelled deployment has left are old, unlike those from before a change of scale.
func TestPodLeftovers(t *testing.T) {
	p := answered(t)["healthy"]
	r, _ := declare(t, "1.10.26", fromJSON(string(encoded(p.Sent))))
	a, spec := r.Spec.(app.Resource).App.(App), member(p.Status, "spec")
	for replaced, want := range map[any]string{spec["version"]: "0 of 1 healthy, beside one old task", "2026-01-01T00:00:00.000Z": ""} {
		spec["version"], spec["labels"] = "2099-01-01T00:00:00.000Z", object{replacesLabel: replaced}
		f := podFacts(a, p.Status)
		now, _ := a.now(f)
		q := a.unblock(f, nil, 1)
		if now.unhealthy() != want || (q != nil) != (want != "") || q != nil && !strings.Contains(q.Body, "2099") {
			t.Errorf("it replaced %s: %q, and %+v is sent", replaced, now.unhealthy(), q)
		}
	}
}

const twoContainers = `
instances = 2
env       = { ALL = "1" }
volume "/var/log/site" {}
container "web" {
  image   = "nginx:1.27"
  command = ["nginx", "-g", "daemon off;"]
  memory  = "64MiB"
  env     = { TOKEN = sensitive("sesame") }
  port "http" {
    container = 80
    host      = 31080
    route { host = "site.example.com" }
  }
  health {
    http     = "/"
    interval = "5s"
  }
}
container "logs" { command = "tail -F /var/log/site/access" }
marathon {
  constraints = [["hostname", "UNIQUE"]]
  containers  = { logs = { user = "nobody" } }
}`

// sends returns the definition that a call sends.
func sends(t *testing.T, op plan.Operation, f plan.Facts) (request object) {
	t.Helper()
	m := op.(steps.Call).Next(f, steps.Turn{})
	if m.Send == nil {
		t.Fatalf("%+v", m)
	}
	body := strings.TrimSuffix(strings.TrimPrefix(m.Send.Body, "["), "]")
	if err := json.Unmarshal([]byte(body), &request); err != nil {
		t.Fatal(err)
	}
	return request
}

func TestPodRequest(t *testing.T) {
	r, ds := written(t, twoContainers, nil)
	if len(ds) > 0 {
		t.Fatal(ds)
	}
	a := r.Spec.(app.Resource).App.(App)
	f := podFacts(a, object{"id": "/other"})
	f[a.one().Key()] = steps.HTTPFact{Status: 404}
	c := r.Spec.Diff(plan.Input{Facts: f})
	if shown := fmt.Sprintf("%+v", c); strings.Contains(shown, "sesame") || c.Action != plan.Create {
		t.Errorf("%s", shown)
	}
	got := sends(t, c.Ops[0], f)
	delete(got, "labels")
	var want object
	if err := json.Unmarshal([]byte(`{"id": "/site", "environment": {"ALL": "1"}, "networks": [{"mode": "container/bridge"}], "volumes": [{"name": "var-log-site"}],
	"scaling": {"kind": "fixed", "instances": 2}, "scheduling": {"placement": {"constraints": [{"fieldName": "hostname", "operator": "UNIQUE"}]}},
	"containers": [
		{"name": "logs", "user": "nobody", "exec": {"command": {"shell": "tail -F /var/log/site/access"}}, "resources": {"cpus": 1, "mem": 128},
		 "volumeMounts": [{"name": "var-log-site", "mountPath": "/var/log/site", "readOnly": false}]},
		{"name": "web", "image": {"kind": "DOCKER", "id": "nginx:1.27"}, "exec": {"command": {"argv": ["nginx", "-g", "daemon off;"]}, "overrideEntrypoint": true},
		 "resources": {"cpus": 1, "mem": 64}, "environment": {"TOKEN": "sesame"}, "endpoints": [{"name": "http", "containerPort": 80, "hostPort": 31080, "protocol": ["tcp"]}],
		 "healthCheck": {"http": {"endpoint": "http", "path": "/"}, "intervalSeconds": 5, "timeoutSeconds": 4},
		 "volumeMounts": [{"name": "var-log-site", "mountPath": "/var/log/site", "readOnly": false}]}]}`), &want); err != nil {
		t.Fatal(err)
	}
	if d := differences(got, want, ""); len(d) > 0 {
		t.Errorf("%+v", d)
	}
}

// Scaling and restarting send the pod as Marathon has it: another order of its containers would
// replace the tasks. Values of variables that others set don't show in a plan.
func TestPodChanges(t *testing.T) {
	p := answered(t)["healthy"]
	have := copied(member(p.Status, "spec"))
	delete(have, "version")
	r, _ := declare(t, "1.10.26", fromJSON(string(encoded(p.Sent))))
	res := r.Spec.(app.Resource)
	f := podFacts(res.App.(App), p.Status)
	in := plan.Input{Facts: f, Lanes: map[string]plan.Facts{}}
	for field, spec := range map[string]plan.Spec{"scaling.instances": res.Scaled(3), "labels." + replacesLabel: res.Restarted()} {
		got := sends(t, spec.Diff(in).Ops[0], f)
		if d := differences(have, got, ""); len(d) != 1 || d[0].Field != field {
			t.Errorf("%T changes %+v", spec, d)
		}
	}
	r, _ = written(t, fmt.Sprintf("name = %q\ncontainer \"other\" { command = \"x\" }", p.Sent["id"]), nil)
	c := r.Spec.Diff(in)
	if strings.Contains(fmt.Sprintf("%+v", c), "sesame") {
		t.Errorf("%+v", c)
	}
}

func TestPodsRefused(t *testing.T) {
	const one = `container "a" { command = "x" }` + "\n"
	inside := func(text string) string { return "container \"b\" {\ncommand = \"x\"\n" + text + "\n}\n" }
	for content, want := range map[string]string{
		one + one:                                    `another container "a"`,
		`container "A_b" { command = "x" }`:          "isn't a valid name",
		`container "a" {}`:                           "containers.a needs something to run",
		one + `command = "x"`:                        "cmd doesn't apply to an app with several containers",
		one + `image = "x:1"`:                        "container.docker.image doesn't apply",
		one + `marathon { fetch = [{ uri = "x" }] }`: "fetch doesn't apply",
		one + `marathon { containers = { a = { artifact = [] } } }`:                         `Did you mean "artifacts"?`,
		one + `marathon { volumes = [{ name = "v" }] }`:                                     "isn't mounted by any container",
		one + "volume \"a/b\" {}\nvolume \"a-b\" {}":                                        `has the name "a-b", like another volume`,
		inside(`health { http = "/" }`):                                                     "needs a port of its own container",
		inside(`port "p_1" {}`):                                                             `invalid name "p_1"`,
		inside("port \"p\" { host = 31000 }\nport \"q\" { host = 31000 }"):                  "hostPort 31000, like another port",
		inside("port \"p\" {\nroute { host = \"x\" }\n}"):                                   "Set host in this port",
		inside("health {\ncommand = \"x\"\ntimeout = \"2m\"\n}"):                            "needs a timeout below its interval",
		inside(`pin = true`):                                                                "pin needs image",
		"command = \"x\"\nvolume \"v\" {}":                                                  "Set either host",
		`marathon { json = jsonencode({ containers = [] }) }`:                               "containers must not be empty",
		`marathon { json = jsonencode({ containers = 7 }) }`:                                "containers must be an object",
		`marathon { json = jsonencode({ containers = [{ name = "a" }, { name = "a" }] }) }`: "names must be unique",
	} {
		if _, ds := written(t, content, nil); !ds.HasErrors() || !strings.Contains(ds[0].Detail, want) {
			t.Errorf("%s\nwant %s\ngot  %v", content, want, ds)
		}
	}
}

// A pinned image has the digest of its tag. Without an answer of the registry, the app can't change.
func TestPin(t *testing.T) {
	digest := func(ref string) (string, error) {
		if ref != "nginx:1.27" {
			return "", errors.New("no such image")
		}
		return "sha256:1", nil
	}
	for image, want := range map[string]string{"nginx:1.27": "nginx:1.27@sha256:1", "nginx@sha256:2": "nginx@sha256:2", "other:1": "other:1"} {
		r, ds := written(t, fmt.Sprintf("image = %q\npin = true", image), digest)
		if len(ds) > 0 {
			t.Fatal(ds)
		}
		got := member(r.Spec.(app.Resource).App.(App).def, "container", "docker")["image"]
		refused := strings.Contains(plantest.Guarded(r, nil).Change().Problem(), "no such image")
		if got != want || refused != (image == "other:1") {
			t.Errorf("%s: %s, refused %v", image, got, refused)
		}
	}
}
