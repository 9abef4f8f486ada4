package master

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/steps"
)

// The only master of a cluster does not start with an empty log, and one of three does:
// the others have what it needs.
func TestMasterInAnotherDirectory(t *testing.T) {
	dir, none := steps.FileFact{Kind: steps.Dir}, steps.FileFact{}
	for _, x := range []struct {
		name            string
		masters, others int
		down            bool
		file            string // the flag's
		old, new        steps.FileFact
		refused         bool
	}{
		{"the only one", 1, 0, false, "/old\n", dir, none, true},
		{"it was moved by hand", 1, 0, true, "/old\n", dir, dir, false},
		{"the only one, stopped", 1, 0, true, "/old\n", dir, none, true},
		{"it stays", 1, 0, false, "/new\n", dir, none, false},
		{"never started", 1, 0, true, process.DefaultWorkDir + "\n", none, none, false},
		{"in the usual place, stopped", 1, 0, true, process.DefaultWorkDir + "\n", dir, none, true},
		{"nothing is installed", 1, 0, true, "", none, none, false},
		{"one of three", 3, 2, false, "/old\n", dir, none, false},
		{"one of three, another one is down", 3, 1, false, "/old\n", dir, none, true},
	} {
		m, file, f := State{WorkDir: "/new", Quorum: rolling.Quorum(x.masters)}, process.FlagFile("/etc/mesos-master/work_dir"), plan.Facts{}
		f[file.Key()] = steps.FileFact{Kind: steps.Regular, Content: []byte(x.file)}
		f[State{WorkDir: process.DefaultWorkDir}.Log().Key()], f[State{WorkDir: "/new"}.Log().Key()] = x.old, x.new
		if !x.down {
			f[steps.Process{Service: process.MasterService}.Key()] = steps.ProcessFact{PID: 1, Args: []string{"mesos-master", "--work_dir=" + strings.TrimSpace(x.file)}}
		}
		if why := m.LosesLog(f, process.MasterService, file, x.others); (why != "") != x.refused {
			t.Errorf("%s: refused with %q", x.name, why)
		}
	}
}
