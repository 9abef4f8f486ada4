package images

import (
	"strings"
	"testing"

	"github.com/moby/buildkit/client/llb"
	"github.com/moby/buildkit/solver/pb"
	ocispecs "github.com/opencontainers/image-spec/specs-go/v1"

	"github.com/clusterform/clusterform/images/take"
)

// TestAccounts adds users and groups to an image that has some, and to one that has none.
func TestAccounts(t *testing.T) {
	uid := 1000
	account := func(a Account) Step {
		return Step{At: at(3), Copy: &Copy{From: Origin{Kind: FromAccount}, To: "/etc/passwd", Account: &a}}
	}
	for name, c := range map[string]struct {
		there, account Account
		files          map[string]string
		passwd, group  string
		bad            string
	}{
		"from scratch": {account: Account{Name: "app", UID: &uid, GID: 1000, Home: "/home/app"},
			passwd: "root:x:0:0:root:/root:/sbin/nologin\napp:x:1000:1000::/home/app:/sbin/nologin\n", group: "root:x:0:\napp:x:1000:\n"},
		"to others": {account: Account{Name: "app", UID: &uid, GID: 5, Shell: "/bin/sh", Groups: []string{"tty", "www"}},
			files:  map[string]string{"/etc/passwd": "app:x:1:1::/:/old\nlast:x:2:2::/:/x", "/etc/group": "tty:x:5:\nwww:x:33:last\n"},
			passwd: "app:x:1000:5::/:/bin/sh\nlast:x:2:2::/:/x\n", group: "tty:x:5:app\nwww:x:33:last,app\n"},
		"a group":       {account: Account{Name: "app", GID: 7}, group: "root:x:0:\napp:x:7:\n"},
		"unknown group": {account: Account{Name: "app", UID: &uid, GID: 1000, Groups: []string{"www"}}, bad: `no group "www"`},
	} {
		r := &Recipe{Addr: "image.web", Stages: []*Stage{{From: Origin{Kind: FromScratch}, Steps: []Step{account(c.account)}}}}
		g := NewGraph(amd64, bases, nameOnly)
		g.Read = func(_ llb.State, _ ocispecs.Platform, path string) ([]byte, error) { return []byte(c.files[path]), nil }
		if c.bad != "" {
			if _, err := g.Image(r, amd64); err == nil || !strings.Contains(err.Error(), c.bad) {
				t.Errorf("%s: %v", name, err)
			}
			continue
		}
		got := map[string]string{}
		for _, a := range solveWith(t, g, r, amd64).files() {
			if f := a.GetMkfile(); f != nil {
				got[f.Path] = string(f.Data)
			}
		}
		if got["/etc/passwd"] != c.passwd || got["/etc/group"] != c.group {
			t.Errorf("%s: %q", name, got)
		}
	}
}

// TestWorkdirOfTakenUser: workdir belongs to the user that a take step gives to the image.
func TestWorkdirOfTakenUser(t *testing.T) {
	step := Step{Copy: &Copy{From: registry("a:1"), Take: &take.Request{With: take.Names{List: []string{"user"}}}}}
	r := &Recipe{Addr: "image.web", Stages: []*Stage{{Workdir: "/work", Steps: []Step{step}}}}
	b := &built{state: llb.Scratch()}
	NewGraph(amd64, nil, nameOnly).enter(r, r.Final(), b)
	def, err := b.state.File(b.withApp(nil)).Marshal(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var op pb.Op
	if err := op.UnmarshalVT(def.Def[0]); err != nil {
		t.Fatal(err)
	}
	if m := op.GetFile().Actions[0].GetMkdir(); m.Owner.GetUser().GetByID() != 65532 {
		t.Errorf("%s belongs to %v", m.Path, m.Owner)
	}
}

// TestWorkdirOfAccount: workdir belongs to a user that a later step of a scratch image makes.
func TestWorkdirOfAccount(t *testing.T) {
	uid := 1000
	r := &Recipe{Addr: "image.web", Config: Config{User: "app"}, Stages: []*Stage{{From: Origin{Kind: FromScratch}, Workdir: "/work",
		Steps: []Step{{Copy: &Copy{From: Origin{Kind: FromAccount}, To: "/etc/passwd", Account: &Account{Name: "app", UID: &uid, GID: 50}}}}}}}
	for _, a := range solve(t, r, amd64).files() {
		if m := a.GetMkdir(); m != nil && m.Path == "/work" {
			if u, g := m.Owner.GetUser().GetByID(), m.Owner.GetGroup().GetByID(); u != 1000 || g != 50 {
				t.Errorf("it belongs to %d:%d", u, g)
			}
			return
		}
	}
	t.Error("it isn't made")
}

func TestTmpIsMadeBeforeItsUse(t *testing.T) {
	tmp := Step{Copy: &Copy{Take: &take.Request{With: take.Names{List: []string{"tmp"}}}}}
	file := Step{Copy: &Copy{To: "/tmp/seed"}}
	for name, c := range map[string]struct {
		stage Stage
		first bool
	}{
		"workdir":       {Stage{Workdir: "/tmp", Steps: []Step{tmp}}, true},
		"earlier copy":  {Stage{Steps: []Step{file, tmp}}, true},
		"later copy":    {Stage{Workdir: "/tmpl", Steps: []Step{tmp, file}}, false},
		"not asked for": {Stage{Workdir: "/tmp"}, false},
	} {
		b := &built{state: llb.Scratch()}
		NewGraph(amd64, nil, nameOnly).enter(&Recipe{Stages: []*Stage{&c.stage}}, &c.stage, b)
		if first := b.config.History[0].CreatedBy; strings.HasSuffix(first, "make directory /tmp") != c.first {
			t.Errorf("%s: the first step is %q", name, first)
		}
	}
}
