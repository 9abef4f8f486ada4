package swarm

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/clusterform/clusterform/providers/docker"
)

func TestCopyFollowsAnotherEntry(t *testing.T) {
	dir := t.TempDir()
	const setup = `mkdir -p bin swarm live/certificates live/raft/wal
touch live/state.json live/certificates/key live/raft/wal/0.wal
cat >bin/docker <<'X'
#!/bin/sh
if [ "$1" = info ]; then echo m1; else echo "$DOCKER_HOST $*" >>live/raft/wal/0.wal; fi
X
chmod +x bin/docker
PATH=$PWD/bin:$PATH swarm=live
appended() { cp "$1" "$2/"; }
`
	m := member{Swarm: new(Swarm), Node: Node{Name: "m1"}}
	cmd := exec.Command("sh", "-ec", setup+m.store(&docker.Engine{Socket: "/run/d.sock"}).Copy)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	log, _ := os.ReadFile(filepath.Join(dir, "swarm/raft/wal/0.wal"))
	if string(log) != "unix:///run/d.sock node update m1\n" {
		t.Errorf("the copy of the log has %q", log)
	}
}
