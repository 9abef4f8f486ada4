package histories

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/big"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rogpeppe/go-internal/txtar"

	"github.com/clusterform/clusterform/acceptance/world"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
)

// The plans of ordinary changes, as an operator reads them.

var rewrite = flag.Bool("update", false, "write the plans in testdata/week anew")

// edit changes the configuration's text.
type edit func(string) string

// in replaces the first occurrence of a text after the heading of a block.
func in(block, old, now string) edit {
	return func(text string) string {
		before, rest, _ := strings.Cut(text, block)
		if !strings.Contains(rest, old) {
			panic(block + " has no " + old)
		}
		return before + block + strings.Replace(rest, old, now, 1)
	}
}

func add(block string) edit { return func(text string) string { return text + "\n" + block + "\n" } }

// blockOf returns a top-level block.
func blockOf(text, heading string) string {
	_, rest, _ := strings.Cut(text, heading)
	body, _, _ := strings.Cut(rest, "\n}\n")
	return heading + body + "\n}\n"
}

func remove(heading string) edit {
	return func(text string) string { return strings.Replace(text, blockOf(text, heading), "", 1) }
}

func both(first, second edit) edit { return func(text string) string { return second(first(text)) } }

const (
	reportJob = `job "report" {
  platform = metronome.main
  command  = "date"
  cpus     = 0.1
  memory   = "32MB"
  schedule { cron = "0 2 * * *" }
}`
	database = `app "db" {
  platform = marathon.main
  command  = "serve db:1.0"
  cpus     = 0.1
  memory   = "32MB"
  port "http" {}
  marathon { constraints = [["hostname", "CLUSTER", "10.0.0.13"]] }
}`
	staffLogin = "login {\n user = \"staff\"\n password_hash = var.secrets.admin_hash\n}\n"
	baseBlocks = `package "htop" { on = [host.m, host.a] }
file "motd" {
  on      = [host.m, host.a]
  path    = "/etc/motd"
  content = "Managed by clusterform.\n"
}`
)

var upgrade = both(in(`mesos "prod"`, "1.10.0", "1.11.0"),
	both(in("", "mesos_1.10.0", "mesos_1.11.0"), in("", fmt.Sprintf("%064d", 4), fmt.Sprintf("%064d", 1))))

// ordinary are thirty changes of a year. Each starts from testdata/week/start.hcl.
var ordinary = []struct {
	name string
	edit edit
}{
	{"new release", in(`app "web"`, "site:1.0", "site:1.1")},
	{"variable", in(`app "api"`, `"info"`, `"info", FEATURE_X = "on"`)},
	{"scale up", in(`app "web"`, "instances = 2", "instances = 3")},
	{"scale down", in(`app "api"`, "instances = 2", "instances = 1")},
	{"memory", in(`app "api"`, "48MB", "64MB")},
	{"add an app", func(text string) string {
		return add(strings.ReplaceAll(blockOf(text, `app "blog"`), "blog", "docs"))(text)
	}},
	{"remove an app", remove(`app "blog"`)},
	{"rename a block", in("", `app "web" {`, "app \"frontend\" {\n name = \"web\"")},
	{"move into a module", both(remove(`app "web"`), add("module \"apps\" {\n source = \"./apps\"\n "+
		"platform = marathon.main\n}"))},
	{"host of a route", in(`app "admin"`, "admin.example.com", "staff.example.com")},
	{"alias", in(`app "web"`, `{ host = "www.example.com" }`,
		"{\n host = \"www.example.com\"\n aliases = [\"shop.example.com\"]\n}")},
	{"add a login", in(`app "api"`, `{ host = "api.example.com" }`, "{\n host = \"api.example.com\"\n"+staffLogin+"}")},
	{"password of a login", in("admin_hash = \"", "2ug/HS", "3vh/IT")},
	{"second network", in(`app "admin"`, `"10.0.0.0/24"`, `"10.0.0.0/24", "198.51.100.0/24"`)},
	{"path of a health check", in(`app "api"`, `"/index.html"`, `"/"`)},
	{"fixed port", in(`app "blog"`, `port "http" {`, "port \"http\" {\n host = 31080")},
	{"secret of an app", in("", "first-db-secret", "second-db-secret")},
	{"add a job", add(strings.ReplaceAll(reportJob, "report", "cleanup"))},
	{"schedule of a job", in(`job "report"`, "0 2 *", "30 3 *")},
	{"add an agent", in(`host "a"`, `"10.0.0.14"`, `"10.0.0.14", a3 = "10.0.0.15"`)},
	{"remove an agent", in(`host "a"`, `a1 = "10.0.0.13", `, "")},
	{"attribute", in(`agents "default"`, `"r1"`, `"r2"`)},
	{"isolator", in(`agents "default"`, `"posix/mem"`, `"posix/mem", "disk/du"`)},
	{"log level", both(in("masters {", "\n", "\n logging_level = \"WARNING\"\n"),
		in(`agents "default" {`, "\n", "\n logging_level = \"WARNING\"\n"))},
	{"secret of Marathon", in("", "first-mesos-secret", "second-mesos-secret")},
	{"password of the API", in("", "first-api-secret", "second-api-secret")},
	{"renew a certificate", in("", "site.pem", "renewed.pem")},
	{"heaps", both(in(`marathon "main"`, "256MB", "384MB"), in(`zookeeper "main"`, "128MB", "192MB"))},
	{"upgrade", upgrade},
	{"package and file", add(baseBlocks)},
}

// sitePEM is a certificate with its key, the same in every run.
func sitePEM(t *testing.T, days int) string {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	c := &x509.Certificate{SerialNumber: big.NewInt(int64(days)), DNSNames: []string{"*.example.com"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(0, 0, days)}
	der, err := x509.CreateCertificate(nil, c, c, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})) +
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}))
}

// week is a cluster in memory that has the configuration start.
type week struct {
	*world.Memory
	t     *testing.T
	start string
}

func newWeek(t *testing.T, hosts []string) week {
	text, err := os.ReadFile("testdata/week/start.hcl")
	if err != nil {
		t.Fatal(err)
	}
	w := week{world.NewMemory(t, hosts, nil), t, add(reportJob)(string(text))}
	w.At.Mesos = "1.10.0"
	web := strings.Replace(blockOf(w.start, `app "web"`), "marathon.main", "var.platform", 1)
	files := map[string]string{"site.pem": sitePEM(t, 90), "renewed.pem": sitePEM(t, 365),
		"apps/main.cf.hcl": "variable \"platform\" {}\n" + web}
	for name, content := range files {
		path := filepath.Join(w.At.Configurations, "test", name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return w
}

// output runs a command that must succeed.
func (w week) output(hcl string, args ...string) string {
	var out bytes.Buffer
	if code := w.Run(world.Command{Name: "test", HCL: hcl, Args: args}, nil, &out); code != 0 {
		w.t.Errorf("%s: exit code %d\n%s", args, code, &out)
	}
	return strings.ReplaceAll(out.String(), filepath.Join(w.At.Configurations, "test")+"/", "")
}

func nonEmptyLines(text string) int {
	return len(strings.FieldsFunc(text, func(r rune) bool { return r == '\n' }))
}

func TestOrdinaryChanges(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var plans txtar.Archive
		w := newWeek(t, hosts)
		plan := func(name, hcl string) int {
			text := w.output(hcl, "plan")
			plans.Files = append(plans.Files, txtar.File{Name: name, Data: []byte(text)})
			return nonEmptyLines(text)
		}
		if lines := plan("first plan", w.start); lines > 45 {
			t.Errorf("the first plan has %d lines", lines)
		}
		w.output(w.start, "apply", "-auto-approve")
		total := 0
		for _, change := range ordinary {
			lines := plan(change.name, change.edit(w.start))
			if total += lines; lines > 20 {
				t.Errorf("the plan for %q has %d lines", change.name, lines)
			}
		}
		if t.Logf("the plans have %d lines", total); total > 220 {
			t.Error("that is more than 220")
		}
		conformance.Golden(t, "testdata/week/plans.txtar", txtar.Format(&plans), *rewrite)
	})
}

// TestUnusualPlans has what the ordinary changes lack: downtime, drift, rollbacks and removals.
func TestUnusualPlans(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var plans txtar.Archive
		w := newWeek(t, hosts)
		run := regexp.MustCompile(`\(run \w+\)|began at \S+`)
		plan := func(name string, change edit, args ...string) {
			text := run.ReplaceAllString(w.output(change(w.start), append([]string{"plan"}, args...)...), "…")
			plans.Files = append(plans.Files, txtar.File{Name: name, Data: []byte(text)})
		}
		w.start = add(database)(w.start)
		w.output(w.start, "apply", "-auto-approve")
		same := func(text string) string { return text }
		settings := in(`zookeeper "main"`, "\n", "\n tick_time = \"3s\"\n config = { preAllocSize = 1024 }\n"+
			"java_options = [\"-Djute.maxbuffer=8388608\"]\n")
		flags := in(`agents "default"`, `"false" }`, `"false", gc_delay = "2days" }`)

		plan("avoidable downtime", both(both(flags, in(`app "blog"`, "\n", "\n overlap = false\n")),
			in(`mesos "prod"`, "\n", "\n rollout { drain = \"always\" }\n")), "-allow=kills")
		plan("settings of ZooKeeper", settings)
		plan("resources and flags", both(in(`agents "default"`, `"1GB"`, `"1536MB"`),
			in(`marathon "main"`, `"task_killing" }`, `"task_killing", max_instances_per_offer = 2 }`)))
		plan("a flag goes", in(`agents "default"`, `systemd_enable_support = "false"`, ""))
		plan("another name of an app", in(`app "web"`, "\n", "\n name = \"www\"\n"))
		plan("another path", in(`file "page"`, "index.html", "start.html"))
		plan("another name, and edits", both(in(`app "web"`, "\n", "\n name = \"www\"\n"),
			both(in(`app "web"`, "= 2", "= 1"), in(`app "web"`, "site:1.0", "site:2.0"))))
		plan("a secret variable goes, and another comes", in(`app "api"`, "DB_PASSWORD", "DSN"))
		plan("another name of a job, and an edit", both(in(`job "report"`, "\n", "\n name = \"daily\"\n"),
			in(`job "report"`, "0 2 *", "0 3 *")))
		plan("a first acl", in(`mesos "prod"`, "\n",
			"\n acl \"register_frameworks\" {\n principals = [\"spark\"]\n roles = [\"batch\"]\n}\n"))
		plan("the password of the API, and a release", both(in("", "first-api-secret", "second-api-secret"),
			in(`app "web"`, "site:1.0", "site:1.1")))
		plan("a route goes", in(`app "web"`, `route { host = "www.example.com" }`, ""))
		plan("another first port", in(`app "web"`, `port "http" {`, "port \"metrics\" {}\n port \"http\" {"))
		plan("remove Metronome", both(remove(`metronome "main"`), remove(`job "report"`)))
		plan("destroy", same, "-destroy", "-allow=kills,in-use,data-loss,access")

		w.output(flags(w.start), "apply", "-auto-approve")
		plan("rollback", flags, "-rollback")
		w.output("", "apply", "-auto-approve", "-rollback")

		files, _ := w.Inspect("m1", observedPaths...)
		w.Write("m1", map[string]string{world.ZooCfg: files[world.ZooCfg] + "# tuned at night"})
		w.Write("a2", map[string]string{"/etc/mesos-slave/attributes/rack": "r9", "/etc/index.html": "broken"})
		plan("edits by hand", same)
		plan("an edit by hand, and one in the block", settings, "-target=zookeeper.main")
		conformance.Golden(t, "testdata/week/unusual.txtar", txtar.Format(&plans), *rewrite)
	})
}

const (
	loginFile = `file "login" {
  on      = host.a
  path    = "/etc/login"
  content = var.secrets.db
}`
	authority = `certificate "ca" {
  on       = host.m["m1"]
  path     = "/etc/ca.pem"
  key_path = "/etc/ca.key"
  is_ca    = true
  validity = "3650d"
}`
	nameServer = "\n dns {\n networks = [\"10.0.0.0/24\"]\n resolvers = [\"10.0.0.2\"]\n}\n"
)

var authentication = both(in(`agents "default"`, "\n", "\n credential = \"agent\"\n"), in(`mesos "prod"`, "\n",
	"\n credential \"agent\" { secret = \"agent-secret\" }\n authentication { agents = true }\n"))

// TestSignedCertificates switches TLS on for three masters with a CA on a host, and replaces the CA. Then it changes to
// one certificate for all hosts, and back.
func TestSignedCertificates(t *testing.T) {
	sample.Omit(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWeek(t, hosts)
		w.start = in(`host "m"`, `"10.0.0.11"`, `"10.0.0.11", m2 = "10.0.0.12", a3 = "10.0.0.15"`)(w.start)
		w.output(w.start, "apply", "-auto-approve")
		signed := both(add(authority), in(`mesos "prod"`, "\n", "\n tls {\n signed_by = certificate.ca\n}\n"))(w.start)
		settles := func(config, says string) {
			t.Helper()
			said := w.output(config, "apply", "-auto-approve")
			if !strings.Contains(said, says) || strings.Contains(said, "deletes  /etc/mesos/ssl/key.pem") {
				t.Errorf("apply should say %q, and keep the file of the key:\n%s", says, said)
			}
			if w.output(config, "plan", "-detailed-exitcode"); t.Failed() {
				t.FailNow()
			}
		}
		settles(signed, "+ tls.signed_by")
		settles(in(`certificate "ca"`, "\n", "\n common_name = \"second\"\n")(signed), "peers trust both CAs")
		settles(both(add(keyPair), in(`mesos "prod"`, "\n",
			"\n tls {\n certificate = local.certificate\n key = local.key\n}\n"))(w.start), "tls.certificate")
		settles(signed, "+ tls.signed_by")
	})
}

// TestUnusualSettings has the settings that reach hosts as secrets, as JSON, or through another block.
func TestUnusualSettings(t *testing.T) {
	sample.Omit(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var plans txtar.Archive
		w := newWeek(t, hosts)
		plan := func(name string, change edit, args ...string) {
			text := w.output(change(w.start), append([]string{"plan"}, args...)...)
			plans.Files = append(plans.Files, txtar.File{Name: name, Data: []byte(text)})
		}
		w.start = both(add(loginFile), in(`marathon "main"`, `credential = "marathon"`, "# no credential"))(w.start)
		w.output(w.start, "apply", "-auto-approve")
		rotate := in("", "first-db-secret", "second-db-secret")

		plan("role of Marathon", in(`marathon "main"`, "\n", "\n role = \"apps\"\n former_role = \"*\"\n"))
		plan("credentials", both(authentication, in("", "# no credential", `credential = "marathon"`)))
		plan("settings of the proxy", in(`proxy "edge"`, "\n", "\n port = 8080\n timeout = \"2m\"\n"+
			"trusted_balancers = [\"10.1.0.0/24\"]\n haproxy { global = \"maxconn 900\" }\n"), "-allow=access")
		plan("TLS, which frameworks follow", both(add(keyPair), in(`mesos "prod"`, "\n",
			"\n tls {\n certificate = local.certificate\n key = local.key\n}\n")))
		plan("a name server", in(`proxy "edge"`, "\n", nameServer))
		plan("a second Marathon", both(add(`host "m2" { address = "10.0.0.12" }`),
			in(`marathon "main"`, "host.m", "[host.m, host.m2]")))
		plan("a secret of a file", rotate, "-target=file.login")
		w.Write("a2", map[string]string{"/etc/login": "typed at night"})
		plan("a secret of a file that was edited by hand", rotate, "-target=file.login")
		w.output(rotate(w.start), "apply", "-auto-approve", "-target=file.login")
		w.output("", "apply", "-auto-approve", "-rollback")
		plan("that edit after a rollback", rotate, "-target=file.login")
		w.output(w.start, "apply", "-auto-approve")
		w.output(rotate(w.start), "apply", "-auto-approve", "-target=file.login")
		w.output("", "apply", "-auto-approve", "-rollback")
		plan("the secret alone after a rollback", rotate, "-target=file.login")

		w.Write("a1", map[string]string{world.VolumesDir + "/roles/apps/blog#data#eb5d63b4/rows": world.Rows})
		plan("a volume stays behind", in(`agents "default"`, "\n", "\n work_dir = \"/srv/mesos\"\n"),
			"-allow=data-loss")
		w.Erase("a1", world.VolumesDir)

		w.start = in(`proxy "edge"`, "\n", nameServer)(w.start)
		w.output(w.start, "apply", "-auto-approve")
		plan("settings of the name server", in("dns {", `"10.0.0.2"]`, "\"10.0.0.3\"]\n ttl = \"30s\""))
		plan("an agent and its name", in(`host "a"`, `"10.0.0.14"`, `"10.0.0.14", a3 = "10.0.0.15"`))
		plan("an app and its name", add(strings.ReplaceAll(blockOf(w.start, `app "blog"`), "blog", "docs")))
		conformance.Golden(t, "testdata/week/settings.txtar", txtar.Format(&plans), *rewrite)

		out := w.output(authentication(w.start), "apply", "-auto-approve")
		if strings.Count(out, "Apply complete") != 1 {
			t.Errorf("an apply of two passes says:\n%s", out)
		}
	})
}

// TestUnusualFirstChange adopts agents that have their flags in variables, as roles of Ansible write them.
func TestUnusualFirstChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const shared, own = "/etc/default/mesos", "/etc/default/mesos-slave"
		w, agent := week{Memory: world.NewMemory(t, hosts, nil), t: t}, handMadeAgent
		agent.files = map[string]string{own: "MASTER=`cat /etc/mesos/zk`"}
		for _, path := range slices.Sorted(maps.Keys(handMadeAgent.files)) {
			switch flag, isFlag := strings.CutPrefix(path, "/etc/mesos-slave/"); {
			case isFlag && flag != "work_dir" && flag != "attributes/rack":
				agent.files[own] += fmt.Sprintf("\nexport MESOS_%s=%q", strings.ToUpper(flag), handMadeAgent.files[path])
			case path != own:
				agent.files[path] = handMadeAgent.files[path]
			}
		}
		agent.files[shared] += "\nZK=ZK_URL/mesos\nCLUSTER=prod\nexport MESOS_OPTION_PREFIX=MESOS_"
		handMadeMaster.setUp(w, "m1")
		agent.setUp(w, "a1")
		agent.setUp(w, "a2")
		w.output("", "adopt", "-from="+w.At.Inventory, "-limit=m1,a1,a2")
		w.output("", "apply", "-auto-approve")
		adopted, err := os.ReadFile(filepath.Join(w.At.Configurations, "test", "main.cf.hcl"))
		if err != nil {
			t.Fatal(err)
		}
		text := w.output(in(`agents "default"`, `"r0"`, `"r1"`)(string(adopted)), "plan")
		conformance.Golden(t, "testdata/week/adopted.txt", []byte(text), *rewrite)
	})
}

func TestPlanOfManyAgentsIsShort(t *testing.T) {
	sample.Omit(t)
	t.Parallel()
	many := 40
	if sample.Long() {
		many = 1000
	}
	lines := map[int]int{}
	for _, count := range []int{10, many} {
		synctest.Test(t, func(t *testing.T) {
			names := []string{"m1", "m2"}
			for n := range count {
				names = append(names, fmt.Sprint("a", n+1))
			}
			w, addresses := newWeek(t, names), ""
			for _, name := range names[2:] {
				addresses += fmt.Sprintf("%s = %q\n", name, w.At.Addresses[name])
			}
			start := in(`host "a"`, `a1 = "10.0.0.13", a2 = "10.0.0.14"`, "\n"+addresses)(w.start)
			w.output(start, "apply", "-auto-approve")
			text := w.output(upgrade(start), "plan")
			t.Log(text)
			lines[count] = nonEmptyLines(text)
		})
	}
	if lines[many] > lines[10] {
		t.Errorf("an upgrade of %d agents has %d lines, and one of 10 has %d", many, lines[many], lines[10])
	}
}

// A saved plan can't be applied again after a part of it was carried out.
func TestFailedSavedPlanAdvisesANewOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWeek(t, hosts)
		w.output(w.start, "apply", "-auto-approve")
		flag := fmt.Sprintf("%s = %q", world.BrokenFlag, world.BrokenValue)
		edited := in(`agents "default"`, "systemd_enable_support", flag+", systemd_enable_support")(w.start)
		saved := filepath.Join(t.TempDir(), "saved.plan")
		w.output(edited, "plan", "-out="+saved)
		var out bytes.Buffer
		code := w.Run(world.Command{Name: "test", HCL: edited, Args: []string{"apply", saved}}, nil, &out)
		if code == 0 || !strings.Contains(out.String(), "To continue, make a new plan.") {
			t.Errorf("exit code %d\n%s", code, &out)
		}
	})
}

// The platform has undone the failed version itself, so that is no change by somebody else.
func TestRollbackAfterAFailedApp(t *testing.T) {
	sample.Omit(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWeek(t, hosts)
		w.output(w.start, "apply", "-auto-approve")
		broken := in(`app "web"`, "\n", "\n env = { VERSION = \""+world.Broken+"\" }\n timeout = \"1m\"\n")(w.start)
		apply := world.Command{Name: "test", HCL: broken, Args: []string{"apply", "-auto-approve"}}
		if code := w.Run(apply, nil, io.Discard); code != 1 {
			t.Fatalf("the broken version exits with %d", code)
		}
		t.Log(w.output("", "plan", "-rollback"))
		w.output(in(`app "web"`, "site:1.0", "site:2.0")(w.start), "apply", "-auto-approve")
		out := w.output("", "plan", "-rollback")
		t.Log(out)
		if !strings.Contains(out, "serve site:2.0 -> serve site:1.0") || strings.Contains(out, "outside clusterform") {
			t.Error(out)
		}
	})
}

// The order and the log have the same words for what an earlier run has left behind.
func TestWordsOfUndoing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWeek(t, hosts)
		w.output(w.start, "apply", "-auto-approve")
		w.output(add(database)(in(`app "web"`, "site:1.0", "site:1.1")(w.start)), "apply", "-auto-approve")
		if out := w.output("", "apply", "-auto-approve", "-rollback"); !strings.Contains(out, "app.db: remove") ||
			!strings.Contains(out, "app.web: update") {
			t.Error(out)
		}

		marker := agent.MarkerOf("test").Path
		w.Write("a2", map[string]string{marker: agent.Maintenance})
		if out := w.output(w.start, "apply", "-auto-approve"); !strings.Contains(out, "a2: return to service") {
			t.Error(out)
		}
	})
}
