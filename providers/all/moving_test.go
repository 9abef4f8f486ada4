package all_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/all"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/report"
	"github.com/clusterform/clusterform/providers/app/translate"
)

const platformsHCL = `
clusterform { name = "shop" }
host "m1" { address = "10.0.0.11" }
zookeeper "main" { hosts = host.m1 }
marathon "main" {
  hosts     = host.m1
  version   = "1.10.26"
  master    = "10.0.0.11:5050"
  zookeeper = zookeeper.main
  flags     = { enable_features = "gpu_resources" }
}
swarm "main" {
  managers   = host.m1
  base_image = "base:1"
}
kubernetes "main" {
  context    = "main"
  base_image = "base:1"
}
`

func evaluate(t *testing.T, blocks string) ([]*plan.Resource, diag.List) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "main.cf.hcl"), []byte(platformsHCL+blocks), 0o644); err != nil {
		t.Fatal(err)
	}
	res, ds := eval.Load(eval.Options{Dir: dir, Providers: all.Providers()})
	if ds.HasErrors() {
		return nil, ds
	}
	return res.Desired.Resources, ds
}

func mustEvaluate(t *testing.T, blocks string) []*plan.Resource {
	t.Helper()
	rs, ds := evaluate(t, blocks)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	return rs
}

// appOn returns the block of an app with a definition, and further lines.
func appOn(platform, def, more string) string {
	def = strings.ReplaceAll(def, "${", "$${")
	return fmt.Sprintf("app \"a\" {\nplatform = %s.main\ninstances = 1\nmarathon { json = %q }\n%s\n}\n",
		platform, def, more)
}

// Each case in testdata/moving.txtar is a definition, followed by lines "PLATFORM VERDICT" and "PLATFORM: PATTERN". A
// pattern must match the findings, the export in one line, or its warnings; with "!" first, it must not.
func TestReportExportAndPlanAgree(t *testing.T) {
	cases, err := txtar.ParseFile("testdata/moving.txtar")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range cases.Files {
		def, expected, _ := strings.Cut(string(c.Data), "\n\n")
		for to, format := range map[string]string{"kubernetes": "kubernetes", "swarm": "compose"} {
			t.Run(c.Name+"/"+to, func(t *testing.T) {
				t.Parallel()
				rs := mustEvaluate(t, appOn("marathon", def, ""))
				judged, err := report.CheckMove(rs, app.Target{To: to + ".main"}, nil)
				if err != nil {
					t.Fatal(err)
				}
				o := judged.Outlooks[0]
				exported, failed := export(rs, format)
				seen := strings.Join(strings.Fields(exported), " ")
				for _, f := range o.Findings {
					seen += fmt.Sprintf("\n%s: %s", f.Name, f.Text())
				}
				for _, d := range failed {
					if d.Severity == diag.Warning {
						seen += "\nexport: " + d.Detail
					}
				}
				verdict := to + " " + [...]string{"same", "differs", "work"}[o.Fit] + "\n"
				if !strings.Contains(expected, verdict) {
					t.Errorf("the verdict is %s%s", verdict, seen)
				}
				for line := range strings.Lines(expected) {
					pattern, applies := strings.CutPrefix(strings.TrimSpace(line), to+": ")
					pattern, absent := strings.CutPrefix(pattern, "!")
					if applies && regexp.MustCompile(pattern).MatchString(seen) == absent {
						t.Errorf("%sdoesn't hold for: %s", line, seen)
					}
				}
				moved, ds := evaluate(t, appOn(to, def, ""))
				if o.Fit == app.Impossible {
					return
				}
				if failed.HasErrors() || ds.HasErrors() {
					t.Fatalf("the report passes it, but the export says %v, and the plan %v", failed, ds)
				}
				after, _ := export(moved, format)
				if strings.ReplaceAll(after, "  namespace: default\n", "") != exported {
					t.Errorf("the export was:\n%s\nand is after the move:\n%s", exported, after)
				}
			})
		}
	}
}

func TestUpdateKeepsAsManyTasksAsOnMarathon(t *testing.T) {
	const def = `{"cmd": "serve", "upgradeStrategy": {"minimumHealthCapacity": 0.7, "maximumOverCapacity": 0}}`
	startsFirst := map[string]string{"compose": "order: start-first", "kubernetes": "maxSurge: 1\n"}
	for lines, want := range map[string]bool{
		"instances = 1": true, "instances = 3": true, "instances = 4": false, "instances = 1\noverlap = false": false,
	} {
		rs := mustEvaluate(t, strings.Replace(appOn("swarm", def, ""), "instances = 1", lines, 1))
		for format, sign := range startsFirst {
			if exported, ds := export(rs, format); ds.HasErrors() || strings.Contains(exported, sign) != want {
				t.Errorf("%s: %v\n%s", lines, ds, exported)
			}
		}
	}
}

func TestPodOfContainerBlocksMoves(t *testing.T) {
	rs := mustEvaluate(t, `app "a" {
platform = marathon.main
instances = 1
container "web" {
  image = "web:1"
  memory = "64MiB"
  port "http" {}
}
}`)
	exported, ds := export(rs, "kubernetes")
	if ds.HasErrors() || !strings.Contains(exported, "memory: 64Mi") || strings.Count(exported, "containerPort") != 1 {
		t.Errorf("%v\n%s", ds, exported)
	}
}

func export(rs []*plan.Resource, format string) (string, diag.List) {
	return translate.ExportAll(rs, app.Target{To: format, BaseImage: "base:1"},
		func(*plan.Resource) bool { return true })
}

const labelled = `{"container": {"docker": {"image": "a", "network": "BRIDGE",
	"portMappings": [{"containerPort": 80}]}},
	"labels": {"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": "a.example.com"}, "env": {"OLD": "1"}}`

func TestEndOfAMoveChangesNothing(t *testing.T) {
	during := translate.Meanings(mustEvaluate(t, appOn("marathon", labelled, "move { to = swarm.main }")))["app.a.move"]
	if after := translate.Meanings(mustEvaluate(t, appOn("swarm", labelled, "")))["app.a"]; during == "" ||
		!strings.HasPrefix(after, during) { // the routes follow
		t.Errorf("during the move: %s\nafter it: %s", during, after)
	}
}

func TestRouteFromLabelsLeadsToBothSides(t *testing.T) {
	rs := mustEvaluate(t, appOn("marathon", labelled, "move {\nto = swarm.main\ntraffic = \"10%\"\nenv = null\n}"))
	var got []string
	for _, r := range app.Routes(rs) {
		for _, b := range r.Backends {
			got = append(got, fmt.Sprint(r.Hosts, b.Platform, " ", b.App, " ", b.Share))
		}
	}
	if want := "[a.example.com]marathon.main /a 90,[a.example.com]swarm.main a 10"; strings.Join(got, ",") != want {
		t.Errorf("the back ends are %q", got)
	}
	if second := translate.Meanings(rs)["app.a.move"]; strings.Contains(second, "OLD") {
		t.Errorf("null hasn't removed the variable: %s", second)
	}
}

func TestMoveBlockKeepsASingleInstanceFromRunningTwice(t *testing.T) {
	const single = `{"cmd": "work", "upgradeStrategy": {"minimumHealthCapacity": 0, "maximumOverCapacity": 0}}`
	if _, ds := evaluate(t, appOn("marathon", single, "move { to = swarm.main }")); !ds.HasErrors() ||
		!strings.Contains(fmt.Sprint(ds), "running twice") {
		t.Errorf("without overlap: %v", ds)
	}
	mustEvaluate(t, appOn("marathon", single, "overlap = true\nmove { to = swarm.main }"))
}

// The end of such a move would take the defaults away again.
func TestDefaultsOnlyMoveWithTheirBlock(t *testing.T) {
	const block = "app \"a\" {\nplatform = marathon.main\nimage = \"a\"\ninstances = 1\n%s\n}"
	rs := mustEvaluate(t, fmt.Sprintf(block, "move { to = kubernetes.main }"))
	judged, _ := report.CheckMove(rs, app.Target{To: "kubernetes"}, nil)
	if findings := fmt.Sprint(judged.Outlooks[0].Findings); !strings.Contains(findings, `implies memory = "128MB"`) ||
		strings.Contains(translate.Meanings(rs)["app.a.move"], "128Mi") {
		t.Errorf("the findings are %s", findings)
	}
	_, ds := evaluate(t, fmt.Sprintf(block, "command = \"a $PORT0\"\nmove { to = kubernetes.main }"))
	if !ds.HasErrors() || !strings.Contains(fmt.Sprint(ds), "marathon {}") {
		t.Errorf("an app that needs its default port: %v", ds)
	}
}

func TestReportBehindANameServer(t *testing.T) {
	blocks := `proxy "edge" {
		on        = host.m1
		platforms = [marathon.main, swarm.main]
		dns {
			networks  = ["10.0.0.0/16"]
			resolvers = ["10.0.0.2"]
		}
	}
	`
	const vip = `"portDefinitions": [{"labels": {"VIP_0": "/%s"}}]`
	const call = `"cmd": "get %s.marathon.l4lb.thisdcos.directory"`
	const callsFramework = "It calls a framework"
	cases := map[string]struct {
		fields string
		fit    app.Fit
		says   string
	}{
		"store": {`"cmd": "up", "labels": {"DCOS_PACKAGE_FRAMEWORK_NAME": "store"}, ` + fmt.Sprintf(vip, "store:7001"),
			app.Impossible, "No framework runs"},
		"queue":  {`"cmd": "a mesos://m1", ` + fmt.Sprintf(vip, "queue:7002"), app.Impossible, "No framework runs"},
		"plain":  {`"cmd": "serve", ` + fmt.Sprintf(vip, "plain:7003"), app.Differs, ""},
		"second": {`"cmd": "serve", ` + fmt.Sprintf(vip, "second:7003"), app.Differs, "that port belongs to plain"},
		"reader": {fmt.Sprintf(call, "store"), app.Impossible, callsFramework},
		"sender": {fmt.Sprintf(call, "queue"), app.Impossible, callsFramework},
		"client": {fmt.Sprintf(call, "plain"), app.Differs, ""},
	}
	for name, c := range cases {
		blocks += strings.Replace(appOn("marathon", "{"+c.fields+"}", ""), `"a"`, `"`+name+`"`, 1)
	}
	judged, err := report.CheckMove(mustEvaluate(t, blocks), app.Target{To: "swarm.main"}, nil)
	if err != nil || len(judged.Outlooks) != len(cases) {
		t.Fatal(judged, err)
	}
	for _, o := range judged.Outlooks {
		want := cases[strings.TrimPrefix(o.Name, "/")]
		if o.Fit != want.fit || !strings.Contains(fmt.Sprint(o.Findings), want.says) {
			t.Errorf("%s has the findings %v", o.Addr, o.Findings)
		}
	}
}

// outlooks judges definitions by their names.
func outlooks(t *testing.T, defs map[string]string) map[string]report.Outlook {
	t.Helper()
	blocks := ""
	for name, def := range defs {
		blocks += strings.Replace(appOn("marathon", def, ""), `"a"`, `"`+name+`"`, 1)
	}
	judged, err := report.CheckMove(mustEvaluate(t, blocks), app.Target{To: "swarm.main"}, nil)
	if err != nil || len(judged.Outlooks) != len(defs) {
		t.Fatal(judged, err)
	}
	out := map[string]report.Outlook{}
	for _, o := range judged.Outlooks {
		out[strings.TrimPrefix(o.Name, "/")] = o
	}
	return out
}

func TestSharedHostIsNotACall(t *testing.T) {
	const def = `{"cmd": %q, "labels": {"HAPROXY_GROUP": "external", "HAPROXY_0_VHOST": "shop.example.com",
		"HAPROXY_0_PATH": %q}}`
	got := outlooks(t, map[string]string{
		"batch": fmt.Sprintf(def, "schedule mesos://m1", "/batch"),
		"help":  fmt.Sprintf(def, "serve", "/help"),
		"till":  fmt.Sprintf(def, "serve http://shop.example.com/batch", "/till"),
	})
	if o := got["help"]; o.Calls != nil || o.Fit == app.Impossible {
		t.Errorf("the neighbour of a framework: %v", o)
	}
	if o := got["till"]; o.Fit != app.Impossible {
		t.Errorf("the caller of a framework: %v", o)
	}
}

func TestAddressInTwoVariables(t *testing.T) {
	got := outlooks(t, map[string]string{
		"stock": `{"cmd": "serve", "ports": [7400]}`,
		"till":  `{"cmd": "serve", "env": {"STOCK_HOST": "lb.example.com", "STOCK_PORT": "7400"}}`,
		"audit": `{"cmd": "serve", "env": {"stock_host": "lb.example.com", "stock_port": "7400"}}`,
		"help":  `{"cmd": "serve", "env": {"MAIL_HOST": "mail", "BIND_HOST": "0.0.0.0", "BIND_PORT": "7400"}}`,
	})
	if o := got["till"]; len(o.Calls) != 1 || o.Wave != 2 || got["stock"].Fit != app.Impossible {
		t.Errorf("the caller is %v, and the callee %v", o, got["stock"])
	}
	if calls := got["audit"].Calls; len(calls) != 1 {
		t.Errorf("variables in lower case make the calls %v", calls)
	}
	if calls := got["help"].Calls; calls != nil {
		t.Errorf("unrelated variables make the calls %v", calls)
	}
}

func TestReportNamesTheFilesOfAJob(t *testing.T) {
	const blocks = `chronos "main" {
		url = "http://10.0.0.11:4400/v1/scheduler"
		via = host.m1
	}
	job "sum" {
		platform = chronos.main
		chronos { json = %q }
	}`
	for mode, want := range map[string]bool{"RW": true, "RO": false} {
		def := `{"name": "sum", "command": "sum", "schedule": "R/2020-03-01T02:30:00Z/P1D", "container": {
			"image": "a", "volumes": [{"hostPath": "/srv/sums", "containerPath": "/out", "mode": "` + mode + `"}]}}`
		judged, err := report.CheckMove(mustEvaluate(t, fmt.Sprintf(blocks, def)), app.Target{To: "kubernetes"}, nil)
		if err != nil || strings.Contains(fmt.Sprint(judged), "Its files don't move") != want {
			t.Errorf("%s: %v, %v", mode, judged, err)
		}
	}
}

// The scripts of an image may use the sandbox, although the definition doesn't show it.
func TestJobKeepsItsSandbox(t *testing.T) {
	const def = `{"name": "sum", "command": "sum", "schedule": "R/2020-03-01T02:30:00Z/P1D",
		"container": {"image": "a"}}`
	exported, ds := export(mustEvaluate(t, fmt.Sprintf(`job "sum" {
		platform = kubernetes.main
		chronos { json = %q }
	}`, def)), "kubernetes")
	for _, want := range []string{"name: MESOS_SANDBOX", "mountPath: /mnt/mesos/sandbox"} {
		if ds.HasErrors() || !strings.Contains(exported, want) {
			t.Errorf("the export lacks %q: %v\n%s", want, ds, exported)
		}
	}
}

func TestLoginThatIsNotAnArchive(t *testing.T) {
	const def = `{"container": {"docker": {"image": "a"}}, "uris": ["file:///root/.dockercfg"]}`
	judged, err := report.CheckMove(mustEvaluate(t, appOn("marathon", def, "")), app.Target{To: "kubernetes"}, nil)
	if err != nil || !says(judged.Outlooks[0], "generic dockercfg-login --type=kubernetes.io/dockercfg") {
		t.Error(judged, err)
	}
}

func TestRouteForUDPHasAWarning(t *testing.T) {
	_, ds := evaluate(t, `app "a" {
		platform = swarm.main
		image    = "a:1"
		port "dns" {
			protocol = "udp"
			route { host = "a.test" }
		}
	}`)
	if ds.HasErrors() || !strings.Contains(fmt.Sprint(ds), "Route for UDP") {
		t.Error(ds)
	}
}
