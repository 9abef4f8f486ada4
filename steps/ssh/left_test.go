package ssh

import (
	"os"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

// openLeft opens a host that only a ledger remembers, with the present and the recorded user.
func openLeft(t *testing.T, s *sshd, present, recorded string) (plan.Lane, error) {
	left := s.target()
	left.Name, left.Address, left.Port, left.User = "", "", 1, present
	l := New(nil, Options{Name: "t", Left: left})
	t.Cleanup(l.Close)
	l.Join("gone", plan.MemberRef{Address: "127.0.0.1", Port: s.port, User: recorded})
	return l.Open(testContext(t), "gone")
}

// A host that only a ledger remembers is reached at the ledger's address and port, with the present login
// or else as the ledger's user.
func TestJoin(t *testing.T) {
	s := startSSHD(t, "")
	for _, users := range [][2]string{{"root", "no-such-colleague"}, {"no-such-operator", "root"}} {
		lane, err := openLeft(t, s, users[0], users[1])
		if err != nil {
			t.Fatalf("%v: %v", users, err)
		}
		if _, err := lane.Read(testContext(t), nil); err != nil {
			t.Errorf("%v: %v", users, err)
		}
	}
	_, err := openLeft(t, s, "no-such-operator", "no-such-colleague")
	wantText(t, err, "no-such-operator", "The login of the last apply failed too", "no-such-colleague")
}

// A present login that has fewer rights than the recorded one isn't used.
func TestJoinWithoutSudo(t *testing.T) {
	if _, err := os.Stat("/usr/bin/sudo"); err != nil {
		t.Skip("sudo is not installed")
	}
	user := testUser(t, "Zaq1-pass word")
	lane, err := openLeft(t, startSSHD(t, ""), user, "root")
	if err != nil {
		t.Fatal(err)
	}
	if got := output(t, lane, "id -un"); got != "root" {
		t.Errorf("commands run as %s", got)
	}
}

func TestLoginOfAHostWithoutADefaultBlock(t *testing.T) {
	team, old := Target{User: "ann", ConfigFile: "team"}, Target{User: "admin", ConfigFile: "old"}
	for _, c := range []struct {
		blocks         []Target
		recorded, want string
	}{
		{[]Target{team}, "ann", "team"},
		{[]Target{team}, "bob", "team"},
		{[]Target{team}, "", ""},
		{[]Target{old, team}, "ann", "team"},
		{[]Target{old, team}, "bob", ""},
	} {
		l := New(nil, Options{Name: "t", OtherLogins: c.blocks})
		l.Join("gone", plan.MemberRef{Address: "127.0.0.1", User: c.recorded})
		if got := l.targets["gone"].ConfigFile; got != c.want {
			t.Errorf("%d blocks, and the user %q: got the block %q", len(c.blocks), c.recorded, got)
		}
		l.Close()
	}
}
