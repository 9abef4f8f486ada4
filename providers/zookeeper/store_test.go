package zookeeper

import (
	"os/exec"
	"strings"
	"testing"
)

func TestCopyHasTwoSnapshotsAndTheirLogs(t *testing.T) {
	for files, want := range map[string]string{
		"snapshot.f snapshot.ff snapshot.100000010.gz log.1 log.fe log.100 log.100000012 log.bak acceptedEpoch": "" +
			"acceptedEpoch snapshot.100000010.gz snapshot.ff log.100 log.100000012 log.fe",
		"snapshot.20 log.1 log.10 log.21": "snapshot.20 log.1 log.10 log.21", // the snapshot may be incomplete
		"log.1 log.2":                     "log.1 log.2",
	} {
		cmd := exec.Command("sh", "-ec", `export LC_ALL=C; mkdir from data log; data=$PWD/from log=$PWD/from
for f in `+files+`; do echo sixteen bytes or more >from/$f; done
: >from/log.7fffffffffff # it was just created
appended() { cp "$@"; }
`+copyData+"ls data; ls log")
		cmd.Dir = t.TempDir()
		out, err := cmd.CombinedOutput()
		if got := strings.Join(strings.Fields(string(out)), " "); err != nil || got != want {
			t.Errorf("of %s, the copy has %s: %v", files, got, err)
		}
	}
}
