package lab

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

func TestCompleteNamesEveryMistake(t *testing.T) {
	for name, c := range map[string]struct {
		spec Spec
		want string // summaries
	}{
		"good":            {Spec{Name: "dev", Hosts: wanted("m1", "a1.rack-2")}, ""},
		"name":            {Spec{Name: "Dev", Hosts: wanted("m1")}, "Unusable lab name"},
		"long name":       {Spec{Name: "a-name-of-21-letters-", Hosts: wanted("m1")}, "Unusable lab name"},
		"no hosts":        {Spec{Name: "dev"}, "A lab without hosts"},
		"twice":           {Spec{Name: "dev", Hosts: wanted("m1", "m1")}, "Host named twice"},
		"path as a host":  {Spec{Name: "dev", Hosts: wanted("../m1")}, "Unusable host name"},
		"option":          {Spec{Name: "dev", Hosts: wanted("-oProxyCommand")}, "Unusable host name"},
		"long host":       {Spec{Name: "dev", Hosts: wanted(strings.Repeat("a", 60))}, "Unusable host name"},
		"relative":        {Spec{Name: "dev", Hosts: wanted("m1"), Dir: "lab"}, "Unusable lab directory"},
		"colon":           {Spec{Name: "dev", Hosts: wanted("m1"), Dir: "/srv/a:b"}, "Unusable lab directory"},
		"root":            {Spec{Name: "dev", Hosts: wanted("m1"), Dir: "/"}, "Unusable lab directory"},
		"memory":          {Spec{Name: "dev", Hosts: []HostSpec{{Name: "m1", Memory: 1 << 20}}}, "Memory limit too small"},
		"memory of a VM":  {Spec{Name: "dev", VM: true, Hosts: []HostSpec{{Name: "m1", Memory: 64 << 20}}}, "Memory limit too small"},
		"network":         {Spec{Name: "dev", Hosts: wanted("m1"), Network: prefix("10.1.2.3/16")}, "Unusable lab network"},
		"IPv6":            {Spec{Name: "dev", Hosts: wanted("m1"), Network: prefix("fd00::/64")}, "Unusable lab network"},
		"tiny network":    {Spec{Name: "dev", Hosts: wanted("m1"), Network: prefix("10.1.2.0/30")}, "Unusable lab network"},
		"package":         {Spec{Name: "dev", Hosts: wanted("m1"), Base: BaseSpec{Packages: []string{"--option"}}}, "Unusable package name"},
		"sources":         {Spec{Name: "dev", Hosts: wanted("m1"), Base: BaseSpec{Sources: "Types: deb\n"}}, "Sources without a suite"},
		"cloud image":     {Spec{Name: "dev", Hosts: wanted("m1"), Image: "/srv/debian.qcow2"}, ""},
		"relative image":  {Spec{Name: "dev", Hosts: wanted("m1"), Image: "debian.qcow2"}, "Unusable path of a cloud image"},
		"image and suite": {Spec{Name: "dev", Hosts: wanted("m1"), Image: "/srv/debian.qcow2", Base: BaseSpec{Suite: "trixie"}}, "Cloud image with other packages"},
		"suite":           {Spec{Name: "dev", Hosts: wanted("m1"), Base: BaseSpec{Suite: "-x"}}, "Unusable suite"},
		"several at once": {Spec{Name: "dev", Hosts: wanted("m1", "m1", "M2"), Network: prefix("10.1.2.0/30")}, "Host named twice, Unusable host name, Unusable lab network"},
	} {
		t.Run(name, func(t *testing.T) {
			_, ds := c.spec.complete()
			var got []string
			for _, d := range ds {
				got = append(got, d.Summary)
			}
			if s := strings.Join(got, ", "); s != c.want {
				t.Errorf("got %q, want %q", s, c.want)
			}
		})
	}
}

func TestStateRoundTrip(t *testing.T) {
	spec, ds := Spec{Name: "dev", Dir: t.TempDir(), Hosts: wanted("m1", "a1"), Delay: 25 * time.Millisecond}.complete()
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	s := newState(spec, prefix("10.77.0.0/16"))
	addresses, _ := allocate(s.Network, nil, spec.Hosts)
	s.merge(spec, addresses)
	if err := s.save(); err != nil {
		t.Fatal(err)
	}
	back, err := Load(spec.Dir)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(s, back, cmpopts.EquateComparable(addr("10.0.0.1"), prefix("10.0.0.0/8"))); diff != "" {
		t.Error(diff)
	}
	t.Run("merging again adds new hosts only, with indices of their own", func(t *testing.T) {
		spec.Hosts = wanted("a1", "a2", "m1")
		addresses, _ := allocate(back.Network, back.Hosts, spec.Hosts)
		back.merge(spec, addresses)
		var got []string
		seen := map[int]bool{}
		for _, h := range back.Hosts {
			got = append(got, h.Name+" "+h.Address.String())
			if seen[h.Index] {
				t.Errorf("index %d is used twice", h.Index)
			}
			seen[h.Index] = true
		}
		if s := strings.Join(got, ", "); s != "m1 10.77.0.11, a1 10.77.0.12, a2 10.77.0.13" {
			t.Error(s)
		}
	})
	t.Run("no lab", func(t *testing.T) {
		if _, err := Load(t.TempDir()); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("got %v", err)
		}
	})
}

func TestClaimRefusesForeignDirectories(t *testing.T) {
	dir := t.TempDir()
	if err := claim(dir); err != nil {
		t.Fatalf("an empty directory: %v", err)
	}
	if err := os.WriteFile(filepath.Join(dir, "state.json"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := claim(dir); err != nil {
		t.Errorf("a lab's directory: %v", err)
	}
	if err := removeDir(dir); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(dir); !os.IsNotExist(err) {
		t.Errorf("the lab's directory is still there: %v", err)
	}
	foreign := t.TempDir()
	precious := filepath.Join(foreign, "thesis.txt")
	if err := os.WriteFile(precious, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := claim(foreign); err == nil {
		t.Error("a directory with other files was taken")
	}
	if err := removeDir(foreign); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(precious); err != nil {
		t.Errorf("a file that is no lab's was deleted: %v", err)
	}
}

func TestJudge(t *testing.T) {
	good := machineFacts{OS: "linux", Root: true, ID: "ubuntu debian", Dir: "/var/lib/x", Groups: true}
	for name, c := range map[string]struct {
		change func(*machineFacts)
		want   []string // parts of the text, in order
	}{
		"good":     {func(*machineFacts) {}, nil},
		"not root": {func(f *machineFacts) { f.Root = false }, []string{"The lab needs root", "sudo", "reached over SSH"}},
		"not Linux": {func(f *machineFacts) { *f = machineFacts{OS: "darwin"} },
			[]string{"The lab needs Linux", "runs darwin", "reached over SSH"}},
		"not Debian": {func(f *machineFacts) { f.ID, f.Release = "fedora ", "Fedora Linux 41" }, []string{"needs Debian or Ubuntu", "Fedora Linux 41", "reached over SSH"}},
		"tools": {func(f *machineFacts) { f.Missing = []string{"systemd-nspawn", "iptables", "iptables-save"} },
			[]string{"Tools for the lab are missing", "systemd-nspawn, iptables, iptables-save", "apt-get install --no-install-recommends iptables systemd-container\n", "reached over SSH"}},
		"control groups": {func(f *machineFacts) { f.Groups = false }, []string{"Control groups cannot be made", "/sys/fs/cgroup is missing or read-only", "reached over SSH"}},
		"capabilities":   {func(f *machineFacts) { f.Confined = true }, []string{"CAP_SYS_ADMIN", "privileged"}},
		"overlay":        {func(f *machineFacts) { f.Overlay = true }, []string{"on an overlay file system", "/var/lib/x"}},
		"several":        {func(f *machineFacts) { f.Root, f.Missing = false, []string{"mmdebstrap"} }, []string{"needs root", "mmdebstrap"}},
	} {
		t.Run(name, func(t *testing.T) {
			f := good
			c.change(&f)
			text := judge(f).Error()
			if len(c.want) == 0 && text != "" {
				t.Errorf("unexpected: %s", text)
			}
			for rest := text; len(c.want) > 0; c.want = c.want[1:] {
				_, after, ok := strings.Cut(rest, c.want[0])
				if !ok {
					t.Fatalf("%q is missing (or out of order) in:\n%s", c.want[0], text)
				}
				rest = after
			}
		})
	}
}

func TestEveryToolHasAPackage(t *testing.T) {
	for _, tool := range tools {
		if got := packagesFor([]string{tool.Command}); len(got) != 1 {
			t.Errorf("%s comes in %v", tool.Command, got)
		}
	}
	for _, d := range []driver{containers{}, vms{}, cloudImages{}} {
		for _, command := range d.tools() {
			if len(packagesFor([]string{command})) == 0 {
				t.Errorf("%s need %s, which comes in no package", d, command)
			}
		}
	}
}
