package marathon

import (
	"crypto/sha256"
	"encoding/hex"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/kit/framework"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// archive refers to package_source.marathon with an archive that unpacks to prefix.
func (m *marathons) archive(t *testing.T, prefix string) args {
	t.Helper()
	file := filepath.Join(t.TempDir(), "marathon.tgz")
	if err := os.WriteFile(file, []byte("archive"), 0o600); err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256([]byte("archive"))
	for _, h := range m.hosts {
		h.Archives[hex.EncodeToString(sum[:])] = []string{"bin/marathon"}
	}
	m.others = []string{nestedBlock("package_source", "marathon", nil, nestedBlock("archive", "", args{"file": str(file), "prefix": str(prefix)}))}
	return args{"source": "package_source.marathon"}
}

// An archive gets a user and a unit, and needs a Java runtime that a package would bring.
func TestArchive(t *testing.T) {
	m := newMarathons(t, 2, "1.10.26")
	from := m.archive(t, "/opt/marathon")
	if _, ds := m.plan("1.10.26", from); !strings.Contains(told(ds), "no Java runtime") {
		t.Errorf("without Java: %v", ds)
	}
	for _, h := range m.hosts {
		h.Outputs[framework.Java.Script] = func(*conformance.Host) steps.OutputFact { return steps.OutputFact{} }
	}
	m.apply("1.10.26", from)
	h := m.hosts["m1"]
	if unit := h.Files[software.UnitPath()].Content; !strings.Contains(unit, "\nExecStart=/opt/marathon/bin/marathon\n") || !h.Users["marathon"].Exists || h.Packages[software.Name].Version != "" {
		t.Errorf("%s\n%s", unit, h.State())
	}
	if _, ds := m.plan("1.9.109", from); !strings.Contains(told(ds), "Declare 1.10 or later") {
		t.Errorf("back to an older version: %v", ds)
	}
	if _, ds := m.plan("1.9.109", args{"source": from["source"], "zk_path": str("/restored")}); ds.HasErrors() {
		t.Errorf("back to an older version, with another path: %v", ds)
	}
	if _, ds := m.plan("1.4.13", from); !strings.Contains(told(ds), "1.5 and later") {
		t.Error(ds)
	}
	if _, ds := m.plan("1.10.26", m.archive(t, "/opt/mesos")); !strings.Contains(told(ds), "/opt/marathon") {
		t.Error(ds)
	}
}

// Without a mesos block, the source of libmesos isn't known. A declared package may bring it,
// and comes first.
func TestLibmesos(t *testing.T) {
	m := newMarathons(t, 1, "1.10.26")
	delete(m.hosts["m1"].Files, framework.Library)
	if _, ds := m.plan("1.10.26", nil); !strings.Contains(told(ds), framework.Library) {
		t.Errorf("without libmesos: %v", ds)
	}
	m.hosts["m1"].Offers["mesos"] = []string{"1.11.0-2.0.1"}
	m.others = []string{nestedBlock("package", "mesos", args{"on": "host.m1"})}
	if _, ds := m.plan("1.10.26", nil); ds.HasErrors() {
		t.Errorf("with a package: %v", ds)
	}
}

// A container brings Java and libmesos, and gets the names of variables instead of their values.
func TestContainer(t *testing.T) {
	image := nestedBlock("package_source", "marathon", nil, nestedBlock("container", "", args{"image": str("marathon:v1.10.26"), "options": `["--memory=1g"]`}))
	_, resources := good(t, 2, cluster(), image, nestedBlock("package", "docker", args{"on": "host.m2"}),
		block(2, "1.10.26", args{"mesos": "mesos.prod", "source": "package_source.marathon", "environment": object("TZ", "UTC")},
			nestedBlock("basic_auth", "", args{"user": str("ops"), "password": hidden("sesame")})))
	text := ""
	for _, r := range resources {
		switch x := r.Spec.(type) {
		case linux.File:
			if r.Lane == "m2" {
				text += string(x.Content)
			}
		case linux.Package:
			if r.Lane == "m2" && x.Name != "docker" {
				t.Errorf("m2 gets the package %s", x.Name)
			}
		case linux.Command:
			if r.Lane == "m2" && !slices.Contains(r.Follows, "package.docker@m2") {
				t.Errorf("%s follows %v", r.Addr, r.Follows)
			}
		}
	}
	for _, want := range []string{"ExecStart=/bin/sh /etc/marathon/start", "MARATHON_* | ", "| TZ)", "'/var/lib/marathon:/var/lib/marathon' '--memory=1g' 'marathon:v1.10.26'"} {
		if !strings.Contains(text, want) || strings.Contains(text, "sesame") || strings.Contains(text, framework.Library) {
			t.Errorf("want %q in\n%s", want, text)
		}
	}
}
