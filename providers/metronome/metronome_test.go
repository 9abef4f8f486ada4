package metronome

import (
	"maps"
	"strings"
	"testing"

	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/providers/source"
)

type args = attrtest.Args

var str, object, nestedBlock = attrtest.Text, attrtest.Strings, attrtest.Block

// block is a metronome block on one host.
func block(a args) string {
	all := args{"hosts": "host.m1", "version": str("0.6.48"), "source": "package_source.metronome", "master": str("zk://10.0.0.9:2181/mesos")}
	maps.Copy(all, a)
	return nestedBlock("metronome", "main", all) +
		nestedBlock("package_source", "metronome", nil, nestedBlock("archive", "", args{"url": str("https://x/m.tgz"), "sha256": str(strings.Repeat("0", 64)), "prefix": str("/opt/metronome")})) +
		nestedBlock("package_source", "apt", nil, nestedBlock("apt", "", args{"uri": str("https://x"), "suite": str("bookworm"), "trusted": "true"}))
}

// evaluate is what blocks declare, and what is said about them.
func evaluate(t *testing.T, p providers.Provider, blocks string) (resources []*plan.Resource, said string) {
	t.Helper()
	res, ds := conformance.Evaluate(t, t.TempDir(), []providers.Provider{linux.Provider(), source.Provider(), p}, map[string]string{"m1": "10.0.0.11"}, blocks)
	for _, d := range ds {
		said += d.Detail + "\n"
	}
	if !ds.HasErrors() {
		resources = res.Desired.Resources
	}
	return resources, said
}

// Settings are variables with Metronome's own names. The time of a failover is a bare number:
// with a unit, Metronome would make years of it.
func TestEnvironment(t *testing.T) {
	resources, said := evaluate(t, Provider(), block(args{"flags": object("history_count", "50", "zk_session_timeout", "5s", "scheduler_suppress_offers", "true")}))
	if resources == nil {
		t.Fatal(said)
	}
	files := map[string]string{}
	for _, r := range resources {
		if f, ok := r.Spec.(linux.File); ok {
			files[f.Path] = string(f.Content)
		}
	}
	const want = `# Made by clusterform.
JAVA_OPTS="-Xmx512m"
JDK_JAVA_OPTIONS="--add-opens=java.base/java.lang=ALL-UNNAMED"
MESOS_NATIVE_JAVA_LIBRARY="/usr/lib/libmesos.so"
METRONOME_MESOS_FAILOVER_TIMEOUT="604800"
METRONOME_HISTORY_COUNT="50"
METRONOME_PLAY_SERVER_HTTP_PORT="9000"
METRONOME_MESOS_MASTER_URL="zk://10.0.0.9:2181/mesos"
METRONOME_MESOS_AUTHENTICATION_PRINCIPAL="metronome"
METRONOME_MESOS_ROLE="*"
METRONOME_MESOS_USER="root"
METRONOME_SCHEDULER_SUPPRESS_OFFERS="true"
METRONOME_ZK_URL="zk://10.0.0.9:2181/metronome"
METRONOME_ZK_SESSION_TIMEOUT="5000"
`
	if got := files["/etc/default/metronome"]; got != want {
		t.Errorf("got\n%s", got)
	}
	if own := files["/etc/systemd/system/metronome.service.d/clusterform.conf"]; !strings.Contains(own, `Environment="METRONOME_LEADER_ELECTION_HOSTNAME=10.0.0.11"`) {
		t.Errorf("got\n%s", own)
	}
	if unit := files["/etc/systemd/system/metronome.service"]; !strings.Contains(unit, "\nExecStart=/opt/metronome/bin/metronome\n") {
		t.Errorf("got\n%s", unit)
	}
}

// Settings with which Metronome would fail to start or lose its jobs, or that have no effect,
// are refused.
func TestRefusedBlocks(t *testing.T) {
	for want, with := range map[string]args{
		"Use 0.6.48 or later":                          {"version": str("0.6.44")},
		"oldest supported version is 0.5.71":           {"version": str("0.4.5")},
		"There are no packages of Metronome":           {"source": "package_source.apt"},
		"with an archive, source or container block":   {"source": "null"},
		`Did you mean "history_count"?`:                {"flags": object("history_cout", "5")},
		"is set by http_port":                          {"flags": object("play_server_http_port", "80")},
		"such as \"30s\"":                              {"flags": object("akka_ask_timeout", "soon")},
		"Write it in flags, where it is checked: zk_u": {"environment": object("METRONOME_ZK_URL", "x")},
	} {
		_, said := evaluate(t, Provider(), block(with))
		if !strings.Contains(said, want) {
			t.Errorf("want %q, got %q", want, said)
		}
	}
}

// Each name that the table of software stands for is a variable of Metronome.
func TestNames(t *testing.T) {
	v := version.Must(version.NewVersion(software.Newest))
	for _, name := range software.Names {
		if _, found := table().Lookup(software.Component, name, v); !found.Accepted() {
			t.Error(found.Problem())
		}
	}
}
