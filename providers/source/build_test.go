package source

import (
	"maps"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/distro"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
	"github.com/clusterform/clusterform/steps"
)

func debian12() steps.SystemFact {
	return steps.SystemFact{ID: "debian", VersionID: "12", Arch: "amd64", Kernel: "6.1", Init: "systemd", Packages: "apt"}
}

func ubuntu1604() steps.SystemFact {
	return steps.SystemFact{ID: "ubuntu", VersionID: "16.04", Arch: "amd64", Kernel: "4.4", Init: "systemd", Packages: "apt"}
}

func theBuild() Build {
	return Build{Name: "mesos", URL: "https://mirror.example.com/mesos-1.11.0.tar.gz", Digest: strings.Repeat("a", 64), Prefix: "/opt/mesos",
		Configure: []string{"--enable-ssl", "--with-extra=it's"}, Jobs: 3}
}

func describe(c plan.Change) string {
	var b strings.Builder
	for _, op := range c.Ops {
		b.WriteString(op.Describe() + "\n")
	}
	return b.String()
}

func script(c plan.Change, label string) string {
	for _, op := range c.Ops {
		if cmd, ok := op.(steps.Command); ok && strings.HasPrefix(cmd.Label, label) {
			return cmd.Script
		}
	}
	return ""
}

func TestBuild(t *testing.T) {
	s := theBuild()
	facts := func(sys steps.SystemFact, names ...string) plan.Facts {
		l := steps.ListingFact{Exists: len(names) > 0}
		for _, n := range names {
			l.Entries = append(l.Entries, steps.Entry{Name: n, Kind: steps.Regular})
		}
		return plan.Facts{steps.System{}.Key(): sys, steps.Listing{Path: s.dir()}.Key(): l}
	}
	c := s.Diff(plan.Input{Facts: facts(debian12())})
	want := []string{"install tar", "make directory " + s.dir(), "remove " + s.dir() + "/work", "download https://mirror", "unpack", "configure mesos", "build mesos", "install mesos for packing", "pack mesos", "remove " + s.dir() + "/work"}
	got := describe(c)
	for _, w := range want {
		_, rest, ok := strings.Cut(got, w)
		if !ok {
			t.Fatalf("%q is not among the rest of the operations:\n%s", w, describe(c))
		}
		got = rest
	}
	if in := c.Ops[0].(steps.Install); len(in.Packages) < 10 || !in.Refresh {
		t.Errorf("too little is installed: %s", in.Describe())
	}
	if got := script(c, "configure"); !strings.HasSuffix(got, `configure '--prefix=/opt/mesos' '--disable-java' '--disable-python' '--enable-ssl' '--with-extra=it'\''s'`) {
		t.Errorf("it is configured with\n%s", got)
	}
	if got := script(c, "build"); got != "exec make -j 3 V=0" {
		t.Errorf("it is made with %s", got)
	}
	if got := script(s.Diff(plan.Input{Facts: facts(ubuntu1604())}), "configure"); strings.Contains(got, "--disable") {
		t.Errorf("on Ubuntu 16.04 it is configured with\n%s", got)
	}
	// An existing pack is kept.
	if c := s.Diff(plan.Input{Facts: facts(debian12(), "debian-12-amd64.tar.gz", "debian-12-amd64.tar.gz.sha256")}); c.Action != plan.None || len(c.Ops) > 0 {
		t.Errorf("built again: %+v", c)
	}
	for _, half := range []string{"debian-12-amd64.tar.gz", "ubuntu-16.04-amd64.tar.gz"} {
		if c := s.Diff(plan.Input{Facts: facts(debian12(), half)}); c.Action != plan.Create {
			t.Errorf("not built although there is only %s", half)
		}
	}
	// Other inputs make another build; the number of jobs doesn't.
	other, faster := s, s
	other.Configure, faster.Jobs = nil, 8
	if other.dir() == s.dir() || faster.dir() != s.dir() {
		t.Errorf("builds are told apart wrongly: %s %s %s", s.dir(), other.dir(), faster.dir())
	}
	for _, c := range []struct {
		sys  steps.SystemFact
		want string
	}{
		{steps.SystemFact{ID: "alpine", VersionID: "3.19", Arch: "x86_64", Kernel: "6.6"}, "known for Ubuntu 14.04"},
		{steps.SystemFact{ID: "centos", VersionID: "6.10", Arch: "x86_64", Kernel: "2.6.32"}, "compiler"},
		{steps.SystemFact{Arch: "x86_64"}, "This host doesn't run Linux"},
	} {
		if got := s.Diff(plan.Input{Facts: facts(c.sys)}).Problem(); !strings.Contains(got, c.want) {
			t.Errorf("%s: %q", c.sys.ID, got)
		}
	}
	named := s
	named.Packages, named.Check = []string{"gcc", "make"}, true
	c = named.Diff(plan.Input{Facts: facts(steps.SystemFact{ID: "alpine", VersionID: "3.19", Arch: "x86_64", Kernel: "6.6"})})
	if c.Refusal != nil || c.Ops[0].Describe() != "install gcc, make" || script(c, "test") != "exec make check" {
		t.Errorf("with packages that are named: %s\n%s", c.Problem(), describe(c))
	}
}

func TestBuilt(t *testing.T) {
	b := Built{Build: theBuild(), Builders: []string{"b1", "b2"}, Packages: []string{"libapr1", "libsvn1"}}
	facts := plan.Facts{steps.System{}.Key(): debian12()}
	for _, q := range b.Queries() {
		switch q := q.(type) {
		case steps.File:
			facts[q.Key()] = steps.FileFact{}
		case steps.Package:
			facts[q.Key()] = steps.PackageFact{Version: map[string]string{"libapr1": "1.7.2"}[q.Name]}
		}
	}
	c := b.Diff(plan.Input{Facts: facts})
	got := describe(c)
	pack := b.Build.dir() + "/debian-12-amd64.tar.gz"
	if !strings.HasPrefix(got, "install libsvn1\n") || !strings.Contains(got, "from b1 or b2\n") || !strings.Contains(got, "unpack") {
		t.Errorf("it is installed by\n%s", got)
	}
	for _, op := range c.Ops {
		if r, ok := op.(steps.Relay); ok && r.From != pack {
			t.Errorf("it is taken from %s, want %s", r.From, pack)
		}
	}
	b.Here = true
	if got := describe(b.Diff(plan.Input{Facts: facts})); !strings.Contains(got, "copy "+pack+" to ") {
		t.Errorf("on the builder it is installed by\n%s", got)
	}
	of := func(sys steps.SystemFact) plan.Facts { return plan.Facts{steps.System{}.Key(): sys} }
	refuse := b.refuse("h")
	for want, all := range map[string]map[string]plan.Facts{
		"": {"h": of(debian12()), "b1": of(ubuntu1604()), "b2": of(debian12())},
		"This host is debian-12-amd64; the builders are b1 (ubuntu-16.04-amd64), b2 (ubuntu-16.04-amd64)": {"h": of(debian12()), "b1": of(ubuntu1604()), "b2": of(ubuntu1604())},
	} {
		if got := refuse(all).Change().Problem(); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%q, want %q", got, want)
		}
	}
	if got := refuse(map[string]plan.Facts{"h": of(debian12()), "b1": of(ubuntu1604())}); got != nil {
		t.Errorf("refused although a builder was not read: %v", got)
	}
}

func TestBuildBlock(t *testing.T) {
	for name, c := range map[string]struct {
		with attrtest.Args
		want string
	}{
		"good":        {nil, ""},
		"no format":   {attrtest.Args{"url": `"https://example.com/mesos"`}, "Not an archive"},
		"system":      {attrtest.Args{"prefix": `"/usr/local"`}, "Prefix is a directory of the system"},
		"relative":    {attrtest.Args{"prefix": `"opt"`}, "Path is not absolute"},
		"jobs":        {attrtest.Args{"jobs": "0"}, "Not a number of jobs"},
		"script":      {attrtest.Args{"script": `"sbt stage"`, "jobs": "2"}, "Setting without effect"},
		"prefix":      {attrtest.Args{"configure": `["--prefix=/x"]`}, "Prefix is set in configure"},
		"no builders": {attrtest.Args{"builders": "[]"}, "No builders"},
		"no digest":   {attrtest.Args{"sha256": "null"}, "Download without a digest"},
	} {
		t.Run(name, func(t *testing.T) {
			a := attrtest.Args{"url": `"https://example.com/mesos-1.11.0.tar.gz"`, "sha256": attrtest.Text(strings.Repeat("0", 64)), "builders": "host.b1"}
			maps.Copy(a, c.with)
			s, d, ds := load(t, attrtest.Block("source", "", a))
			if c.want == "" {
				if ds.HasErrors() || len(d.Resources) != 1 || d.Resources[0].Key() != "package_source.mesos.build@b1" || s.FileVersion != "1.11.0" {
					t.Errorf("%v %v", ds, d)
				}
				return
			}
			var all []string
			for _, d := range ds {
				all = append(all, d.Summary)
			}
			if strings.Join(all, ", ") != c.want {
				t.Errorf("%v", ds)
			}
		})
	}
}

// A script takes the place of configure and make, and needs nothing of what Mesos does.
func TestBuildByScript(t *testing.T) {
	s := theBuild()
	plain := s.key()
	s.Name, s.Configure, s.Packages, s.Script = "metronome", nil, []string{}, `cp -R . "$OUT"`
	if s.key() == plain {
		t.Error("the script doesn't tell builds apart")
	}
	c := s.Diff(plan.Input{Facts: plan.Facts{steps.System{}.Key(): debian12(), steps.Listing{Path: s.dir()}.Key(): steps.ListingFact{}}})
	got := describe(c)
	for _, never := range []string{"install", "configure"} {
		if strings.Contains(got, never) {
			t.Errorf("%s is in\n%s", never, got)
		}
	}
	if built := script(c, "build metronome"); !strings.Contains(built, "export OUT='"+s.dir()+"/work/root/opt/mesos'\n") || !strings.HasSuffix(built, s.Script) {
		t.Errorf("it is built with\n%s", built)
	}
	row, _ := distro.Of(debian12())
	if by := s.Recipe(row); strings.Contains(by, "configure") || !strings.Contains(by, s.Script) {
		t.Errorf("by hand:\n%s", by)
	}
}

func TestLacks(t *testing.T) {
	s := &Source{Kind: FromSource, built: Built{Build: theBuild()}}
	if s.Lacks("--enable-ssl") || s.Lacks("--with-extra") || !s.Lacks("--enable-libevent") || (&Source{Kind: Archive}).Lacks("--enable-ssl") {
		t.Error("what it is configured with is read wrongly")
	}
}
