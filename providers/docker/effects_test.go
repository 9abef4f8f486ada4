package docker

import (
	"fmt"
	"path"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/maintenance"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// site is a host whose engine a configuration has installed.
type site struct {
	*testing.T
	hosts   conformance.Hosts
	options plan.Options
}

func engineWith(body string) string { return "docker \"main\" {\non = host.a\n" + body + "\n}\n" }

var plainEngine = &Engine{Socket: DefaultSocket, service: defaultService}

func newSite(t *testing.T, blocks string) site {
	s := site{T: t, hosts: conformance.Hosts{"a": conformance.NewHost()}}
	withEngine(s.hosts)
	s.hosts = conformance.Killed(t, s.desired(blocks), s.hosts)
	return s
}

func (s site) desired(blocks string) *plan.Desired {
	res, ds := conformance.Evaluate(s.T, s.TempDir(), all(), map[string]string{"a": "a"}, blocks)
	if ds.HasErrors() {
		s.Fatal(ds)
	}
	return res.Desired
}

func (s site) prints(q steps.Output, text string) {
	s.hosts["a"].Outputs[q.Script] = func(*conformance.Host) steps.OutputFact {
		return steps.OutputFact{Stdout: []byte(text)}
	}
}

func (s site) write(file, text string) {
	files := s.hosts["a"].Files
	files[file] = conformance.Node{Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root", Content: text}
	for dir := path.Dir(file); files[dir].Kind == ""; dir = path.Dir(dir) {
		files[dir] = conformance.Node{Kind: steps.Dir, Mode: 0o755}
	}
}

// plans checks the effects of a plan that need consent.
func (s site) plans(blocks, want string) {
	s.Helper()
	d := s.desired(blocks)
	if s.options.Maintenance != "" {
		d = maintenance.Request{Operation: s.options.Maintenance, Reboot: maintenance.Always,
			Hosts: []string{"a"}}.Desired(d)
	}
	p, _ := planner.Make(s.Context(), d, s.hosts, s.options)
	var names []string
	for _, it := range p.Items {
		for _, e := range it.Change.Effects {
			if e.Needs != "" {
				names = append(names, e.Name())
			}
		}
	}
	if got := strings.Join(names, "; "); got != want {
		s.Errorf("%s\nhas the effects %q, want %q", blocks, got, want)
	}
}

func TestSettingsByHand(t *testing.T) {
	s := newSite(t, engineWith(`daemon = { debug = true }`))
	s.plans(engineWith(`daemon = {}`), "")
	s.write(settingsPath, `{"mtu": 1400, "log-opts": {"max-size": "1m", "tag": "a"}, "dns": ["1", "2"]}`)
	s.plans(engineWith(`daemon = { mtu = 1300, log-opts = { max-size = "1m" }, dns = ["1"] }`),
		"drops dns; drops log-opts.tag")

	s = newSite(t, engineWith(""))
	s.prints(plainEngine.foreignOptions(), "dockerd -H fd:// -H tcp://127.0.0.1:2375 --mtu 1400 -D --icc=false")
	s.plans(engineWith("options = [\"--debug\"]\ndaemon = { mtu = 1400 }"), "drops --host; drops --icc=false")
}

func TestSocketLosesItsProtection(t *testing.T) {
	const (
		listen   = "listen = [\"tcp://0.0.0.0:2376\"]\n"
		verified = "daemon = { tlsverify = true }"
		exposed  = "exposes the TCP socket of Docker"
	)
	s := newSite(t, engineWith(listen+verified))
	s.prints(steps.Output{Script: plainEngine.commandLine()}, "dockerd -H fd:// -H tcp://0.0.0.0:2376")
	s.plans(engineWith(listen+"daemon = { tls = true }"), exposed)
	s.plans(engineWith(listen), exposed)
	s.plans(engineWith(listen+"daemon = {}\noptions = [\"--tlsverify\"]"), "")
	s.plans(engineWith("daemon = {}"), "")

	s = newSite(t, engineWith(`daemon = { authorization-plugins = ["opa"] }`))
	s.plans(engineWith("daemon = {}"), "exposes the API of Docker")
}

func TestDataRoot(t *testing.T) {
	const moved = `daemon = { data-root = "/srv/docker" }`
	s := newSite(t, engineWith(""))
	s.plans(engineWith(moved), "")
	s.plans("", "")
	s.prints(root{dir: defaultRoot}.contents(), "volumes/orders/\n")
	for _, body := range []string{moved, `options = ["--data-root=/srv"]`, `daemon = { userns-remap = "default" }`} {
		s.plans(engineWith(body), "leaves behind /var/lib/docker")
	}
	s.write(defaultRoot+"/volumes/orders/_data/table", "1")
	s.options.Destroy = true
	s.plans(engineWith(""), "deletes the volume orders")

	s = newSite(t, engineWith(moved))
	s.prints(settingsText, `{"data-root": "/srv/docker"}`)
	s.prints(root{dir: "/srv/docker"}.contents(), "volumes/orders/\n")
	s.plans(engineWith(""), "leaves behind /srv/docker")
	s.write(defaultRoot+"/swarm/raft/wal", "1")
	s.plans("", "deletes /var/lib/docker/swarm/raft")
}

func TestEngineOutlivesItsBlock(t *testing.T) {
	file := lostSettings{plan.Claim{ID: settingsPath}}
	facts := plan.Facts{
		settingsText.Key():                        steps.OutputFact{Stdout: []byte(`{"data-root": "/srv/docker"}`)},
		root{dir: "/srv/docker"}.contents().Key(): steps.OutputFact{Stdout: []byte("volumes/orders/\n")},
	}
	q := &plan.Inquiry{Known: map[string]plan.Facts{"a": facts}, Missing: map[string][]plan.Query{}}
	if effects := file.Effects(q, "a"); len(effects) == 0 || effects[0].Needs != plan.AllowDataLoss {
		t.Errorf("the engine loses its data-root with the effects %v", effects)
	}
}

func TestContainersNameTheirData(t *testing.T) {
	web := func(body string) string {
		return "container \"web\" {\non = host.a\nengine = docker.main\nimage = \"web:1\"\n" + body + "\n}"
	}
	const volume = `volumes = ["orders:/data"]`
	s := newSite(t, engineWith("")+web(volume))
	s.write("/srv/volume/table", "1")
	runs := func(autoRemove bool, volume string) {
		s.prints(plainEngine.inspect(), fmt.Sprintf(`{"Name":"/container-web","Running":true,"AutoRemove":%t,`+
			`"Mounts":[{"Name":%q,"Source":"/srv/volume","Destination":"/data","RW":true}]}`, autoRemove, volume))
	}
	updated := engineWith("") + web(volume+"\ncommand = [\"new\"]")
	runs(true, "orders")
	s.plans(updated, "")
	s.plans(engineWith("")+web(""), "leaves behind the volume orders")
	runs(false, "orders")
	s.plans(updated, "deletes the container container-web")
	runs(true, strings.Repeat("0", 64))
	const deletes = "deletes the data in /data of the container container-web"
	s.plans(updated, deletes)
	s.plans(engineWith("daemon = {}")+web(volume), deletes)
	s.options.Maintenance = maintenance.Reboot
	s.plans(updated, deletes)
	s.options.Maintenance = maintenance.Drain
	s.plans(updated, "")
}

func TestLiveRestoreOfOldEngines(t *testing.T) {
	s := newSite(t, engineWith(`daemon = { live-restore = true }`))
	s.write("/srv/volume/table", "1")
	s.prints(plainEngine.inspect(), `{"Name":"/import","Running":true,"AutoRemove":true,"Mounts":[{"Name":"`+
		strings.Repeat("0", 64)+`","Source":"/srv/volume","Destination":"/data"}]}`)
	for version, want := range map[string]string{
		"20.10.24": "deletes the data in /data of the container import", "26.1.5": "",
	} {
		s.prints(plainEngine.info("ServerVersion"), version)
		s.plans(engineWith(`daemon = { live-restore = true, debug = true }`), want)
	}
}

func TestStorageDriver(t *testing.T) {
	s := newSite(t, engineWith(""))
	s.prints(plainEngine.info("Driver"), "overlay2\n")
	s.plans(engineWith(`daemon = { storage-driver = "zfs" }`), "")
	s.prints(plainEngine.inspect(), `{"Name":"/wiki"}`)
	s.plans(engineWith(`daemon = { storage-driver = "overlay2" }`), "")
	for _, body := range []string{`daemon = { storage-driver = "zfs" }`, `options = ["--storage-driver=vfs"]`,
		`daemon = { features = { containerd-snapshotter = true } }`} {
		s.plans(engineWith(body), "leaves behind the container wiki")
	}
}

func TestOptionsWithoutASocketUnit(t *testing.T) {
	for _, c := range []struct {
		version, unit string
		refused       bool
	}{{"18.06.3", "none", true}, {"18.06.3", "", false}, {"20.10.5", "none", false}} {
		s := site{T: t, hosts: conformance.Hosts{"a": conformance.NewHost()}}
		s.hosts["a"].Offers[debianPackage] = []string{c.version}
		s.prints(steps.Output{Script: minimum.DockerOptions.Where}, c.unit)
		d := s.desired(engineWith(fmt.Sprintf("version = %q\noptions = [\"--debug\"]", c.version)))
		_, ds := planner.Make(t.Context(), d, s.hosts, plan.Options{})
		if strings.Contains(fmt.Sprint(ds), "needs Docker 18.09 or later for listen") != c.refused {
			t.Errorf("%+v: %v", c, ds)
		}
	}
}

func TestUnreadEngineNeedsConsent(t *testing.T) {
	q := &plan.Inquiry{Missing: map[string][]plan.Query{}}
	for needs, effects := range map[string][]plan.Effect{
		plan.AllowDataLoss: plainEngine.containerEffects(q, "a", nil),
		plan.AllowAccess:   plainEngine.accessEffects(q, "a"),
	} {
		if len(effects) != 1 || effects[0].Needs != needs {
			t.Errorf("want an effect that needs %s, got %+v", needs, effects)
		}
	}
}

func TestRollbackLosesAProtection(t *testing.T) {
	guarded := engineWith(`daemon = { authorization-plugins = ["opa"], debug = true }`)
	for earlier, want := range map[string]string{
		"":            "exposes the API of Docker",
		"daemon = {}": "exposes the API of Docker",
		`daemon = { authorization-plugins = ["opa"] }`: "",
	} {
		s := newSite(t, engineWith(earlier))
		s.hosts = conformance.Killed(t, s.desired(guarded), s.hosts)
		s.options.Rollback = true
		s.plans(guarded, want)
	}
}

func TestRestartStartsAStoppedContainer(t *testing.T) {
	const containers = `{"Name":"/admin","Restart":"always"}` + "\n" + `{"Name":"/old","Restart":"unless-stopped"}`
	facts := plan.Facts{plainEngine.inspect().Key(): steps.OutputFact{Stdout: []byte(containers)}}
	q := &plan.Inquiry{Known: map[string]plan.Facts{"a": facts}, Missing: map[string][]plan.Query{}}
	effects := plainEngine.Interruption("a").Effects(q, "a")
	if len(effects) != 1 || effects[0].Name() != "opens the ports of the stopped container admin" {
		t.Errorf("the effects are %+v", effects)
	}
}

func TestContainerSharesAVolume(t *testing.T) {
	db := inspected{Name: "db", Running: true, Mounts: []mounted{{Name: "orders", Source: "/srv/volume", RW: true}}}
	for volume, want := range map[string]int{"orders:/data": 1, "orders:/data:ro": 0, "other:/data": 0} {
		if effects := (replacement{arguments: []string{volume}}).sharedWith(db); len(effects) != want {
			t.Errorf("%s has the effects %+v", volume, effects)
		}
	}
}

func TestRestartNamesEachContainer(t *testing.T) {
	var fixed attachment
	fixed.IPAMConfig.IPv4Address = "172.18.0.2"
	for want, x := range map[string]inspected{
		"its fixed address":      {Restart: "always", Networks: map[string]attachment{"back": fixed}},
		"paused":                 {Restart: "always", Paused: true},
		"Docker deletes it":      {AutoRemove: true},
		"doesn't start it again": {Restart: "on-failure"},
		"stays down unless":      {Restart: "always", NetworkMode: "container:vpn"},
		"picks its host ports":   {Restart: "always", Ports: map[string][]binding{"80/tcp": {{}}}},
		"tmpfs":                  {Restart: "always", Ports: map[string][]binding{"80/tcp": {{HostPort: "80"}}}},
	} {
		if got := x.interruption(); !strings.Contains(got.Detail, want) {
			t.Errorf("%+v: got %v, want %q", x, got, want)
		}
	}
}

func TestRebootNamesTemporaryMounts(t *testing.T) {
	const container = `{"Name":"/web","Running":true,"Mounts":[{"Source":"/tmp/uploads"},{"Source":"/srv/web"}]}`
	facts := plan.Facts{plainEngine.inspect().Key(): steps.OutputFact{Stdout: []byte(container)}}
	effects := temporaryMounts{plainEngine}.Effects(&plan.Inquiry{Known: map[string]plan.Facts{"a": facts}}, "a")
	if len(effects) != 1 || effects[0].Name() != "deletes the files in /tmp/uploads of the container web" {
		t.Errorf("the effects are %+v", effects)
	}
}

func TestSilentHostLeavesEffectsAssumed(t *testing.T) {
	for _, finder := range []plan.Guard{plainEngine.Interruption("a"), managerState{defaultRoot}} {
		effects := finder.Effects(&plan.Inquiry{Missing: map[string][]plan.Query{}}, "a")
		if len(effects) != 1 || effects[0].Unread == "" {
			t.Errorf("%T has the effects %+v", finder, effects)
		}
	}
}
