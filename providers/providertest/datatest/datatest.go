// Package datatest has the cases of "may a task go on without its data?", which every platform must answer alike.
// An intended difference is a field of its row.
//
// It must import no platform. Start reading at Run.
package datatest

import (
	"fmt"
	"slices"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

// Platform is a kind of scheduler.
type Platform string

const (
	Mesos      Platform = "Mesos"
	Swarm      Platform = "Swarm"
	Kubernetes Platform = "Kubernetes"
)

// Cause is the change that a plan makes.
type Cause string

const (
	Drain     Cause = "drain"     // the task's node is drained, and returns later
	Update    Cause = "update"    // a new variable replaces the task
	Exclusion Cause = "exclusion" // the task's node ceases to meet its constraints, and the other one begins to
	Departure Cause = "departure" // the task's node leaves the cluster
)

// The sources of mounts. All but Volume are directories of the host.
const (
	Volume    = "orders"
	Directory = "/srv/orders"
	Settings  = "/etc/gitlab"
	Logs      = "/var/log/web"
	Temporary = "/tmp/web"
	Sockets   = "/run/web"
)

// Case is a cluster of two nodes. One of them runs the only task of an app, which has written files to one mount.
type Case struct {
	Cause Cause
	// Pinned says that only the task's node meets its constraints before the change.
	Pinned bool
	Source string
}

// verdict is what a plan says about the mount.
type verdict string

const (
	silent  verdict = "nothing"
	named   verdict = "an effect without consent"
	consent verdict = plan.AllowDataLoss
)

// difference is the verdict of a platform that disagrees with a row on purpose.
type difference struct {
	on     Platform
	want   verdict
	reason string
}

var (
	boundOnMesos      = difference{Mesos, silent, "a task starts only where its persistent volume is"}
	boundOnKubernetes = difference{Kubernetes, silent, "a pod starts only where its PersistentVolume is"}
	podWaits          = difference{Kubernetes, named, "the plan says that the pod is down until its node is back"}
	settingsOnMesos   = difference{Mesos, silent,
		"tasks often mount /etc or /usr/lib writable and only read them, and their drains must not need consent"}
	updateOnMesos = difference{Mesos, silent, "the deployment keeps the tasks on their hosts"}
	logsOnMesos   = difference{Mesos, silent, "logs hold no deployment back"}
)

type except []difference

const pinned, free = true, false

var rows = []struct {
	Case
	want   verdict
	except except
}{
	{Case{Drain, free, Volume}, consent, except{boundOnMesos, podWaits}},
	{Case{Drain, free, Directory}, consent, nil},
	{Case{Drain, free, Settings}, consent, except{settingsOnMesos}},
	{Case{Drain, free, Logs}, named, nil},
	{Case{Drain, free, Temporary}, named, nil},
	{Case{Drain, free, Sockets}, silent, nil},
	{Case{Drain, pinned, Volume}, silent, except{podWaits}},
	{Case{Drain, pinned, Directory}, silent, nil},
	{Case{Drain, pinned, Logs}, silent, nil},

	{Case{Update, free, Volume}, consent, except{boundOnMesos, boundOnKubernetes}},
	{Case{Update, free, Directory}, consent, except{updateOnMesos}},
	{Case{Update, free, Logs}, named, except{logsOnMesos}},
	{Case{Update, free, Temporary}, named, except{logsOnMesos}},
	{Case{Update, free, Sockets}, silent, nil},
	{Case{Update, pinned, Volume}, silent, nil},
	{Case{Update, pinned, Directory}, silent, nil},
	{Case{Update, pinned, Logs}, silent, nil},

	{Case{Exclusion, pinned, Volume}, consent, except{boundOnKubernetes}},
	{Case{Exclusion, pinned, Directory}, consent, nil},
	{Case{Exclusion, pinned, Logs}, named, nil},
	{Case{Exclusion, pinned, Sockets}, silent, nil},

	{Case{Departure, free, Volume}, consent, nil},
	{Case{Departure, free, Directory}, consent, nil},
	{Case{Departure, free, Logs}, named, nil},
	{Case{Departure, free, Sockets}, silent, nil},
	{Case{Departure, pinned, Volume}, consent, nil},
	{Case{Departure, pinned, Directory}, consent, nil},
	{Case{Departure, pinned, Logs}, named, nil},
}

// Run checks all cases on a platform. effects returns those of the plan for one case. It may skip a cause that its
// package doesn't plan.
// A package that plans only some causes names them.
func Run(t *testing.T, p Platform, effects func(*testing.T, Case) []plan.Effect, only ...Cause) {
	for _, row := range rows {
		if only != nil && !slices.Contains(only, row.Cause) {
			continue
		}
		want, reason := row.want, "as on all platforms"
		for _, d := range row.except {
			if d.on == p {
				want, reason = d.want, d.reason
			}
		}
		t.Run(fmt.Sprintf("%+v", row.Case), func(t *testing.T) {
			found := effects(t, row.Case)
			if got := verdictOf(found); got != want {
				t.Errorf("the plan has %s, want %s (%s): %v", got, want, reason, found)
			}
		})
	}
}

func verdictOf(effects []plan.Effect) verdict {
	v := silent
	for _, e := range effects {
		switch {
		case e.Needs == plan.AllowDataLoss:
			return consent
		case e.Kind == plan.LeavesBehind:
			v = named
		}
	}
	return v
}
