package marathon

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/plantest"
	"github.com/clusterform/clusterform/providers/kit/framework"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

// download is a package_source with a file that the hosts fetch.
func download(label, kind, file string, more args) string {
	a := args{"url": str("https://mirror.example.com/" + file), "sha256": str(strings.Repeat("1", 64))}
	maps.Copy(a, more)
	return nestedBlock("package_source", label, nil, nestedBlock(kind, "", a))
}

// clusterOf is cluster with a version, and with package_source.mesos if from declares that.
func clusterOf(version, from string) string {
	a := args{"version": str(version), "zk": str("zk://10.0.0.9:2181/mesos")}
	if from != "" {
		a["source"] = "package_source.mesos"
	}
	return from + "\n" + nestedBlock("mesos", "prod", a, nestedBlock("masters", "", args{"hosts": "host.m1"})) + "\n"
}

func hasLibrary(h *conformance.Host, path string, b source.Bindings) {
	h.Outputs[source.AskLibrary(path).Script] = func(*conformance.Host) steps.OutputFact {
		return steps.OutputFact{Stdout: []byte(b + "\n")}
	}
}

func resourceAt(t *testing.T, all []*plan.Resource, addr plan.Addr) *plan.Resource {
	t.Helper()
	at := slices.IndexFunc(all, func(r *plan.Resource) bool { return r.Addr == addr })
	if at < 0 {
		t.Fatalf("there is no %s", addr)
	}
	return all[at]
}

// factsOn answers what a plan would ask of a host.
func factsOn(h *conformance.Host, lane string, all []*plan.Resource) map[string]plan.Facts {
	var qs []plan.Query
	for _, r := range all {
		if r.Lane == lane {
			qs = slices.Concat(qs, r.Spec.Queries(), r.Asks)
		}
	}
	return map[string]plan.Facts{lane: h.Answer(qs)}
}

const (
	onClusterD      = "1.11.0-0.9.0"
	environmentOfM1 = `marathon.main.instance["m1"].environment`
	packageOfM1     = `mesos.prod.master["m1"].package`
)

var usesOld = args{"mesos": "mesos.prod", "libmesos": "package_source.old"}

func TestUnfitLibraries(t *testing.T) {
	refused(t, "ClusterD 0.9.0 is built without them", 1, clusterOf(onClusterD, ""),
		block(1, "1.10.26", args{"mesos": "mesos.prod"}))
	build := args{"builders": "host.m1", "configure": `["--disable-java"]`}
	for want, old := range map[string]string{
		"would replace":  nestedBlock("package_source", "old", args{"family": str("mesosphere")}),
		"is an image":    nestedBlock("package_source", "old", nil, `container { image = "mesos:1" }`+"\n"),
		"--disable-java": download("old", "source", "mesos.tgz", build),
	} {
		refused(t, want, 1, clusterOf(onClusterD, ""), old, block(1, "1.10.26", usesOld))
	}
}

// m1 is a master, and m2 has no daemon of Mesos.
func TestPathOfTheLibrary(t *testing.T) {
	archive := download("mesos", "archive", "mesos.tgz", nil)
	for _, c := range []struct {
		blocks   string
		marathon args
		m1, m2   string
	}{
		{clusterOf("1.11.0", archive), args{"mesos": "mesos.prod"}, "/opt/mesos/lib", "/usr/lib"},
		{clusterOf(onClusterD, "") + download("old", "deb", "mesos.deb", nil),
			usesOld, "/opt/libmesos-old/usr/lib", "/usr/lib"},
		{clusterOf(onClusterD, "") + download("old", "archive", "mesos.tgz", args{"prefix": str("/opt/old")}),
			usesOld, "/opt/old/lib", "/opt/old/lib"},
	} {
		_, all := good(t, 2, c.blocks, block(2, "1.10.26", c.marathon))
		for host, dir := range map[string]string{"m1": c.m1, "m2": c.m2} {
			r := resourceAt(t, all, plan.Addr(strings.Replace(environmentOfM1, "m1", host, 1)))
			text := string(r.Spec.(linux.File).Content)
			if !strings.Contains(text, `MESOS_NATIVE_JAVA_LIBRARY="`+dir+`/libmesos.so"`) ||
				strings.Contains(text, `LD_LIBRARY_PATH="`+dir+`"`) == (dir == "/usr/lib") {
				t.Errorf("%s must load it from %s:\n%s", host, dir, text)
			}
		}
	}
}

func TestInstalledLibraryIsJudged(t *testing.T) {
	m := newMarathons(t, 1, "1.10.26")
	hasLibrary(m.hosts["m1"], framework.Library, source.WithJava)
	m.apply("1.10.26", nil)
	hasLibrary(m.hosts["m1"], framework.Library, source.WithoutJava)
	if _, ds := m.plan("1.10.26", args{"heap": str("1GB")}); !strings.Contains(told(ds), "on this host has none") {
		t.Errorf("a restart: %v", ds)
	}
	d, _ := m.desired("1.10.26", nil)
	gate := plan.ChecksOf(resourceAt(t, d.Resources, `marathon.main.instance["m1"].gate`).Spec)
	reports := gate.Status(plan.Input{Facts: factsOn(m.hosts["m1"], "m1", d.Resources)["m1"]})
	if last := reports[len(reports)-1]; len(last.Findings) != 1 || !strings.Contains(last.Findings[0].Problem, "Java") {
		t.Errorf("doctor says %+v", reports)
	}
}

// The masters change first, so Marathon must have its own library before they lose the bindings.
func TestLibraryMovesBeforeTheMasters(t *testing.T) {
	_, all := good(t, 1, clusterOf(onClusterD, ""), download("old", "deb", "mesos.deb", nil),
		block(1, "1.10.26", usesOld))
	const own = "/opt/libmesos-old" + framework.Library
	for loads, refused := range map[string]bool{framework.Library: true, own: false} {
		h := conformance.NewHost()
		h.Files[software.EnvironmentPath()] = conformance.Node{Kind: steps.Regular,
			Content: "MESOS_NATIVE_JAVA_LIBRARY=" + loads}
		why := plantest.Guarded(resourceAt(t, all, packageOfM1), factsOn(h, "m1", all)).Change().Problem()
		if strings.Contains(why, "Apply its change first") != refused {
			t.Errorf("with %s: %q", loads, why)
		}
	}
}

func TestDownloadedLibraryIsVerified(t *testing.T) {
	_, all := good(t, 1, clusterOf("1.11.0", download("mesos", "deb", "mesos.deb", nil)),
		block(1, "1.10.26", args{"mesos": "mesos.prod"}))
	facts := factsOn(conformance.NewHost(), "m1", all)["m1"]
	ops := resourceAt(t, all, packageOfM1).Compare(plan.Input{Facts: facts}).Ops
	if last := ops[len(ops)-1].Describe(); !strings.Contains(last, "Java bindings") {
		t.Errorf("the installation ends with: %s", last)
	}
}

// An instance restarts with its old settings whenever the masters do, so its library must outlive them.
func TestOwnLibraryIsRemovedLast(t *testing.T) {
	m := newMarathons(t, 1, "1.10.26")
	m.archive(t, "/opt/old")
	m.apply("1.10.26", args{"libmesos": "package_source.marathon"})
	p, ds := m.plan("1.10.26", nil)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	removal := slices.IndexFunc(p.Items, func(it *planner.Item) bool { return it.Removal })
	service := slices.IndexFunc(p.Items, func(it *planner.Item) bool { return it.Disturbs() && !it.Removal })
	if service < 0 || removal < service || len(p.Items[removal].Needs) == 0 {
		t.Errorf("the removal is item %d, and the restart %d", removal, service)
	}
	if m.apply("1.10.26", nil); m.hosts["m1"].Files["/opt/old"].Kind != steps.Absent {
		t.Error("the library stays")
	}
}

func TestLibraryOfTheClusterItself(t *testing.T) {
	_, _, ds := declare(t, 1, clusterOf("1.11.0", download("mesos", "deb", "mesos.deb", nil)),
		block(1, "1.10.26", args{"mesos": "mesos.prod", "libmesos": "package_source.mesos"}))
	if ds.HasErrors() || !strings.Contains(told(ds), "a second package_source") {
		t.Errorf("validate says %v", ds)
	}
}
