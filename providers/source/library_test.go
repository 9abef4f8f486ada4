package source

import (
	"archive/tar"
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// libraries have the symbol where one read of bindingsOf ends, or not at all.
var libraries = map[Bindings]string{
	WithJava:    elfMagic + strings.Repeat("\x00", 1<<20-20) + javaSymbol,
	WithoutJava: elfMagic + strings.Repeat("\x00", 1<<20) + "MesosSchedulerDriver",
	NoObject:    "text",
}

func TestAskLibrary(t *testing.T) {
	dir := t.TempDir()
	for want, content := range libraries {
		if err := os.WriteFile(filepath.Join(dir, string(want)), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range []Bindings{WithJava, WithoutJava, NoObject, NoFile} {
		file := filepath.Join(dir, string(want))
		out, err := exec.Command("sh", "-c", AskLibrary(file).Script).Output()
		if got := BindingsOn(plan.Facts{AskLibrary(file).Key(): steps.OutputFact{Stdout: out}}, file); got != want {
			t.Errorf("%q instead of %q: %v", got, want, err)
		}
	}
}

// The library that counts is the one that the link libmesos.so leads to.
func TestLibraryOfAnArchive(t *testing.T) {
	for _, c := range []struct {
		link  string
		strip int
		want  Bindings
	}{
		{"libmesos-java.so", 1, WithJava}, {"libmesos-native.so", 1, WithoutJava}, {"libmesos-other.so", 1, NoObject},
		{"/usr/local/lib/libmesos.so", 1, Unread}, {"libmesos-java.so", 0, NoFile},
	} {
		var packed bytes.Buffer
		w := tar.NewWriter(&packed)
		w.WriteHeader(&tar.Header{Name: "mesos/lib/libmesos.so", Typeflag: tar.TypeSymlink, Linkname: c.link})
		for name, content := range libraries {
			w.WriteHeader(&tar.Header{Name: "mesos/lib/libmesos-" + string(name) + ".so", Size: int64(len(content))})
			w.Write([]byte(content))
		}
		w.Close()
		file := filepath.Join(t.TempDir(), "mesos.tar")
		if err := os.WriteFile(file, packed.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
		s := &Source{Kind: Archive, Prefix: "/opt/mesos", Strip: c.strip,
			Upload: &steps.Upload{Local: file, Digest: plan.Hash(packed.Bytes())}}
		if got := s.readLibrary(); got.Bindings != c.want || got.Path != "/opt/mesos/lib/libmesos.so" {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

func TestLibraryOfASource(t *testing.T) {
	debian, ubuntu := steps.SystemFact{ID: "debian", VersionID: "12"}, steps.SystemFact{ID: "ubuntu", VersionID: "22.04"}
	build := func(b Build) *Source { return &Source{Kind: FromSource, built: Built{Build: b}} }
	for name, c := range map[string]struct {
		from    *Source
		version string
		sys     steps.SystemFact
		want    Bindings
	}{
		"a repository":        {nil, "1.11.0", debian, Unread},
		"ClusterD":            {nil, "1.11.0-0.9.0", debian, WithoutJava},
		"ClusterD with Java":  {nil, "1.11.0-0.3.0", debian, Unread},
		"any ClusterD":        {&Source{Kind: APT, Family: ClusterD}, "1.11.0", debian, WithoutJava},
		"a build on Debian":   {build(Build{}), "1.11.0", debian, WithoutJava},
		"a build on Ubuntu":   {build(Build{}), "1.11.0", ubuntu, Unread},
		"a JDK of one's own":  {build(Build{Packages: []string{"jdk8"}}), "1.11.0", debian, Unread},
		"a build without one": {build(Build{Configure: []string{"--disable-java"}}), "1.11.0", ubuntu, WithoutJava},
		"a ClusterD file with them": {&Source{Kind: Deb, Family: ClusterD,
			packed: func() Library { return Library{Bindings: WithJava} }}, "1.11.0-0.9.0", debian, WithJava},
	} {
		if got := c.from.Library(c.version, c.sys); got.Bindings != c.want {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestCRAMMD5(t *testing.T) {
	for _, c := range []struct {
		version, library, plugin, manager string
		changed                           []string
		want                              string
	}{
		{"1.11.0", "java", "absent", "apt", nil, "libsasl2-modules"},
		{"1.11.0", "native", "absent", "dnf", nil, "cyrus-sasl-md5"},
		{"1.11.0", "java", "", "apt", nil, ""},
		{"1.11.0", "other", "absent", "apt", nil, ""},
		{"1.11.0", "absent", "absent", "apt", []string{"package"}, ""},
		{"1.11.0-0.9.0", "absent", "absent", "apt", []string{"package"}, "libsasl2-modules"},
	} {
		in := plan.Input{Changed: c.changed, Facts: plan.Facts{
			steps.System{}.Key():           steps.SystemFact{Packages: c.manager},
			AskCRAMMD5.Key():               steps.OutputFact{Stdout: []byte(c.plugin)},
			AskLibrary(UsualLibrary).Key(): steps.OutputFact{Stdout: []byte(c.library)},
		}}
		spec, got := (*Source)(nil).CRAMMD5(UsualLibrary, c.version), ""
		for _, op := range spec.Diff(in).Ops {
			got += op.(steps.Install).Packages[0].Name
		}
		if got != c.want || (spec.check(in) != nil) != (got != "") {
			t.Errorf("%+v: it installs %q, and doctor says %v", c, got, spec.check(in))
		}
	}
}

func TestInstalledInBin(t *testing.T) {
	s := installation{"/opt/m", Program{Path: "sbin/mesos-master", Or: "bin/mesos-master"}}
	for kind, refused := range map[steps.Kind]bool{steps.Regular: false, steps.Absent: true} {
		facts := plan.Facts{steps.File{Path: s.path()}.Key(): steps.FileFact{},
			steps.File{Path: "/opt/m/bin/mesos-master"}.Key(): steps.FileFact{Kind: kind}}
		if c := s.Diff(plan.Input{Facts: facts}); (c.Refusal != nil) != refused {
			t.Errorf("%v: %+v", kind, c)
		}
	}
}
