package framework

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
)

// Role is the daemon.Role of an instance. It says what a restart means for tasks and stored data.
type Role struct {
	f *Framework
	i Instance
}

var _ daemon.Returner = Role{}

func (s Role) Queries() []plan.Query {
	qs := s.f.asked(s.f.leader(s.i))
	if s.f.seeksJava() {
		qs = append(qs, Java)
	}
	if lib := s.f.library(s.i.Host.Name); lib.path != "" {
		qs = slices.Concat(qs, lib.queries(), s.f.asksLibrary())
	}
	return slices.Concat(qs, s.f.asksVersion(), s.f.asksPast())
}

func (s Role) Weigh(c *plan.Change, in plan.Input) {
	if !c.IsChange() {
		return
	}
	if s.f.beginsAnew(in.Facts) {
		c.Guards = append(c.Guards, formerPath{s.f, pathOf(s.f.past(in.Facts)["zk"])})
	} else if zk := s.f.past(in.Facts)["zk"]; zk != "" {
		c.Guards = append(c.Guards, formerEnsemble{s.f, s.i, serversOf(zk)})
	}
	if c.Risk.Level >= plan.Restart && !s.f.directory() && !s.f.contained() {
		c.Guards = append(c.Guards, overrides(s))
	}
	s.refuseLockout(c, in)
	s.ownPath(c, in)
	leads := s.f.leads(s.i.Host.Name, in.Facts)
	if leads && c.Risk.Level >= plan.Restart {
		s.outlast(c, in.Facts)
	}
	// Instances that don't lead restart earlier, and can still be rolled back.
	if have := s.migrates(in.Facts); have != "" && (leads || s.f.leading(s.i.Host.Name, in.Facts) == "") {
		c.Final = true
		c.Notes = append(c.Notes, fmt.Sprintf("point of no return: the first instance of %s %s that leads rewrites what is kept below %s, and %s can't read it afterwards. %s. Tasks keep running", s.f.Title, s.f.Version, s.f.Path(), have, s.f.backupAdvice()))
		c.Risk = plan.Risk{Level: plan.Irreversible}
	}
}

// refuseLockout refuses a new secret in a plan that leaves out the masters, if they don't have it. No
// gate would notice that on a standby.
func (s Role) refuseLockout(c *plan.Change, in plan.Input) {
	isSecret := func(key string) bool { return strings.HasSuffix(key, "."+secretPart+"@"+s.i.Host.Name) }
	if !in.Partial || !slices.ContainsFunc(in.Changed, isSecret) || slices.Contains(in.Earlier, s.f.Mesos.Restarted) {
		return
	}
	if host := s.f.Mesos.OldSecret(s.f.principal, in); host != "" {
		c.Refusal = plan.Unsafef("The master on %s would refuse the new secret of %s, and this plan doesn't change it. "+
			"Apply without -target and -limit.", host, s.f.Title)
	}
}

// outlast refuses a restart of the leader that may take longer than Mesos keeps the tasks without
// their framework: one start that fails, and another with the restored configuration.
func (s Role) outlast(c *plan.Change, facts plan.Facts) {
	worst := 2 * s.f.start
	if s.f.failover <= worst && c.Refusal == nil {
		c.Refusal = plan.Unsafef("Mesos kills all tasks of %s when it is down for %s (failover_timeout), and this restart may take up to %s if it fails (twice start_timeout). Raise failover_timeout, or lower start_timeout.", s.f.Title, s.f.failover, worst)
		return
	}
	seconds, err := strconv.Atoi(s.f.past(facts)["failover_timeout"])
	if old := time.Duration(seconds) * time.Second; err == nil && old <= worst {
		c.Notes = append(c.Notes, fmt.Sprintf("the old failover_timeout still applies to this restart: Mesos kills all tasks unless an instance is connected again within %s", old))
	}
}

// migrates returns the version on the host if the declared version rewrites its stored data, ""
// otherwise.
func (s Role) migrates(facts plan.Facts) string {
	have := s.f.runs(facts)
	if v := upstream(have); v == nil || s.f.Migrates == nil || !s.f.Migrates(v) {
		return ""
	}
	return linux.UpstreamVersion(have)
}

// Note implements daemon.Returner: it records that a rollout migrates the stored data, because such
// a rollout can't be undone.
func (s Role) Note(in plan.Input) map[string]string {
	if have := s.migrates(in.Facts); have != "" {
		return map[string]string{migratedFrom: have}
	}
	if s.f.tenant != nil && s.f.past(in.Facts) != nil && !s.f.hasKeys(in.Facts) {
		return map[string]string{otherLogin: "true"}
	}
	return nil
}

const migratedFrom, otherLogin = "migrated from", "other login"

func (s Role) Return(past plan.Snapshot) (daemon.Role, string) {
	// An instance that failed before it led can go back alone; see plan.Change.Final.
	if v := past.Noted[migratedFrom]; v != "" && !past.Alone {
		return s, fmt.Sprintf("The last rollout upgraded %s from %s, which can't read what the new version has "+
			"written to ZooKeeper. To go back, declare the old version with another zk_path, and restore the copy "+
			"from before the upgrade there.", s.f.Title, v)
	}
	if past.Noted[otherLogin] != "" {
		return s, fmt.Sprintf("The last rollout gave the nodes of %s in ZooKeeper to a new login. To go back, set the "+
			"former secret, and apply.", s.f.Title)
	}
	return s, ""
}
