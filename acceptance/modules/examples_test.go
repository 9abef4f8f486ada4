//go:build acceptance

package modules

import (
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/examples"
	"github.com/clusterform/clusterform/steps/lab"
)

// appliedExamples are the examples that lab hosts can run, in chains: each example changes the
// cluster of the previous one into its own, and the last one is destroyed.
var appliedExamples = []struct {
	name     string
	examples []string
	hosts    []string // looked at before and after
}{
	{"one master", []string{"posix-isolators", "disk-quota", "cgroups", "container-images", "shared-filesystem",
		"logging", "attributes"}, []string{"0.11", "0.21"}},
	{"development", []string{"development"}, []string{"0.11"}},
	// These hosts aren't compared: destroy removes the dependencies of the plugins' package,
	// but their settings stay.
	{"agents with more", []string{"networks", "oversubscription"}, nil},
	// A running cluster would need a second apply for the logins of these two.
	{"access rules", []string{"access-rules"}, []string{"0.11"}},
	{"authentication", []string{"authentication"}, []string{"2.11"}},
}

// notApplied gives the reason for each of the other examples, and the suite that covers it.
var notApplied = map[string]string{
	"apps":              "TestAcceptanceApps takes an app through its life; TestAcceptanceProxy has its module",
	"web-apps":          "TestAcceptanceWebApps takes its apps through their life",
	"marathon":          "TestAcceptanceMarathon has one like it; Marathon's own package can't be had",
	"jobs":              "TestAcceptanceMarathon has one like it; a release of Metronome can't be had",
	"roles":             "TestAcceptanceRuntime takes roles, quota, reservations and volumes through their life",
	"tls":               "TestAcceptanceSwitches switches TLS on and off on a cluster that runs",
	"high-availability": "seven agents; TestAcceptanceCore takes three masters through more",
	"small":             "TestAcceptanceCore and others are made of it",
	"quickstart":        "TestAcceptanceQuickstart applies it",
	"containers":        "Mesos 1.11 wants control groups of version 1, which engines of the lab have not; TestAcceptanceDocker has one, and the tree is started by TestAcceptanceExampleTrees",
	"docker":            "Mesos 1.11 wants control groups of version 1, which engines of the lab have not; TestAcceptanceDocker has one, and the tree is started by TestAcceptanceExampleTrees",
	"production":        "TestAcceptanceProduction runs its test",
	"source":            "a build of Mesos takes hours; TestAcceptanceInstallMethods builds a small project the same way",
	"packages-ubuntu":   "TestAcceptanceInstallMethods installs from a signed repository of its own",
	"packages-centos":   "there is no CentOS to be had; TestAcceptanceInstallMethods installs with dnf on a Debian host",
	"port-mapping":      "packages are built without the isolator, and the plan refuses to change local ports of a kernel that is shared",
	"upgrade":           "thirteen hosts; the tree is started by TestAcceptanceExampleTrees, with a stand-in of that version",
	"monitoring":        "its hosts have no Mesos; TestAcceptanceMonitoring has one like it",
}

// exampleEdits make an example fit the lab: fewer hosts.
var exampleEdits = map[string][]string{
	"networks":         {"count   = 2", "count   = 1"},
	"oversubscription": {"count   = 2", "count   = 1"},
}

// exampleHosts are the addresses of the examples' hosts, without the part that the
// network of the lab replaces.
var exampleHosts = []string{"0.11", "0.21", "0.22", "0.23", "1.10", "1.11", "1.21", "2.11"}

const exampleNetwork = "10.98."

// TestAcceptanceExamples applies examples to hosts that have the examples' own
// addresses but for the first numbers, and a repository with the core's package,
// as the examples expect of hosts.
func TestAcceptanceExamples(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	for _, name := range examples.Names() {
		text, err := fs.ReadFile(examples.FS, name+"/main.cf.hcl")
		if err != nil {
			t.Fatal(err)
		}
		_, not := notApplied[name]
		in := false
		for _, c := range appliedExamples {
			in = in || slices.Contains(c.examples, name)
		}
		if in == not && (strings.Contains(string(text), "\nmesos \"") || name == "monitoring") {
			t.Errorf("say of the example %s whether it is applied here, or why not", name)
		}
	}

	deb, err := mesostest.CorePackage()
	if err != nil {
		t.Fatal(err)
	}
	spec := lab.Spec{Name: "accex", InstallTools: true, Base: suite.JavaBase, Network: netip.MustParsePrefix(exampleNetwork + "0.0/16")}
	for _, a := range exampleHosts {
		spec.Hosts = append(spec.Hosts, lab.HostSpec{Name: exampleHost(a), Address: netip.MustParseAddr(exampleNetwork + a)})
	}
	s := suite.NewLabFrom(t, spec)
	dir := t.TempDir()
	fixture.AptRepository(t, filepath.Join(dir, "apt"), deb)
	fixture.CopyFile(t, deb, filepath.Join(dir, "mesos.deb"))
	url := fixture.ServeDir(t, s, dir)
	repository := fmt.Sprintf(`set -e
echo 'deb [trusted=yes] %[1]s/apt ./' >/etc/apt/sources.list.d/core.list
apt-get update -qq -o Dir::Etc::sourcelist=sources.list.d/core.list -o Dir::Etc::sourceparts=/dev/null -o APT::Get::List-Cleanup=0
mkdir -p /usr/lib/mesos/modules && touch /usr/lib/mesos/modules/libfixed_resource_estimator.so /usr/lib/mesos/modules/libload_qos_controller.so`, url)
	for _, h := range s.Hosts {
		suite.On(t, s, h.Name, repository)
	}
	unified := strings.TrimSpace(suite.On(t, s, "h0-11", "stat -fc %T /sys/fs/cgroup")) == "cgroup2fs"

	for _, c := range appliedExamples {
		t.Run(c.name, func(t *testing.T) {
			bare := map[string]string{}
			for _, a := range c.hosts {
				bare[exampleHost(a)] = ownDirectory.ReplaceAllString(suite.Snapshot(t, s, exampleHost(a), false), "")
			}
			d := suite.NewDir(t, map[string]string{"lab.cf.hcl": fmt.Sprintf("ssh \"default\" {\n  user = %q\n  identity = %q\n  known_hosts = %q\n  sudo = true\n}\n", lab.UserOps, s.IdentityFile, s.KnownHosts)})
			for _, name := range c.examples {
				began := time.Now()
				d.Env = []string{"CLUSTERFORM_VAR_secret=" + strings.Repeat("sesame-", 5)}
				for n, v := range exampleVariables[name] {
					d.Env = append(d.Env, "CLUSTERFORM_VAR_"+n+"="+v)
				}
				exampleFiles(t, d, name, url, fixture.Digest(t, deb))
				if unified && name != "development" && name != "posix-isolators" {
					r := d.Run(t.Context(), "plan")
					suite.Want(t, r.Stdout+r.Stderr, "only cgroups v2")
					continue
				}
				// An example may lack the logins and rules of the one before it.
				suite.Must(t, d, 0, "apply", "-auto-approve", "-allow=access")
				suite.Must(t, d, 0, "plan", "-detailed-exitcode")
				t.Logf("%s: %v", name, time.Since(began).Round(100*time.Millisecond))
			}
			suite.Must(t, d, 0, "destroy", "-auto-approve")
			for h, before := range bare {
				suite.WantGone(t, before, ownDirectory.ReplaceAllString(suite.Snapshot(t, s, h, false), ""), h)
			}
		})
	}
}

// ownDirectory matches the logs of the example logging. They stay when the next example uses
// another directory.
var ownDirectory = regexp.MustCompile(`(?m)^/srv/log[ /].*\n`)

func exampleHost(address string) string { return "h" + strings.ReplaceAll(address, ".", "-") }

// exampleFiles writes an example for the hosts of the lab.
func exampleFiles(t *testing.T, d harness.Dir, name, url, sum string) {
	t.Helper()
	replace := strings.NewReplacer(append([]string{
		"https://mirror.example.com/mesos_1.11.0-1_amd64.deb", url + "/mesos.deb",
		"0000000000000000000000000000000000000000000000000000000000000000", sum,
	}, append(slices.Clone(exampleEdits[name]), "10.0.", exampleNetwork)...)...)
	root := name
	err := fs.WalkDir(examples.FS, root, func(p string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		b, err := fs.ReadFile(examples.FS, p)
		if err != nil {
			return err
		}
		text := replace.Replace(string(b))
		text = regexp.MustCompile(`(?ms)^ssh "default" \{.*?^\}`).ReplaceAllString(text, "")
		rel, err := filepath.Rel(root, p)
		if err != nil {
			return err
		}
		return d.Write(rel, text)
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(d.Path, "main.cf.hcl")); err != nil {
		t.Fatal(err)
	}
}
