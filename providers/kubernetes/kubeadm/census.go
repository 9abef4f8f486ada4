package kubeadm

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/backupfile/census"
)

// workloadColumns are all that a census reads of an object. Specs may have secrets, and stay on the host.
var workloadColumns = []string{
	".kind", ".metadata.namespace", ".metadata.name", ".metadata.uid", ".metadata.generation", ".spec.replicas",
	".metadata.ownerReferences[0].uid", ".status.phase", `.status.conditions[?(@.type=="Ready")].status`,
	".status.containerStatuses[0].containerID", ".metadata.deletionTimestamp",
}

var allWorkloads = steps.Output{Timeout: 2 * time.Minute, Script: asAdmin + "get --all-namespaces " +
	"deployments,replicasets,statefulsets,daemonsets,cronjobs,jobs,pods,persistentvolumeclaims " +
	`-o 'jsonpath={range .items[*]}{` + strings.Join(workloadColumns, "}|{") + `}{"\n"}{end}'`}

type workloadRow struct {
	kind, namespace, name, uid, generation, replicas, owner, phase, ready, container, deleted string
}

var workloadKinds = map[string]census.Kind{
	"Deployment": census.App, "ReplicaSet": census.App, "StatefulSet": census.App, "Pod": census.App,
	"DaemonSet": census.PerNode, "CronJob": census.Job, "Job": census.Job, "PersistentVolumeClaim": census.Claim,
}

// scheduler describes the workloads of all namespaces to backups and restores.
func (c *Cluster) scheduler() *daemon.Scheduler {
	return &daemon.Scheduler{Name: c.Name, Queries: []plan.Query{allWorkloads}, Read: readWorkloads}
}

func readWorkloads(f plan.Facts) ([]census.Workload, error) {
	text, why := answer(f, allWorkloads)
	if why != "" {
		return nil, errors.New(why)
	}
	rows := map[string]workloadRow{}
	for line := range strings.Lines(text) {
		if c := strings.Split(strings.TrimSpace(line), "|"); len(c) == len(workloadColumns) {
			rows[c[3]] = workloadRow{c[0], c[1], c[2], c[3], c[4], c[5], c[6], c[7], c[8], c[9], c[10]}
		}
	}
	found := map[string]census.Workload{}
	for _, row := range rows {
		top := row
		for range 2 { // a pod, its ReplicaSet, and the Deployment of that
			if owner, listed := rows[top.owner]; listed && row.kind != "PersistentVolumeClaim" {
				top = owner
			}
		}
		ended := row.phase == "Succeeded" || row.phase == "Failed" || row.deleted != ""
		static := top.kind == "Pod" && top.owner != "" && top.namespace == "kube-system"
		if ended || static {
			continue
		}
		w := found[top.uid]
		w.Name = top.kind + " " + top.namespace + "/" + top.name
		w.Kind = workloadKinds[top.kind]
		w.Version = top.uid + " " + top.generation
		w.Wanted, _ = strconv.Atoi(top.replicas) // 0 for kinds without replicas
		if row.kind == "Pod" {
			w.Tasks = append(w.Tasks, census.Task{ID: row.uid, Process: row.container, Serves: row.ready == "True"})
		}
		found[top.uid] = w
	}
	byName := func(a, b census.Workload) int { return cmp.Compare(a.Name, b.Name) }
	return slices.SortedFunc(maps.Values(found), byName), nil
}
