package marathon

import (
	_ "embed"
	"slices"
	"strings"
	"testing"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

//go:embed testdata/help-1.10.26.txt
var help string

// unlisted are the flags that 1.10.26 accepts, and hides from its help.
//
//go:embed testdata/hidden-1.10.26.txt
var unlisted string

// The table has for 1.10.26 what that lists itself: names, types and defaults.
func TestTableFitsTheProgram(t *testing.T) {
	v := version.Must(version.NewVersion("1.10.26"))
	listed := map[string]bool{"help": true}
	for line := range strings.Lines(help) {
		f := strings.Fields(line)
		name, opposite := strings.CutSuffix(f[0], "*")
		listed[name] = true
		// It lists default_accepted_resource_roles, but exits with 112 if that is set.
		if name == "help" || name == "default_accepted_resource_roles" {
			continue
		}
		row, found := table().Lookup(software.Component, name, v)
		if !found.Accepted() {
			t.Errorf("%s: %s", name, found.Problem())
			continue
		}
		if isSwitch, isNumber := f[1] == "switch", f[1] == "int"; isSwitch != (row.Type == release.Bool) || isNumber != (row.Type == release.Int) {
			t.Errorf("%s is %s, and %s in the table", name, f[1], row.Type)
		}
		def, _ := row.DefaultAt(v)
		if f[1] == "switch" && (f[2] == "on") != (def == "true") || f[1] == "int" && len(f) > 2 && def != f[2] {
			t.Errorf("the default of %s is %q, and %q in the table", name, f[2], def)
		}
		if row.Type == release.Bool && def == "true" && !opposite {
			t.Errorf("%s can't be turned off", name)
		}
	}
	for name := range strings.FieldsSeq(unlisted) {
		listed[name] = true
		if _, found := table().Lookup(software.Component, name, v); !found.Accepted() {
			t.Errorf("%s: %s", name, found.Problem())
		}
	}
	for _, row := range table().Of(software.Component, v) {
		if !listed[row.Name] {
			t.Errorf("%s is in the table and not listed", row.Name)
		}
	}
}

// settings are the files of the first instance as text, with secrets.
func settings(t *testing.T, version string, a args, inner ...string) string {
	t.Helper()
	f, _ := good(t, 2, block(2, version, a, inner...))
	var out strings.Builder
	for _, x := range f.Files(f.Instances[0]) {
		text := string(x.Content)
		if x.Secret.IsSet() {
			text = "(secret) " + x.Secret.Reveal()
		}
		out.WriteString(x.Path + "\n  " + strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\n", "\n  ") + "\n")
	}
	return out.String()
}

var filled = args{"flags": object("ha", "true", "checkpoint", "false", "task_launch_timeout", "10mins", "framework_name", `two "words" $x`), "role": str("services")}

func basicAuth(user, password string) string {
	return nestedBlock("basic_auth", "", args{"user": str(user), "password": hidden(password)})
}

// From 1.5 on there is an environment file, in which a switch has no value; passwords are in
// one that only root can read.
func TestEnvironmentFile(t *testing.T) {
	want := `/etc/default/marathon
  # Made by clusterform.
  JAVA_OPTS="-Xmx512m"
  JDK_JAVA_OPTIONS="--add-opens=java.base/java.lang=ALL-UNNAMED"
  MESOS_NATIVE_JAVA_LIBRARY="/usr/lib/libmesos.so"
  MARATHON_BACKUP_LOCATION="file:///var/lib/marathon/before-1.10.tar"
  MARATHON_DISABLE_CHECKPOINT=
  MARATHON_FAILOVER_TIMEOUT="604800"
  MARATHON_FRAMEWORK_NAME="two \"words\" \$x"
  MARATHON_HA=
  MARATHON_HTTP_PORT="8080"
  MARATHON_MASTER="zk://10.0.0.9:2181/mesos"
  MARATHON_MESOS_AUTHENTICATION_PRINCIPAL="marathon"
  MARATHON_MESOS_ROLE="services"
  MARATHON_MESOS_USER="root"
  MARATHON_TASK_LAUNCH_TIMEOUT="600000"
  MARATHON_ZK="zk://10.0.0.9:2181/marathon"
/etc/marathon/secrets
  (secret) # Made by clusterform.
  MARATHON_HTTP_CREDENTIALS="ops:open sesame"
/etc/systemd/system/marathon.service.d/clusterform.conf
  # Made by clusterform.
  [Service]
  EnvironmentFile=/etc/marathon/secrets
  SuccessExitStatus=143
  LimitNOFILE=16384
  Environment="LIBPROCESS_IP=10.0.0.11"
  Environment="MARATHON_HOSTNAME=10.0.0.11"
`
	if got := settings(t, "1.10.26", filled, basicAuth("ops", "open sesame")); got != want {
		t.Errorf("got\n%s", got)
	}
}

// Up to 1.4 every flag is a file, and a switch one whose name begins with a question mark.
func TestFlagDirectory(t *testing.T) {
	got := settings(t, "1.4.13", filled, basicAuth("ops", "open sesame"))
	for _, want := range []string{
		"/etc/marathon/conf/?disable_checkpoint\n  \n", "/etc/marathon/conf/?ha\n  \n", "/etc/marathon/conf/framework_name\n  two \"words\" $x\n",
		"/etc/marathon/conf/zk\n  zk://10.0.0.9:2181/marathon\n", "/etc/default/marathon\n  (secret) # Made by clusterform.\n", "MESOSPHERE_HTTP_CREDENTIALS=\"ops:open sesame\"\n",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in\n%s", want, got)
		}
	}
	for _, never := range []string{"MARATHON_", "systemd", "conf/http_credentials", "JDK_"} {
		if strings.Contains(got, never) {
			t.Errorf("%q is in\n%s", never, got)
		}
	}
}

// Settings with which Marathon would fail to start, or be open to everybody, are refused.
func TestRefusedSettings(t *testing.T) {
	flag := func(name, value string) args { return args{"flags": object(name, value)} }
	for _, c := range []struct {
		version string
		with    args
		want    string // "" for none
	}{
		{"1.10.26", flag("max_instances_per_ofer", "5"), `Did you mean "max_instances_per_offer"?`},
		{"1.10.26", flag("revive_offers_for_new_apps", "true"), "was removed in Marathon 1.10.0"},
		{"1.9.109", flag("revive_offers_for_new_apps", "true"), ""},
		{"1.4.13", flag("max_running_deployments", "5"), "was added in Marathon 1.6.393"},
		{"1.5.0", flag("max_tasks_per_offer", "5"), `Use "max_instances_per_offer"`},
		{"1.10.26", flag("disable_ha", "true"), "Write ha = false."},
		{"1.10.26", flag("checkpoint", "yes"), "write true or false"},
		{"1.10.26", flag("launch_tokens", "many"), "expected a whole number"},
		{"1.10.26", flag("zk_timeout", "soon"), `such as "30s"`},
		{"1.10.26", flag("framework_name", ""), "is empty"},
		{"1.10.26", flag("enable_features", "vips,gpus"), "lists"},
		{"1.10.26", flag("http_port", "80"), "is set by http_port"},
		{"1.10.26", flag("http_credentials", "a:b"), "is set by the login block"},
		{"0.7.0", nil, "the oldest supported version is 0.8.2"},
		{"1.10.26", args{"zk_path": str("/mesos")}, "Choose another zk_path"},
		{"1.10.26", args{"master": str("10.0.0.1:5050")}, "zookeeper = zookeeper.NAME"},
		{"1.10.26", args{"credential": str("x")}, "Refer to it with mesos"},
		{"1.10.26", args{"environment": object("MARATHON_HA", "")}, "Write it in flags"},
	} {
		_, _, ds := declare(t, 1, block(1, c.version, c.with))
		text := told(ds)
		if c.want == "" && len(ds) > 0 || !strings.Contains(text, c.want) {
			t.Errorf("%s: want %q, got %q", c.version, c.want, text)
		}
		if strings.Contains(text, "a:b") {
			t.Errorf("a password is in %q", text)
		}
	}
	_, _, ds := declare(t, 1, block(1, "1.10.26", nil, basicAuth("ops", "a:b")))
	if text := told(ds); !strings.Contains(text, "without a colon") || strings.Contains(text, "a:b") {
		t.Errorf("a password with a colon: %q", text)
	}
}

// Changes that a running Marathon can't make are refused with the reason.
func TestRefusedChanges(t *testing.T) {
	for _, c := range []struct {
		name, from, to string
		with           args
		want           string
	}{
		{"another principal", "1.10.26", "1.10.26", args{"principal": str("other")}, "status 106"},
		{"no principal", "1.10.26", "1.10.26", args{"principal": str("")}, "status 106"},
		{"another Marathon", "1.10.26", "1.10.26", args{"principal": str("other"), "zk_path": str("/second")}, ""},
		{"another user", "1.10.26", "1.10.26", args{"flags": `{ mesos_user = "web" }`}, `Keep mesos_user = "root"`},
		{"another role", "1.10.26", "1.10.26", args{"role": str("web")}, `former_role = "*"`},
		{"another role with consent", "1.10.26", "1.10.26", args{"role": str("web"), "former_role": str("*")}, ""},
		{"the next version", "1.9.109", "1.10.26", nil, ""},
		{"a version further", "1.8.222", "1.10.26", nil, "declare the one after 1.8 first"},
		{"the version before", "1.10.26", "1.9.109", nil, "Declare 1.10 or later"},
		{"another patch release", "1.10.26", "1.10.17", nil, ""},
		{"the principal across the eras", "1.4.13", "1.5.14", args{"principal": str("other")}, "status 106"},
		{"across the eras", "1.4.13", "1.5.14", nil, ""},
	} {
		m := newMarathons(t, 2, c.from)
		m.apply(c.from, nil)
		for _, h := range m.hosts {
			h.Offers[software.Name] = []string{c.to + "-1.debian9"}
		}
		p, ds := m.plan(c.to, c.with)
		got := told(ds)
		if c.want == "" && ds.HasErrors() || !strings.Contains(got, c.want) {
			t.Errorf("%s: want %q, got %q", c.name, c.want, got)
		}
		if c.want == "" && c.from != c.to {
			for _, it := range p.Items {
				if it.Change.Final && it.Lane != m.leader() {
					t.Errorf("%s: %s doesn't lead, and couldn't go back", c.name, it.Lane)
				}
			}
			noted := slices.ContainsFunc(p.Items, func(it *planner.Item) bool {
				return slices.ContainsFunc(it.Change.Notes, func(n string) bool { return strings.HasPrefix(n, "point of no return") })
			})
			if migrates := c.name != "another patch release"; noted != migrates {
				t.Errorf("%s: the point of no return is named: %v", c.name, noted)
			}
			if turns := m.apply(c.to, c.with); len(turns) != 2 {
				t.Errorf("%s: done in %q", c.name, turns)
			}
		}
	}
}

func TestAnotherPathLeavesTheAppsBehind(t *testing.T) {
	m := newMarathons(t, 1, "1.10.26")
	m.apply("1.10.26", args{"zk_path": str("/first")})
	m.apps = `{"id": "/shop"}`
	_, ds := m.plan("1.10.26", nil)
	for _, want := range []string{"starts without /shop", `zk_path = "/first"`, "-allow=data-loss"} {
		if !strings.Contains(told(ds), want) {
			t.Errorf("%q is missing in %q", want, told(ds))
		}
	}
}

func TestAnotherPlaceInZooKeeper(t *testing.T) {
	for _, c := range []struct{ from, to, path, want string }{
		{"u:sesame@10.0.0.9:2181", "u:sesame@10.0.0.9:2181", "/second", "apps below /marathon in ZooKeeper"},
		{"u:sesame@10.0.0.9:2181", "u:sesame@10.0.0.8:2181", "/marathon", "apps in the ZooKeeper on 10.0.0.9"},
		{"10.0.0.9:2181", "10.0.0.8:2181", "/marathon", "apps in the ZooKeeper on 10.0.0.9"},
		{"10.0.0.9:2181", "10.0.0.8:2181,10.0.0.9:2182", "/marathon", ""},
		{"localhost:2181", "10.0.0.11:2181", "/marathon", ""},
		{"zk1:2181", "10.0.0.9:2181", "/marathon", ""},
	} {
		m := newMarathons(t, 1, "1.10.26")
		m.hosts["m1"].Outputs = map[string]func(*conformance.Host) steps.OutputFact{
			"getent ahosts " + steps.Quote("zk1"): func(*conformance.Host) steps.OutputFact {
				return steps.OutputFact{Stdout: []byte("10.0.0.9        STREAM zk1\n")}
			}}
		m.apply("1.10.26", args{"master": str("zk://" + c.from + "/mesos")})
		m.apps = `{"id": "/shop"}`
		_, ds := m.plan("1.10.26", args{"master": str("zk://" + c.to + "/mesos"), "zk_path": str(c.path)})
		got := told(ds)
		if ds.HasErrors() != (c.want != "") || !strings.Contains(got, c.want) || strings.Contains(got, "sesame") {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
