package master

import (
	"fmt"
	"path"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// LosesLog refuses a master that would start with an empty log because its work_dir changes, if
// there are too few other masters to restore the log from. file is the flag work_dir as it is on
// the host; a master that is down was started with that value.
func (m State) LosesLog(f plan.Facts, service string, file steps.File, others int) string {
	proc, _ := steps.Process{Service: service}.In(f)
	running, comparable := settings.Running(proc)
	was := running["work_dir"]
	if !comparable {
		have, _ := file.In(f)
		was = strings.TrimRight(string(have.Content), "\n")
		if log, _ := (State{WorkDir: process.DefaultWorkDir}).Log().In(f); was == process.DefaultWorkDir && log.Kind == steps.Absent {
			return "" // the package's own, which no master has used
		}
	}
	log, read := m.Log().In(f)
	if was == "" || path.Clean(was) == path.Clean(m.WorkDir) || !read || log.Kind != steps.Absent || others >= m.Quorum {
		return ""
	}
	old := State{WorkDir: was}.Log().Path
	return fmt.Sprintf("This master's registry is in %s, but the master would start with an empty one in %s. Weights, quotas and the maintenance schedule would be lost: restoring them takes %d other masters, and there are %d. Stop the master, move the registry by hand, then apply: systemctl stop %s && mkdir -p %s && cp -a %s %s/.",
		old, m.WorkDir, m.Quorum, others, service, m.WorkDir, old, m.WorkDir)
}
