package steps

import (
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
)

// fakeHost is a directory that stands for / where the library allows it, with
// programs of its own that come first on PATH.
type fakeHost struct {
	root, bin string
	vars      map[string]string
	env       []string
}

func newFakeHost(t *testing.T, programs map[string]string) *fakeHost {
	t.Helper()
	root := t.TempDir()
	h := &fakeHost{root: root, bin: filepath.Join(root, "fake-bin")}
	h.vars = map[string]string{"cf_root": root}
	h.env = []string{"PATH=" + h.bin + ":/usr/sbin:/usr/bin:/sbin:/bin", "LOG=" + root + "/log"}
	for name, script := range programs {
		h.write(t, "fake-bin/"+name, "#!/bin/sh\n"+script+"\n", 0o755)
	}
	return h
}

func (h *fakeHost) write(t *testing.T, name, content string, mode os.FileMode) {
	t.Helper()
	p := filepath.Join(h.root, name)
	if err := os.MkdirAll(filepath.Dir(p), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(p, []byte(content), mode); err != nil {
		t.Fatal(err)
	}
}

func (h *fakeHost) log(t *testing.T) string {
	t.Helper()
	b, _ := os.ReadFile(filepath.Join(h.root, "log"))
	os.Remove(filepath.Join(h.root, "log"))
	return string(b)
}

func (h *fakeHost) ask(t *testing.T, sh []string, qs ...plan.Query) plan.Facts {
	t.Helper()
	return askVars(t, sh, h.vars, h.env, "", qs...).Facts
}

func (h *fakeHost) do(t *testing.T, sh []string, ops ...plan.Operation) plan.Outcome {
	t.Helper()
	m, decode, err := CompileBatch(plan.Batch{Steps: []plan.Step{{Key: "x", Ops: ops}}}, testPaths(h.root))
	if err != nil {
		t.Fatal(err)
	}
	m.Vars["cf_root"] = h.root
	return decode(send(t, sh, m, h.env...))[0]
}

const systemdNew = `case "$*" in
*timestamp=us+utc*) ;; *) echo "asked without microseconds" >&2; exit 1 ;; esac
cat <<'E'
MainPID=PID
NRestarts=2
ExecMainStartTimestamp=Tue 2024-01-02 03:04:05.123456 UTC
Id=a.service
Names=a.service
LoadState=loaded
ActiveState=active
SubState=running
UnitFileState=enabled
ActiveEnterTimestamp=Tue 2024-01-02 03:04:06.000001 UTC
NeedDaemonReload=yes

MainPID=0
NRestarts=0
ExecMainStartTimestamp=
Id=b.service
Names=b.service
LoadState=not-found
ActiveState=inactive
SubState=dead
UnitFileState=
ActiveEnterTimestamp=
NeedDaemonReload=no

MainPID=0
NRestarts=0
ExecMainStartTimestamp=n/a
Id=c.service
Names=c.service
LoadState=masked
ActiveState=inactive
SubState=dead
UnitFileState=masked
ActiveEnterTimestamp=
NeedDaemonReload=no

MainPID=0
NRestarts=0
ExecMainStartTimestamp=Tue 2024-01-02 03:04:05.5 UTC
Id=d.service
Names=d.service
LoadState=loaded
ActiveState=active
SubState=exited
UnitFileState=generated
ActiveEnterTimestamp=Tue 2024-01-02 03:04:07 UTC
CanReload=no
NeedDaemonReload=no
E`

func TestServicesOfSystemd(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{"systemctl": strings.Replace(systemdNew, "MainPID=PID", "MainPID="+strconv.Itoa(os.Getpid()), 1)})
		h.write(t, "run/systemd/system/x", "", 0o644)
		h.write(t, "etc/init.d/d", "", 0o755)
		facts := h.ask(t, sh, Service{"a"}, Service{"b"}, Service{"c.service"}, Service{"d"}, Process{Service: "a"},
			Process{Service: "b"})
		want := map[string]ServiceFact{
			"a": {Loaded: true, Unit: "a", Active: "active", Sub: "running", Enabled: "enabled", MainPID: os.Getpid(), NeedsReload: true, Restarts: 2,
				StartedAt: time.Date(2024, 1, 2, 3, 4, 5, 123456000, time.UTC)},
			"b":         {Unit: "b", Active: "inactive", Sub: "dead"},
			"c.service": {Loaded: true, Unit: "c", Active: "inactive", Sub: "dead", Enabled: "masked"},
			"d": {Loaded: true, Unit: "d", Active: "active", Sub: "exited", Enabled: "disabled", NoReload: true,
				StartedAt: time.Date(2024, 1, 2, 3, 4, 7, 0, time.UTC)},
		}
		for n, w := range want {
			if got, _ := (Service{n}).In(facts); !reflect.DeepEqual(got, w) {
				t.Errorf("%s:\n got %+v\nwant %+v", n, got, w)
			}
		}
		p, _ := Process{Service: "a"}.In(facts)
		if p.PID != os.Getpid() || !reflect.DeepEqual(p.Args, os.Args) {
			t.Errorf("%+v, want %q", p, os.Args)
		}
		env := map[string]bool{}
		for _, e := range p.Env {
			env[e] = true
		}
		if !env["PATH"] || strings.Contains(strings.Join(p.Env, " "), "/bin") {
			t.Errorf("environment %q", p.Env)
		}
		if p, ok := (Process{Service: "b"}).In(facts); !ok || p.PID != 0 {
			t.Errorf("%+v", p)
		}
	})
}

// Before systemd 247 times have whole seconds: the monotonic ones are converted.
func TestServicesOfOldSystemd(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{"systemctl": `case "$*" in *--timestamp*) exit 1 ;; esac
cat <<'E'
Id=a.service
LoadState=loaded
ActiveState=active
SubState=running
UnitFileState=enabled
MainPID=77
ExecMainStartTimestamp=
ExecMainStartTimestampMonotonic=1500000
E`})
		h.write(t, "run/systemd/system/x", "", 0o644)
		up, err := os.ReadFile("/proc/uptime")
		if err != nil {
			t.Fatal(err)
		}
		d, _ := time.ParseDuration(strings.Fields(string(up))[0] + "s")
		want := time.Now().Add(-d).Add(1500 * time.Millisecond)
		got, _ := Service{"a"}.In(h.ask(t, sh, Service{"a"}))
		if off := got.StartedAt.Sub(want); off < -20*time.Millisecond || off > time.Second {
			t.Errorf("%v is %v off", got.StartedAt, off)
		}
	})
}

func TestStartInAContainerWithItsOwnUptime(t *testing.T) {
	clock := parseHostClock("10.00 1704164700.0") // booted at 03:04:50 if that were so
	f := unitsAnswer{clock: clock}.fact(map[string]string{"LoadState": "loaded", "ActiveState": "active", "MainPID": "7",
		"ExecMainStartTimestamp": "Tue 2024-01-02 03:04:05 UTC", "ExecMainStartTimestampMonotonic": "99000000"}, false)
	if want := time.Date(2024, 1, 2, 3, 4, 6, 0, time.UTC); !f.StartedAt.Equal(want) {
		t.Errorf("%v", f.StartedAt)
	}
}

func TestServicesUnreachable(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{"systemctl": `echo "Failed to connect to bus: No such file" >&2; exit 1`})
		h.write(t, "run/systemd/system/x", "", 0o644)
		got, _ := Service{"a"}.In(h.ask(t, sh, Service{"a"}))
		if got.Loaded || got.Error != "Failed to connect to bus: No such file" {
			t.Errorf("%+v", got)
		}
	})
}

func TestServicesOfUpstart(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{"initctl": `case "$*" in
version) echo "init (upstart 1.12.1)" ;;
"status on") echo "on start/running, process ` + strconv.Itoa(os.Getpid()) + `" ;;
"status off") echo "off stop/waiting" ;;
*) echo "initctl: Unknown job: $2" >&2; exit 1 ;; esac`})
		h.write(t, "etc/init/on.conf", "start on runlevel [2345]\n", 0o644)
		h.write(t, "etc/init/off.conf", "start on x\n", 0o644)
		h.write(t, "etc/init/off.override", "# kept off\nmanual\n", 0o644)
		h.write(t, "etc/init.d/old", "#!/bin/sh\nexit 3\n", 0o755)
		h.write(t, "etc/rc2.d/S20old", "", 0o755)
		facts := h.ask(t, sh, Service{"on"}, Service{"off"}, Service{"old"}, Service{"none"}, Process{Service: "on"},
			System{})
		if got, _ := (Service{"on"}).In(facts); !got.Loaded || !got.Running() || !got.On() || got.MainPID != os.Getpid() || time.Since(got.StartedAt) > time.Hour || got.StartedAt.After(time.Now().Add(time.Second)) {
			t.Errorf("on: %+v", got)
		}
		if got, _ := (Service{"off"}).In(facts); !got.Loaded || got.Running() || got.Enabled != "disabled" {
			t.Errorf("off: %+v", got)
		}
		if got, _ := (Service{"old"}).In(facts); !got.Loaded || got.Running() || got.Enabled != "enabled" {
			t.Errorf("old: %+v", got)
		}
		if got, ok := (Service{"none"}).In(facts); !ok || got.Loaded || got.On() {
			t.Errorf("none: %+v", got)
		}
		if got, _ := (Process{Service: "on"}).In(facts); !reflect.DeepEqual(got.Args, os.Args) {
			t.Errorf("process: %+v", got)
		}
		if got, _ := (System{}).In(facts); got.Init != "upstart" {
			t.Errorf("system: %+v", got)
		}
	})
}

func TestPackagesOfDpkg(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{
			"apt-get": "exit 1",
			"dpkg-query": `cat <<'E'
P|a|install ok installed|1.2-3|amd64
P|b|hold ok installed|2:1.0|all
P|c|deinstall ok config-files|1|amd64
P|d|install reinstreq half-configured|9|amd64
P|e|install ok installed|1|i386
P|e|unknown ok not-installed||amd64
E
exit 1`,
			"apt-cache": `echo "$*" >>"$LOG"
case " $* " in *" showpkg -- gone awk "*) cat <<'E'; exit ;; esac
Package: gone
Versions: 

Reverse Depends: 
  x,gone
Reverse Provides: 
Package: awk
Versions: 

Reverse Depends: 
  x,awk
Dependencies: 
Provides: 
Reverse Provides: 
mawk 1.3-1 (= )
mawk 1.2-1 (= )
gawk 1:5.2 (= )
E
cat <<'E'
 a | 1.3-1 | http://x y/main amd64 Packages
 a | 1.2-3 | http://x y/main amd64 Packages
 a | 1.3-1 | http://z y/main amd64 Packages
 a | 7 | http://z y/main Sources
E`})
		h.write(t, "var/lib/dpkg/info/a.list", "", 0o644)
		h.write(t, "var/lib/dpkg/info/e:i386.list", "", 0o644)
		h.write(t, "var/lib/apt/lists/x_Packages", "", 0o644)
		when := time.Date(2023, 5, 6, 7, 8, 9, 0, time.UTC)
		if err := os.Chtimes(filepath.Join(h.root, "var/lib/dpkg/info/a.list"), when, when); err != nil {
			t.Fatal(err)
		}
		facts := h.ask(t, sh, Package{Name: "a", Candidate: true}, Package{Name: "a"}, Package{Name: "b"}, Package{Name: "c"}, Package{Name: "d"}, Package{Name: "e"}, Package{Name: "gone", Candidate: true}, Package{Name: "awk", Candidate: true})
		want := map[Package]PackageFact{
			{Name: "a", Candidate: true}:    {Version: "1.2-3", Arch: "amd64", InstalledAt: when, Available: []string{"1.3-1", "1.2-3"}},
			{Name: "a"}:                     {Version: "1.2-3", Arch: "amd64", InstalledAt: when},
			{Name: "b"}:                     {Version: "2:1.0", Arch: "all", Held: true},
			{Name: "c"}:                     {Arch: "amd64", ConfigLeft: true},
			{Name: "d"}:                     {Version: "9", Arch: "amd64", Broken: true},
			{Name: "gone", Candidate: true}: {},
			{Name: "awk", Candidate: true}:  {Providers: []string{"mawk", "gawk"}},
		}
		for q, w := range want {
			if got, ok := q.In(facts); !ok || !reflect.DeepEqual(got, w) {
				t.Errorf("%v:\n got %+v\nwant %+v", q, got, w)
			}
		}
		if err := os.Remove(filepath.Join(h.root, "var/lib/apt/lists/x_Packages")); err != nil {
			t.Fatal(err)
		}
		gone := Package{Name: "gone", Candidate: true}
		if got, _ := gone.In(h.ask(t, sh, gone)); !got.NoLists {
			t.Errorf("without lists: %+v", got)
		}
		if got, _ := (Package{Name: "e"}).In(facts); got.Version != "1" || got.Arch != "i386" || got.InstalledAt.IsZero() {
			t.Errorf("e: %+v", got)
		}
		if log := h.log(t); !strings.Contains(log, "Dir::Cache::pkgcache= ") {
			t.Errorf("a cache could have been written: %s", log)
		}
	})
}

// The same package in a file has this digest: see TestContentsOfDeb in providers/linux.
func TestPackageContents(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{
			"apt-get": "exit 1",
			"dpkg-query": `case "$*" in
*Conffiles*" a") printf ' /etc/b.conf 92eb5ffee6ae2fec3ad71c777531578f\n /etc/old.conf 9dd4e461268c8034f5c8564e155c67a6 obsolete\n /etc/a.conf 9dd4e461268c8034f5c8564e155c67a6\n' ;;
*Conffiles*) echo ;;
*) printf 'P|a|install ok installed|1.2-3|amd64\nP|b|install ok installed|1|amd64\n' ;;
esac`})
		h.write(t, "var/lib/dpkg/info/a.md5sums", "60b725f10c9c85c70d97880dfe8191b3  usr/share/a\n", 0o644)
		h.write(t, "var/lib/dpkg/info/a.postinst", "#!/bin/sh\n", 0o755)
		h.write(t, "var/lib/dpkg/info/b:amd64.md5sums", "", 0o644)
		facts := h.ask(t, sh, Package{Name: "a", Contents: true}, Package{Name: "a"}, Package{Name: "b", Contents: true}, Package{Name: "none", Contents: true})
		for q, want := range map[Package]string{
			{Name: "a", Contents: true}:    "bd47bf5ce6e6d187d821fb1e436c2022cae3597728147a6af8be3943b3c6d807",
			{Name: "a"}:                    "",
			{Name: "b", Contents: true}:    "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
			{Name: "none", Contents: true}: "",
		} {
			if got, ok := q.In(facts); !ok || got.Contents != want {
				t.Errorf("%s: %+v", q.Key(), got)
			}
		}
	})
}

func TestPackagesOfRPM(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{
			"yum": `printf 'Available Packages\na.x86_64   1.0-1.el7   base\na.x86_64    1:2.0-1.el7   updates\n'`,
			"rpm": `cat <<'E'
P|a|install ok installed|1.0-1.el7|x86_64|1683356889
package gone is not installed
P|b|install ok installed|1:2-1|noarch|1683356889
E
exit 1`})
		// This machine's own apt must not be found.
		h.env[0] = "PATH=" + h.bin + ":" + tools(t, h)
		h.write(t, "etc/yum/pluginconf.d/versionlock.list", "# c\n1:b-2-1.*\n0:a-tools-1-1.*\n", 0o644)
		facts := h.ask(t, sh, Package{Name: "a", Candidate: true}, Package{Name: "b"}, Package{Name: "gone"})
		when := time.Unix(1683356889, 0).UTC()
		if got, _ := (Package{Name: "a", Candidate: true}).In(facts); !reflect.DeepEqual(got, PackageFact{Version: "1.0-1.el7", Arch: "x86_64", InstalledAt: when, Available: []string{"1:2.0-1.el7", "1.0-1.el7"}}) {
			t.Errorf("a: %+v", got)
		}
		if got, _ := (Package{Name: "b"}).In(facts); got.Version != "1:2-1" || !got.Held {
			t.Errorf("b: %+v", got)
		}
		if got, ok := (Package{Name: "gone"}).In(facts); !ok || got.Version != "" {
			t.Errorf("gone: %+v", got)
		}
	})
}

// tools makes a directory with links to what the library needs of a host
// and nothing else, so that programs of this machine do not come into it.
func tools(t *testing.T, h *fakeHost) string {
	t.Helper()
	dir := filepath.Join(h.root, "tools")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for _, n := range []string{"cat", "sed", "grep", "sh", "find", "rm", "mkdir", "mkfifo", "mv", "cp", "stat", "head", "dd", "sha256sum", "date", "id", "uname", "cut", "chmod", "chown", "sleep", "tail", "ls", "df", "readlink", "od", "tr", "wc", "sort", "touch", "awk"} {
		for _, d := range []string{"/usr/bin", "/bin"} {
			if _, err := os.Stat(filepath.Join(d, n)); err == nil {
				os.Symlink(filepath.Join(d, n), filepath.Join(dir, n))
				break
			}
		}
	}
	return dir
}

func TestSystem(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		h := newFakeHost(t, map[string]string{"dpkg": "echo amd64", "apt-get": "exit 1", "id": "echo root"})
		h.write(t, "etc/os-release", "NAME=\"Ubuntu\"\nID=ubuntu\nID_LIKE=debian\nVERSION_ID=\"14.04\"\n", 0o644)
		h.write(t, "usr/lib/os-release", "ID=wrong\n", 0o644)
		h.write(t, "etc/lsb-release", "DISTRIB_CODENAME=trusty\n", 0o644)
		h.write(t, "proc/sys/kernel/osrelease", "3.13.0\n", 0o644)
		h.write(t, "proc/sys/kernel/hostname", "m1\n", 0o644)
		h.write(t, "proc/meminfo", "MemTotal:        2048 kB\nMemFree: 1 kB\n", 0o644)
		h.write(t, "proc/self/mounts", "cgroup2 /sys/fs/cgroup/unified cgroup2 rw 0 0\n", 0o644)
		h.write(t, "sys/devices/system/cpu/online", "0-2,5\n", 0o644)
		h.write(t, "run/systemd/system/x", "", 0o644)
		h.write(t, "sys/fs/selinux/enforce", "1", 0o644)
		got, _ := System{}.In(h.ask(t, sh, System{}))
		want := SystemFact{ID: "ubuntu", Like: []string{"debian"}, VersionID: "14.04", Codename: "trusty", Kernel: "3.13.0", Arch: "amd64", Init: "systemd",
			Packages: "apt", Hostname: "m1", User: "root", Cgroup2: "/sys/fs/cgroup/unified", MemTotal: 2 << 20, CPUs: 4, Enforcing: true}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("\n got %+v\nwant %+v", got, want)
		}
		facts := ask(t, sh, System{}, Login{}).Facts
		if login, _ := (Login{}).In(facts); login.User != "root" && os.Getuid() == 0 {
			t.Errorf("logged in as %q", login.User)
		}
		real, _ := System{}.In(facts)
		if real.Kernel == "" || real.Arch == "" || real.Hostname == "" || real.User == "" || real.MemTotal == 0 || real.CPUs == 0 {
			t.Errorf("this machine: %+v", real)
		}
	})
}

func TestOldRedHat(t *testing.T) {
	f := systemFact("Init=upstart\nPackages=yum\nMachine=x86_64\n==> /etc/redhat-release <==\nCentOS release 6.10 (Final)\n\n==> /dev/null <==\n")
	if f.ID != "centos" || f.VersionID != "6.10" || f.Arch != "x86_64" {
		t.Errorf("%+v", f)
	}
}

func TestAccountsSysctlClockOutput(t *testing.T) {
	eachShell(t, func(t *testing.T, sh []string) {
		facts := ask(t, sh, User{"root"}, User{"no-such-user"}, Group{"root"}, Group{"nogroup'x"}, Sysctl{"kernel.ostype"}, Sysctl{"kernel.none"}, Sysctl{"net/ipv4/ip_forward"}, Clock{},
			Output{Script: "echo a; echo b >&2; cat; exit 4"}, Output{Script: "sleep 5", Timeout: time.Second}, Output{Script: "unbalanced ("}).Facts
		if u, _ := (User{"root"}).In(facts); !u.Exists || u.UID != 0 || u.Group != "root" || u.Home != "/root" {
			t.Errorf("%+v", u)
		}
		if u, ok := (User{"no-such-user"}).In(facts); !ok || u.Exists {
			t.Errorf("%+v", u)
		}
		if g, _ := (Group{"root"}).In(facts); !g.Exists || g.GID != 0 {
			t.Errorf("%+v", g)
		}
		if s, _ := (Sysctl{"kernel.ostype"}).In(facts); s.Value != "Linux" {
			t.Errorf("%+v", s)
		}
		if s, ok := (Sysctl{"kernel.none"}).In(facts); !ok || s.Exists {
			t.Errorf("%+v", s)
		}
		if s, _ := (Sysctl{"net/ipv4/ip_forward"}).In(facts); !s.Exists {
			t.Errorf("%+v", s)
		}
		if c, _ := (Clock{}).In(facts); time.Since(c.Now) > 5*time.Second || time.Since(c.Now) < -time.Second {
			t.Errorf("%+v", c)
		}
		if o, _ := (Output{Script: "echo a; echo b >&2; cat; exit 4"}).In(facts); o.Status != 4 || string(o.Stdout) != "a\n" || string(o.Stderr) != "b\n" {
			t.Errorf("%+v", o)
		}
		if o, _ := (Output{Script: "sleep 5", Timeout: time.Second}).In(facts); o.Status != 124 && o.Status != 143 {
			t.Errorf("%+v", o)
		}
		if o, ok := (Output{Script: "unbalanced ("}).In(facts); !ok || o.Status == 0 {
			t.Errorf("%+v", o)
		}
	})
}

func TestAccountDecoding(t *testing.T) {
	text := "U:w:x:1000:1000:W,,:/home/w:/bin/sh\nS:w:!\nG:w:x:1000:\nG:docker:x:99:w,v\nG:adm:x:4:w\nG:docker:x:99:\n"
	facts := plan.Facts{}
	decodeAccounts(text, []User{{"w"}}, []Group{{"docker"}}, facts)
	want := UserFact{Exists: true, UID: 1000, GID: 1000, Group: "w", Groups: []string{"adm", "docker"}, Comment: "W,,", Home: "/home/w", Shell: "/bin/sh", Locked: true}
	if got := facts[User{"w"}.Key()]; !reflect.DeepEqual(got, want) {
		t.Errorf("%+v", got)
	}
	if got := facts[Group{"docker"}.Key()]; !reflect.DeepEqual(got, GroupFact{Exists: true, GID: 99, Members: []string{"w", "v"}}) {
		t.Errorf("%+v", got)
	}
}
