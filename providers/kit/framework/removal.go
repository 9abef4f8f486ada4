package framework

import (
	"cmp"
	"fmt"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
)

// stored is what the instances keep in ZooKeeper and Mesos: apps and their tasks. It
// outlives them, and its removal says so.
type stored struct {
	of       *Software
	path     string
	name     string // under which it registers
	failover time.Duration
}

func (s stored) Queries() []plan.Query       { return nil }
func (s stored) Diff(plan.Input) plan.Change { return plan.NoChange() }

func (s stored) Claim() plan.Claim {
	data := map[string]string{"failover_timeout": providers.Days(s.failover)}
	if s.name != s.of.Name {
		data["framework_name"] = s.name
	}
	return plan.Claim{Kind: s.of.Name, ID: s.path, Shared: true, Data: data}
}

// left is the removal of the block: tasks go on without their framework.
type left struct {
	of    *Software
	claim plan.Claim
}

func (s left) Queries() []plan.Query { return nil }
func (s left) Claim() plan.Claim     { return s.claim }

// FrameworkName implements mesos.RemovedFramework.
func (s left) FrameworkName() string { return cmp.Or(s.claim.Data["framework_name"], s.of.Name) }

func (s left) Diff(plan.Input) plan.Change {
	ends := []plan.End{{Kind: s.of.Name, ID: s.of.Title, Shared: true, Users: s}}
	return plan.Change{Action: plan.Forget, Ends: ends, Why: []string{fmt.Sprintf(
		"if it has %[3]s left, their running tasks go on without %[1]s, and Mesos kills them after %[2]s "+
			"(failover_timeout). Unless ZooKeeper is removed too, they stay defined there below %[4]s: a %[1]s "+
			"that starts with that path in time takes both over. To end the tasks now, delete the %[3]s first",
		s.of.Title, s.claim.Data["failover_timeout"], s.of.Keeps, s.claim.ID)}}
}

// Orphans returns the removal for a claim in the ledger whose block is gone.
func (s *Software) Orphans() map[string]func(plan.Orphan) plan.Spec {
	return map[string]func(plan.Orphan) plan.Spec{
		s.Name:                       func(c plan.Orphan) plan.Spec { return left{s, c.Claim} },
		s.Name + ".instance.service": linux.RemoveMember,
	}
}
