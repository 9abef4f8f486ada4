package ssh

import (
	"errors"
	"testing"

	"github.com/clusterform/clusterform/plan/diag"
)

// The lock of a run that is gone is recognized by the programs above its shell: none of them
// serves connections. If the shell itself is gone, the run that the file names doesn't have the
// lock any more.
func TestHolderGone(t *testing.T) {
	report := func(programs string) string {
		return "held\n1000\n990\n" + programs + "\nrun command.a\n{\"who\":\"ops\",\"run\":\"r\"}\n42\n"
	}
	for programs, gone := range map[string]bool{" sh sudo": true, " sh": true, " sh sudo sshd sshd sshd": false, " sh sshd-session": false, " sh dropbear": false, "": false} {
		state, st := parseLock([]byte(report(programs)))
		if state != "held" || st.Gone != gone || st.Doing != "run command.a" || st.PID != 42 || st.Holder.Who != "ops" || (st.Holder.Run == "") != (programs == "") {
			t.Errorf("%q: %s %+v", programs, state, st)
		}
	}
}

// A host that is lost while it works ends the run as one that cannot be reached.
func TestLostHostIsUnreachable(t *testing.T) {
	if err := error(&LostError{Lane: "m1", Err: errors.New("cut")}); diag.KindOf(err) != diag.Unreachable {
		t.Errorf("%v", err)
	}
}
