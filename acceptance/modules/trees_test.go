//go:build acceptance

package modules

import (
	"archive/tar"
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/standin"
	"github.com/clusterform/clusterform/examples"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/all"
	"github.com/clusterform/clusterform/providers/kit/distro"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// exampleVariables are values for what an example leaves open.
var exampleVariables = map[string]map[string]string{
	"small": {
		"masters": `{ m1 = "10.0.0.11", m2 = "10.0.0.12", m3 = "10.0.0.13" }`,
		"agents":  `{ a1 = "10.0.0.21", a2 = "10.0.0.22" }`,
		// mesos_deb is the package of the stand-in core.
	},
	"docker": {"registry_password": "sesame-open"},
}

// corePrograms are the doubles of a version, with the files of its package.
type corePrograms struct {
	version string
	deb     string
	// programs is a directory with mesos-master and mesos-agent; files are what
	// the package brings, but for the programs.
	programs string
	files    map[string]conformance.Node
}

// TestAcceptanceExampleTrees writes the files of every example as on its hosts, and starts the
// daemons with them as the hosts' service managers would: through the packages' wrapper or the
// one that clusterform writes, with the host's address. The stand-in core exits if the real one
// would refuse to start.
func TestAcceptanceExampleTrees(t *testing.T) {
	suite.InTurn(t)
	root, err := harness.Root()
	if err != nil {
		t.Fatal(err)
	}
	usual := core(t, "1.11.0", "")
	cores := map[string]corePrograms{
		"upgrade":      core(t, "0.27.3", ""),
		"port-mapping": core(t, "1.11.0", "USE_SSL_SOCKET,ENABLE_PORT_MAPPING_ISOLATOR,WITH_NETWORK_ISOLATOR"),
	}
	started := map[string]int{}
	for _, name := range examples.Names() {
		text, err := fs.ReadFile(examples.FS, name+"/main.cf.hcl")
		if err != nil {
			t.Fatal(err)
		}
		// Skip examples with a framework: the framework must answer before everything is
		// written, and hosts in memory don't run any.
		hasFramework := regexp.MustCompile(`(?m)^(marathon|metronome) "`).Match(text) ||
			name == "quickstart" || name == "production"
		if !regexp.MustCompile(`(?m)^mesos "`).Match(text) || hasFramework {
			continue
		}
		t.Run(name, func(t *testing.T) {
			o := eval.Options{Dir: filepath.Join(root, "examples", name), Providers: all.Providers()}
			for k, v := range exampleVariables[name] {
				o.Vars = append(o.Vars, eval.Var{Name: k, Value: v})
			}
			if strings.Contains(string(text), `variable "secret"`) {
				o.Vars = append(o.Vars, eval.Var{Name: "secret", Value: strings.Repeat("sesame-", 5)})
			}
			if name == "small" {
				o.Vars = append(o.Vars, eval.Var{Name: "mesos_deb", Value: usual.deb})
			}
			core, special := cores[name]
			if !special {
				core = usual
			}
			hosts := written(t, o, core)
			seen := map[string]bool{}
			for _, n := range slices.Sorted(maps.Keys(hosts)) {
				h := hosts[n]
				for _, service := range []string{"mesos-master", "mesos-slave", "mesos-agent"} {
					if h.Services[service].Active != "active" {
						continue
					}
					started[service]++
					// Hosts of a group only differ in their names and addresses, so one of them
					// is enough.
					like := service + ownNames.ReplaceAllString(contents(h), "…")
					if seen[like] {
						continue
					}
					seen[like] = true
					// A quiet daemon doesn't say that it has started.
					maps.DeleteFunc(h.Files, func(p string, _ conformance.Node) bool {
						return strings.TrimPrefix(path.Base(p), "?") == "quiet"
					})
					out, accepted := startOn(t, h, core, service, nil)
					if !accepted {
						t.Errorf("%s on %s is refused:\n%s", service, n, out)
					}
				}
			}
			if len(seen) == 0 {
				t.Error("no daemon is to run")
			}
		})
	}
	if started["mesos-master"] < 20 || started["mesos-slave"] < 20 {
		t.Errorf("few daemons were looked at: %v", started)
	}
	t.Run("what is wrong is refused", func(t *testing.T) {
		hosts := written(t, eval.Options{Dir: filepath.Join(root, "examples", "attributes"), Providers: all.Providers(),
			Disposable: true}, usual)
		for file, said := range map[string]string{
			"/etc/mesos-slave/work_dir.dpkg-dist":     "Failed to load unknown flag 'work_dir.dpkg-dist'",
			"/etc/mesos-slave/log_dir":                "Flag 'log_dir' is already loaded via name 'log_dir'",
			"/etc/mesos-slave/recovery_timeout":       "Failed to load flag 'recovery_timeout'",
			"/etc/mesos-slave/isolation":              "Unknown or unsupported isolator 'cgroups/teeth'",
			"/etc/mesos-slave/credential":             "credential",
			"/etc/mesos-slave/reconfiguration_policy": "Unknown option for 'reconfiguration_policy' flag",
		} {
			content := map[string]string{"isolation": "cgroups/teeth", "credential": "/etc/mesos/nothing.json"}[path.Base(file)]
			out, accepted := startOn(t, hosts["a1"], usual, "mesos-slave", map[string]string{file: content})
			if accepted || !strings.Contains(out, said) {
				t.Errorf("%s: accepted %v, and it did not say %q:\n%s", file, accepted, said, out)
			}
		}
	})
}

// core builds the doubles of a version, and reads the files of its package.
func core(t *testing.T, version, options string) corePrograms {
	t.Helper()
	deb, err := standin.BuildDeb(t.Context(), standin.Options{Version: version, BuildOptions: options, OutDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	return unpacked(t, version, deb, "/usr/sbin")
}

// unpacked reads a package whose daemons are in the directory programs.
func unpacked(t *testing.T, version, deb, programs string) corePrograms {
	t.Helper()
	dir := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), "dpkg-deb", "-x", deb, dir).CombinedOutput(); err != nil {
		t.Fatalf("dpkg-deb: %v %s", err, out)
	}
	c := corePrograms{version: version, deb: deb, programs: filepath.Join(dir, programs),
		files: map[string]conformance.Node{}}
	err := filepath.WalkDir(dir, func(p string, e fs.DirEntry, err error) error {
		to := strings.TrimPrefix(p, dir)
		if err != nil || to == "" || path.Dir(to) == programs && path.Base(to) != "mesos-init-wrapper" {
			return err
		}
		n := conformance.Node{Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root"}
		if e.IsDir() {
			n.Kind, n.Mode = steps.Dir, 0o755
		} else {
			b, err := os.ReadFile(p)
			if err != nil {
				return err
			}
			n.Content = string(b)
		}
		if path.Base(to) == "mesos-init-wrapper" {
			n.Mode = 0o755
		}
		c.files[to] = n
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// written applies a configuration to hosts in memory, and returns them.
func written(t *testing.T, o eval.Options, core corePrograms) conformance.Hosts {
	t.Helper()
	res, ds := eval.Load(o)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	hosts := conformance.Hosts{}
	for n := range res.Hosts {
		h := conformance.NewHost()
		h.Now = time.Now() // plans check the dates of the examples' certificates
		dir := conformance.Node{Kind: steps.Dir, Mode: 0o755, Owner: "root", Group: "root"}
		file := conformance.Node{Kind: steps.Regular, Mode: 0o755, Owner: "root", Group: "root"}
		for _, p := range []string{"/etc/default", "/etc/yum.repos.d", "/etc/apt/preferences.d"} {
			h.Files[p] = dir
		}
		if strings.HasSuffix(o.Dir, "-centos") {
			h.System.ID, h.System.VersionID, h.System.Packages = "centos", "7", "yum"
		}
		h.Offers["mesos"], h.Offers["zookeeper"] = []string{core.version + "-2.0.1", core.version}, []string{"3.8.0-11"}
		h.Offers["docker-registry"] = []string{"2.8.2+ds1-1"}
		h.Offers["curl"], h.Offers["docker.io"] = []string{"7.88.1-10"}, []string{"20.10.24+dfsg1-1"}
		for _, row := range distro.Rows() {
			for _, n := range append(row.Build, row.Run...) {
				h.Offers[n] = []string{"1"}
			}
		}
		h.Offers["containernetworking-plugins"] = []string{"1.1.1-1"}
		h.PackageFiles["0000000000000000000000000000000000000000000000000000000000000000"] = conformance.PackageFile{Name: "mesos", Version: "1.11.0-1"}
		h.PackageFiles[fixture.Digest(t, core.deb)] = conformance.PackageFile{Name: "mesos", Version: core.version + "-2.0.1"}
		h.Brings["mesos"] = conformance.Brought{Files: core.files, Services: map[string]conformance.Service{
			"mesos-master": {Active: "inactive", Enabled: "enabled"}, "mesos-slave": {Active: "inactive", Enabled: "enabled"},
		}}
		h.Offers["aventer-mesos"] = []string{"1.11.0-0.9.0.debian12", "1.11.0-0.9.0"}
		h.Brings["aventer-mesos"] = conformance.Brought{Files: core.files, Services: map[string]conformance.Service{
			"mesos-master": {Active: "inactive", Enabled: "disabled"},
			"mesos-agent":  {Active: "inactive", Enabled: "disabled"},
		}}
		h.Brings["zookeeper"] = conformance.Brought{Users: []string{"zookeeper"}, Files: map[string]conformance.Node{"/etc/zookeeper/conf": dir}}
		h.Brings["docker-registry"] = conformance.Brought{Files: map[string]conformance.Node{"/etc/docker": dir, "/etc/docker/registry": dir},
			Services: map[string]conformance.Service{"docker-registry": {Active: "inactive", Enabled: "enabled"}}}
		h.Brings["docker.io"] = conformance.Brought{Services: map[string]conformance.Service{"docker": {Active: "inactive", Enabled: "enabled"}}}
		h.Brings["containernetworking-plugins"] = conformance.Brought{Files: map[string]conformance.Node{"/usr/lib/cni/bridge": file, "/usr/lib/cni/host-local": file}}
		for _, p := range []string{"/usr/lib/mesos/modules/libfixed_resource_estimator.so", "/usr/lib/mesos/modules/libload_qos_controller.so"} {
			h.Files[p] = file
		}
		h.Outputs["docker image inspect 'registry.example.com/mesos:1.11.0' >/dev/null 2>&1"] = func(*conformance.Host) steps.OutputFact { return steps.OutputFact{} }
		const engine = "{ [ ! -d /run/systemd/system ] || systemctl is-active --quiet docker; } && " +
			"docker -H unix:///var/run/docker.sock ps --format '{{.Names}}'"
		h.Outputs[engine] = func(*conformance.Host) steps.OutputFact { return steps.OutputFact{} }
		h.Remote, h.Awaited = well, attrtest.NewAgent
		hosts[n] = h
	}
	// A package's script removes some files on real hosts. Hosts in memory still have them
	// until clusterform runs again.
	for n := range 3 {
		p, made := planner.Make(context.Background(), res.Desired, hosts, plan.Options{})
		if made.HasErrors() {
			t.Fatal(made)
		}
		for _, it := range p.Items {
			if c := it.Spec.Claim(); c.Kind == "build" { // pretend that the build has finished
				h := hosts[it.Lane]
				h.Files[c.ID] = h.Files["/etc/default"]
				h.Files[c.ID+"/debian-12-amd64.tar.gz"] = conformance.Node{Kind: steps.Regular, Content: "packed"}
				h.Files[c.ID+"/debian-12-amd64.tar.gz.sha256"] = conformance.Node{Kind: steps.Regular, Content: "packed"}
			}
		}
		_, ds = apply.Walk(context.Background(), p, hosts, apply.Options{})
		// Ignore errors about the state that masters keep in their registry: no master answers,
		// and it isn't a file.
		ds = slices.DeleteFunc(ds, func(d diag.Diagnostic) bool {
			return strings.Contains(d.Detail, ".role[") || strings.Contains(d.Detail, ".reservation[")
		})
		if n > 0 && !ds.HasErrors() {
			return hosts
		}
	}
	t.Fatal(ds)
	return nil
}

// ownNames matches the names and addresses in which hosts of a group differ.
var ownNames = regexp.MustCompile(`10\.0\.\d+\.\d+|m\d\.example\.com`)

// daemonFiles are paths that say how the daemons start.
var daemonFiles = regexp.MustCompile(`^(/etc/mesos|/etc/default/mesos|/usr/local/libexec/clusterform|/usr/bin/mesos-init-wrapper$|/etc/systemd/system/mesos)`)

func contents(h *conformance.Host) string {
	var b strings.Builder
	for _, p := range slices.Sorted(maps.Keys(h.Files)) {
		if daemonFiles.MatchString(p) {
			fmt.Fprintf(&b, "%s %v\n%s\n", p, h.Files[p].Kind, h.Files[p].Content)
		}
	}
	return b.String()
}

// well answers as running daemons do.
func well(h *conformance.Host, q plan.Query) any {
	up := func(s string) bool { return h.Services[s].Active == "active" }
	switch q := q.(type) {
	case steps.TCP:
		if up("zookeeper") {
			return steps.TCPFact{Open: true, Answer: []byte("Mode: " + mode(h) + "\n")}
		}
	case steps.Ask:
		if up("mesos-master") && q.Path == "/version" {
			return steps.HTTPFact{Status: 200, Body: []byte("{}")}
		}
	case steps.HTTP:
		switch {
		case strings.Contains(q.URL, ":5050/") && up("mesos-master"):
			_, others, _ := strings.Cut(h.Files["/etc/mesos/zk"].Content, ",")
			lead := 1
			if u, err := url.Parse(q.URL); err == nil && strings.Contains(others, u.Hostname()+":") {
				lead = 0
			}
			return steps.HTTPFact{Status: 200, Body: fmt.Appendf(nil, `{"master/elected":%d,"registrar/log/recovered":1}`, lead)}
		case strings.Contains(q.URL, ":5051/") && (up("mesos-slave") || up("mesos-agent")):
			return steps.HTTPFact{Status: 200, Body: []byte(`{"slave/registered":1.0,"slave/recovery_errors":0.0,"slave/tasks_running":0.0}`)}
		}
	}
	return nil
}

// mode is what a ZooKeeper server says of itself: the one with the highest number
// leads.
func mode(h *conformance.Host) string {
	ids := regexp.MustCompile(`(?m)^server\.(\d+)=`).FindAllStringSubmatch(h.Files["/etc/zookeeper/conf/zoo.cfg"].Content, -1)
	if len(ids) < 2 {
		return "standalone"
	}
	own, _ := strconv.Atoi(strings.TrimSpace(h.Files["/etc/zookeeper/conf/myid"].Content))
	for _, id := range ids {
		if n, _ := strconv.Atoi(id[1]); n > own {
			return "follower"
		}
	}
	return "leader"
}

// startScript is the wrapper that clusterform writes for programs without one.
const startScript = "/usr/local/libexec/clusterform-mesos"

// ready is what a daemon logs when it has passed all its checks.
var ready = map[string][]string{
	"mesos-master": {"Joining the ZK group", "Elected as the leading master!"},
	"mesos-slave":  {"Finished recovery"},
	"mesos-agent":  {"Finished recovery"},
}

// startOn starts a daemon with the files of a host and some more. The daemon runs in its own
// namespaces over this machine's file system, which it doesn't change. startOn returns what the
// daemon printed, and whether it passed its checks.
func startOn(t *testing.T, h *conformance.Host, core corePrograms, service string, more map[string]string) (string, bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	command := "/usr/bin/mesos-init-wrapper " + strings.TrimPrefix(service, "mesos-")
	for line := range strings.Lines(h.Files["/etc/systemd/system/"+service+".service"].Content) {
		if c, ok := strings.CutPrefix(line, "ExecStart="); ok {
			command = c
		}
	}
	var address string
	for _, ip := range []string{h.Files["/etc/"+service+"/ip"].Content, h.Files["/etc/mesos-master/ip"].Content} {
		if address == "" {
			address = strings.TrimSpace(ip)
		}
	}
	if address == "" {
		t.Fatalf("%s has no address", service)
	}
	cmd := exec.CommandContext(ctx, "unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "sh", "-ec", enter, "enter", address, core.programs, command)
	cmd.Stdin = archiveOf(t, h, more)
	cmd.Cancel = func() error { return cmd.Process.Kill() }
	cmd.WaitDelay = 2 * time.Second
	out := &said{for_: ready[service], cancel: cancel}
	cmd.Stdout, cmd.Stderr = out, out
	err := cmd.Run()
	text, heard := out.end()
	if heard {
		return text, true
	}
	return fmt.Sprintf("%s%v", text, err), false
}

// enter makes the host: a layer in memory over this machine's files, with the
// programs of the core and an engine that runs containers as plain processes.
const enter = `address=$1 programs=$2 command=$3
w=$(mktemp -d)
mount -t tmpfs -o mode=755 tmpfs "$w"
mkdir "$w/up" "$w/work" "$w/root" && tar -xf - -C "$w/up"
mkdir -p "$w/up/usr/sbin" "$w/up/doubles" "$w/up/run/systemd/system" "$w/up/sys/fs/cgroup/systemd" "$w/up/var/lib/mesos"
cp "$programs"/mesos-* "$w/up/usr/sbin/"
mkdir -p "$w/up/usr/bin" && ln -sf /usr/sbin/mesos-master /usr/sbin/mesos-agent "$w/up/usr/bin/"
cat >"$w/up/doubles/docker" <<'END'
#!/bin/bash
[ "$1" = run ] || exit 0
while [ $# -gt 0 ]; do
  [ "$1" != --entrypoint ] || break
  shift
done
program=$2 image=$3
shift 3
exec "/usr/sbin/$program" "$@"
END
chmod 755 "$w/up/doubles/docker"
prefix=$(sed -n "s/^prefix='\(.*\)'\$/\1/p" "$w/up` + startScript + `" 2>/dev/null || :)
[ -z "$prefix" ] || { mkdir -p "$w/up$prefix" && ln -sfn /usr/sbin "$w/up$prefix/sbin"; }
mount -t overlay overlay -o "lowerdir=/,upperdir=$w/up,workdir=$w/work" "$w/root"
mount --bind /dev "$w/root/dev"
mount -t proc proc "$w/root/proc"
ip link set lo up
ip addr add "$address/32" dev lo
export PATH=/doubles:/usr/sbin:/usr/bin:/sbin:/bin
exec chroot "$w/root" $command`

// archiveOf packs what was written on a host.
func archiveOf(t *testing.T, h *conformance.Host, more map[string]string) *bytes.Buffer {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	put := func(name string, n conformance.Node) {
		head := &tar.Header{Name: strings.TrimPrefix(name, "/"), Mode: int64(n.Mode), Size: int64(len(n.Content))}
		switch n.Kind {
		case steps.Dir:
			head.Typeflag, head.Name = tar.TypeDir, head.Name+"/"
		case steps.Symlink:
			head.Typeflag, head.Linkname = tar.TypeSymlink, n.Target
		}
		if err := w.WriteHeader(head); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write([]byte(n.Content)); err != nil {
			t.Fatal(err)
		}
	}
	for _, p := range slices.Sorted(maps.Keys(h.Files)) {
		// The wrapper sends the daemon's output to the system log unless this file exists.
		if ok, _ := path.Match("/etc/mesos-*", p); ok && h.Files[startScript].Kind != steps.Regular {
			put(p+"/?no-logger", conformance.Node{Kind: steps.Regular, Mode: 0o644})
		}
		if daemonFiles.MatchString(p) {
			put(p, h.Files[p])
		}
	}
	for p, content := range more {
		put(p, conformance.Node{Kind: steps.Regular, Mode: 0o644, Content: content})
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return &b
}

// said collects the output of a process, and stops the process when it has printed one of the
// expected texts.
type said struct {
	mu     sync.Mutex
	b      bytes.Buffer
	for_   []string
	heard  bool
	cancel func()
}

func (s *said) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.b.Write(p)
	if !s.heard && slices.ContainsFunc(s.for_, func(w string) bool { return strings.Contains(s.b.String(), w) }) {
		s.heard = true
		s.cancel()
	}
	return len(p), nil
}

func (s *said) end() (string, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.b.String(), s.heard
}
