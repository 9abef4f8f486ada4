package daemon

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// Data is what a member can get again, from its peers or by itself, when its log says that it is damaged.
type Data struct {
	Paths []string
	// Member is the address for which the consent is given.
	Member string
	// Then says what follows when it is set aside.
	Then string
	// Lacks says why the member couldn't get it again, "" if it can. May be nil.
	Lacks func(lanes map[string]plan.Facts) string
	// First are operations that come before it is set aside. May be nil.
	First func(plan.Facts) []plan.Operation
}

// Remedy is that of linux.Daemon.Damaged.
func (d *Data) Remedy(lanes map[string]plan.Facts) string {
	if why := d.lacks(lanes); why != "" {
		return "Its data is damaged, and " + why + ". Repair these first, or use a backup: clusterform restore"
	}
	consent := plan.Consent{Danger: plan.AllowDataLoss, Target: d.Member}
	return fmt.Sprintf("Its data is damaged. Set it aside, and %s: clusterform apply %s", d.Then, consent.Flag())
}

func (d *Data) lacks(lanes map[string]plan.Facts) string {
	if d.Lacks == nil {
		return ""
	}
	return d.Lacks(lanes)
}

var damagedData = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
	When:   "The data of a master, an agent or a server of ZooKeeper that doesn't start is damaged, and is set aside.",
	Unless: "Without the consent, or without a quorum of its peers, the plan only tries to start it again."}

// known returns what a diagnosis knows of the daemon.
func (s Service) known(lanes map[string]plan.Facts) linux.Daemon {
	d := linux.Daemon{Unit: s.Name, Errors: s.Errors}
	if s.Data != nil {
		d.Damaged = s.Data.Remedy(lanes)
	}
	return d
}

// Remedy implements plan.Diagnoser.
func (s Service) Remedy(log string, lanes map[string]plan.Facts) string {
	return strings.ReplaceAll(s.known(lanes).Remedy(strings.Split(log, "\n")), linux.OwnHost, s.host)
}

// offerRepair lets the start of a daemon that is down set its damaged data aside.
func (s Service) offerRepair(c *plan.Change, in plan.Input) {
	unit, _ := steps.Service{Name: s.Name}.In(in.Facts)
	if s.Data == nil || in.Owned == nil || in.Rollback || s.Restored || !Starts(c.Ops) || c.Refusal != nil ||
		!unit.Loaded || !s.Down(in.Facts) || unit.Active == "inactive" {
		return
	}
	q := steps.Logs(s.Name)
	f, _ := in.Ask(in.Lane, q)
	log, _ := q.In(f)
	line := s.known(nil).Damage(strings.Split(log.String(), "\n"))
	if line == "" {
		return
	}
	if s.Data.lacks(in.Lanes) != "" {
		c.Notes = append(c.Notes, s.Data.Remedy(in.Lanes))
		return
	}
	repair := *c
	repair.Notes, repair.Fixed = nil, true
	repair.Ops = []plan.Operation{steps.ServiceDo{Name: s.Name, Verb: steps.Stop}}
	if s.Data.First != nil {
		repair.Ops = append(repair.Ops, s.Data.First(in.Facts)...)
	}
	for _, path := range s.Data.Paths {
		repair.Ops = append(repair.Ops, steps.Command{Label: "set " + path + " aside", Incidental: true,
			Script: fmt.Sprintf(`[ ! -e %s ] || mv %[1]s %[1]s".damaged-$(date +%%s)"`, steps.Quote(path))})
		repair.Effects = append(slices.Clip(repair.Effects),
			damagedData.On(path, "it is damaged, and stays as "+path+".damaged-TIME; "+s.Data.Then, ""))
	}
	repair.Ops = append(repair.Ops, c.Ops...)
	repair.Why = append(slices.Clip(c.Why), "its data is damaged: "+line)
	c.Instead = &repair
}
