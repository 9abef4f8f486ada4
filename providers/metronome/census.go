package metronome

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

// scheduler describes the jobs of a Metronome to backups and restores.
func scheduler(api steps.API) daemon.Scheduler {
	all := (&Handle{API: api}).ask("/v1/jobs?embed=schedules&embed=activeRuns")
	read := func(f plan.Facts) (list []census.Workload, err error) {
		type answer []struct {
			ID         string
			Run        map[string]any
			ActiveRuns []run
			Schedules  []struct {
				Cron, Timezone string
				Enabled        bool
			}
		}
		jobs, err := all.Decode[answer](f)
		for _, j := range jobs {
			w := census.Workload{Name: j.ID, Kind: census.Job, Version: plan.Hash(fmt.Append(nil, j.Run, j.Schedules))}
			for _, r := range j.ActiveRuns {
				w.Tasks = append(w.Tasks, census.Task{ID: r.ID})
			}
			list = append(list, w)
		}
		return list, err
	}
	return daemon.Scheduler{Queries: []plan.Query{all}, Read: read, Owner: ownerOfTask}
}

// ownerOfTask reads an id such as team_report_RUN.instance-UUID, which is of the job team.report.
func ownerOfTask(id string) census.Workload {
	spec, _, _ := strings.Cut(id, ".")
	parts := strings.Split(spec, "_")
	last := len(parts) - 1
	name := cmp.Or(strings.Join(parts[:last], "."), id)
	return census.Workload{Name: name, Kind: census.Job, Tasks: []census.Task{{ID: parts[last]}}}
}
