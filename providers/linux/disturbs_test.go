package linux

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestServicesThatAScriptStops(t *testing.T) {
	for script, want := range map[string]string{
		"systemctl restart a":                              "a",
		"sudo /bin/systemctl -q try-restart 'a' b.service": "a b.service",
		"systemctl daemon-reload && systemctl stop a@1; b": "a@1",
		"systemctl restart --no-block a >log":              "a",
		"systemctl disable --now a":                        "a",
		"service a restart\n/etc/init.d/b stop":            "a b",
		"invoke-rc.d a stop":                               "a",
		"systemctl reload a; systemctl start b":            "",
		"systemctl disable a":                              "",
		"true # systemctl restart a":                       "",
		`systemctl restart "$a" 'b*' c@.service`:           "b*",
		"for s in a b; do systemctl restart $s; done":      "a b",
		"u=a; systemctl stop ${u}.service":                 "a.service",
		"systemctl reload-or-restart a":                    "a",
		"systemctl kill -s KILL a":                         "a",
		"systemctl --signal TERM kill a":                   "a",
		"systemctl freeze \\\n a":                          "a",
		"systemctl mask a --now":                           "a",
		"systemctl enable --now a":                         "",
		"systemctl -p MainPID show a":                      "",
		"systemctl status a.service b c":                   "",
		"service a force-reload 2>&1":                      "a",
		"service a status":                                 "",
		"echo service a is down":                           "",
	} {
		if got := strings.Join(stoppedByScript(script), " "); got != want {
			t.Errorf("%s: got %q, want %q", script, got, want)
		}
	}
}

// disturbsHere runs the commands that disturbs asks for on this machine. It has the running service zookeeper, whose
// process is that of the test.
func disturbsHere(spec plan.Spec, change plan.Change, part plan.Claim) bool {
	facts := plan.Facts{
		steps.Service{Name: "zookeeper"}.Key(): steps.ServiceFact{Active: "active", MainPID: os.Getpid()},
		steps.User{Name: "zookeeper"}.Key():    steps.UserFact{Exists: true, UID: os.Getuid()},
		steps.User{Name: "ann"}.Key():          steps.UserFact{Exists: true, UID: os.Getuid() + 1},
	}
	planned := plan.Planned{Resource: &plan.Resource{Lane: "h", Spec: spec}, Change: change}
	q := &plan.Inquiry{Known: map[string]plan.Facts{"h": facts}, Missing: map[string][]plan.Query{}}
	disturbs(q, planned, part)
	for _, missing := range q.Missing["h"] {
		if ask, is := missing.(steps.Output); is {
			said, _ := exec.Command("sh", "-c", ask.Script).Output()
			facts[ask.Key()] = steps.OutputFact{Stdout: said}
		}
	}
	return disturbs(q, planned, part)
}

var runningMember = Service{Name: "zookeeper", Running: On()}.Claim()

func TestPatternsMatchMembers(t *testing.T) {
	for pattern, want := range map[string]bool{"zookeeper*": true, "'*.service'": true, "zookeeper-*": false} {
		if got := disturbsHere(Command{Script: "systemctl restart " + pattern}, plan.Change{}, runningMember); got != want {
			t.Errorf("%s: got %v", pattern, got)
		}
	}
}

func TestMaskOfAMember(t *testing.T) {
	for name, want := range map[string]bool{"zookeeper.service": true, "other.service": false, "zookeeper.conf": false} {
		link := Symlink{Path: "/etc/systemd/system/" + name, Target: "/dev/null"}
		if got := disturbsHere(link, plan.Change{Action: plan.Create}, runningMember); got != want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestRemovalOfAMembersUser(t *testing.T) {
	for name, want := range map[string]bool{"zookeeper": true, "ann": false} {
		change := plan.Change{Action: plan.Delete, Ops: []plan.Operation{steps.UserDo{Name: name, Absent: true}}}
		if got := disturbsHere(User{Name: name, Absent: true}, change, runningMember); got != want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

// The links are those of Debian's package of ZooKeeper.
func TestLinksToAMembersFile(t *testing.T) {
	top := t.TempDir()
	at := func(name string) string { return filepath.Join(top, name) }
	if err := errors.Join(os.Mkdir(at("example"), 0o700), os.Mkdir(at("data"), 0o700),
		os.WriteFile(at("example/myid"), nil, 0o600), os.Symlink("example", at("alternative")),
		os.Symlink("alternative", at("conf")), os.Symlink("../conf/myid", at("data/myid")),
		os.Symlink("data", at("current"))); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		spec plan.Spec
		want bool
	}{
		{File{Path: at("example/myid")}, true},
		{File{Path: at("alternative/myid")}, true},
		{File{Path: at("data/myid")}, true},
		{Symlink{Path: at("alternative")}, true},
		{File{Path: at("myid")}, false},
		{File{Path: at("example/other")}, false},
		{Directory{Path: at("example")}, false},
		{Symlink{Path: at("current")}, false},
	} {
		if got := disturbsHere(c.spec, plan.Change{Action: plan.Update}, File{Path: at("conf/myid")}.Claim()); got != c.want {
			t.Errorf("%s: got %v", c.spec.Claim().ID, got)
		}
	}
}
