package entrypoint_test

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/clusterform/clusterform/images/entrypoint/rules"
)

// TestModeAndOwner: a server that starts as root and switches to another user can read
// what was filled in, and a template can say who else may.
func TestModeAndOwner(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("only root can give files away")
	}
	for name, start := range forms(t) {
		for _, c := range []struct {
			mode     uint32
			owner    string
			want     os.FileMode
			uid, gid uint32
		}{
			{0, "", 0o644, 0, 0},
			{0o600, "", 0o600, 0, 0},
			{0o640, "daemon:bin", 0o640, 1, 2},
			{0, "1234", 0o644, 1234, 0},
			{0, "1234:5678", 0o644, 1234, 5678},
		} {
			spec := one(t, "text")
			spec.Templates[0].Mode, spec.Templates[0].Owner = c.mode, c.owner
			for range 2 { // a container that is started again
				if _, stderr, status := run(start(t, spec, nil, "/bin/true")); status != 0 {
					t.Fatalf("%s: status %d: %s", name, status, stderr)
				}
				info, err := os.Stat(spec.Templates[0].Target)
				if err != nil {
					t.Fatal(err)
				}
				if st := info.Sys().(*syscall.Stat_t); info.Mode() != c.want || st.Uid != c.uid || st.Gid != c.gid {
					t.Errorf("%s, %o %q: the file has %v and belongs to %d:%d", name, c.mode, c.owner, info.Mode(), st.Uid, st.Gid)
				}
			}
		}
		spec := one(t, "text")
		spec.Templates[0].Owner = "no-such-user"
		_, stderr, status := run(start(t, spec, nil, "/bin/true"))
		if _, err := os.Stat(spec.Templates[0].Target); status != rules.StatusUnwritable || err == nil || !strings.Contains(stderr, "cannot give "+spec.Templates[0].Target+" to no-such-user") {
			t.Errorf("%s: an unknown owner: status %d, %v: %s", name, status, err, stderr)
		}
	}
}
