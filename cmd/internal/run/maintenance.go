package run

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/maintenance"
	"github.com/clusterform/clusterform/steps"
)

// Maintenance is work on whole hosts. Without Hosts, Options.Limit selects them.
type Maintenance struct {
	maintenance.Request
	Reason  string // of a drain
	Refresh bool   // update the package lists first
}

// Maintain plans maintenance, shows it, and carries it out. The view has already shown all errors.
func (s *Session) Maintain(ctx context.Context, m Maintenance, o plan.Options, how How) (ds diag.List) {
	one := m.Hosts != nil
	if one {
		o.Limit = m.Hosts
	}
	if m.Hosts, ds = s.Limited(o.Limit); ds == nil && m.Refresh {
		ds = s.refresh(ctx, m.Hosts, o, how.DryRun)
	}
	if ds == nil && m.Daemon != "" {
		m.Hosts, ds = hostsRunning(s.Config(), m.Daemon, m.Hosts)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if ds.HasErrors() {
		s.view.Diagnostics(ds)
		return ds
	}
	o.Maintenance, o.Events, m.Strands = m.Operation, s.view.Event, o.Allows(plan.AllowKills)
	if one {
		by := Holder()
		o.EvenIfDrained = m.Hosts
		o.Drain = &plan.Drain{Host: m.Hosts[0], By: by.Who + "@" + by.Host, At: m.Now.UTC().Truncate(time.Second),
			Reason: m.Reason}
	}
	return s.maintain(ctx, m, o, how)
}

// maintain carries out a request, after the part of it that an earlier run has begun.
func (s *Session) maintain(ctx context.Context, m Maintenance, o plan.Options, how How) diag.List {
	declared := s.config.Desired
	d, resumed := m.Desired(declared), false
	for again, finished := how.Approved, false; ; {
		o.Limit = m.Hosts // also keeps the plan away from hosts that have left the configuration
		p, ds := s.makePlan(ctx, d, o)
		if m.Operation == maintenance.Undrain && !m.Reinstalled && p.Read.Reinstalled(m.Hosts[0]) {
			m.Reinstalled = true
			return s.maintain(ctx, m, o, how)
		}
		if !finished {
			did, ds := s.finishTurns(ctx, p, how)
			if finished = did; ds.HasErrors() {
				return ds
			} else if did {
				continue
			}
		}
		if part, begun := m.Begun(declared, p.Read.Facts); begun && !resumed && ctx.Err() == nil {
			s.view.Say("An earlier run didn't finish on " + diag.Listed(part.Hosts, 10) +
				". This plan finishes it; the other hosts follow in the next one.")
			first := m
			first.Request, resumed = part, true
			if ds := s.maintain(ctx, first, o, how); ds.HasErrors() || how.DryRun {
				return ds
			}
			continue
		}
		ds, p.Timeline = Ended(ctx, ds), maintenance.Turns(p.Timeline, declared)
		s.show(p, ds, view.PlanOptions{Expand: how.Expand})
		if ds.HasErrors() || how.DryRun || p.NothingToDo() {
			return ds
		}
		if !how.Approved && !p.Empty() {
			if ds := how.Confirm(ctx, question(o, false)); ds != nil {
				s.view.Diagnostics(ds)
				return ds
			}
		}
		if ds, moved := s.walk(ctx, p, how, again); !moved {
			return ds
		}
		again = false
		s.view.Say(replanning)
	}
}

// refresh updates the package lists of hosts. The plan reports those that are unreachable.
func (s *Session) refresh(ctx context.Context, hosts []string, o plan.Options, dryRun bool) (ds diag.List) {
	s.View().Say("Updating the package lists of " + diag.Listed(hosts, 10) + ".")
	renewals := s.keyRenewals(ctx, hosts, dryRun)
	slots := make(chan struct{}, o.Workers())
	_, errs := atOnce(hosts, func(host string) (bool, error) {
		slots <- struct{}{}
		defer func() { <-slots }()
		return true, s.perform(ctx, host, append(renewals[host].Ops, steps.RefreshAll{})...)
	})
	for _, host := range slices.Sorted(maps.Keys(errs)) {
		if diag.KindOf(errs[host]) != diag.Unreachable {
			ds = append(ds, diag.Diagnostic{Summary: "Package lists could not be updated", Host: host,
				Detail: fmt.Sprintf("On host %s: %v\n\n%sNo package was changed. Repair the repository, or use the "+
					"lists that the hosts have: -refresh=false. For an expired key, clusterform doctor has the remedy.",
					host, errs[host], strings.Join(renewals[host].Notes, ""))})
		}
	}
	return Ended(ctx, ds)
}

// keyRenewals returns, by host, the change that brings the signing keys of repositories up to date, and announces it.
// That of a dry run has only notes.
func (s *Session) keyRenewals(ctx context.Context, hosts []string, dryRun bool) map[string]plan.Change {
	asked := map[string][]plan.Query{}
	var repositories []*plan.Resource
	for _, r := range s.Config().Desired.Resources {
		if repo, _ := r.Spec.(linux.Repository); repo.KeyFingerprint != "" && slices.Contains(hosts, r.Lane) {
			asked[r.Lane], repositories = append(asked[r.Lane], repo.AskKeyRenewal()...), append(repositories, r)
		}
	}
	facts, _ := s.Read(ctx, asked) // the update reports the hosts that fail
	changes := map[string]plan.Change{}
	for _, r := range repositories {
		all, one := changes[r.Lane], r.Spec.(linux.Repository).KeyRenewal(facts[r.Lane])
		if one.IsChange() && dryRun {
			one.Notes = append(one.Notes, "its vendor has published the key again, and only a real run renews it")
		} else if one.IsChange() {
			all.Ops = append(all.Ops, one.Ops...)
			s.View().Say(fmt.Sprintf("Renewing the signing key of %s on %s.", r.Addr, r.Lane))
		}
		for _, note := range one.Notes {
			all.Notes = append(all.Notes, fmt.Sprintf("%s: %s.\n\n", r.Addr, note))
		}
		changes[r.Lane] = all
	}
	return changes
}

// echo passes an event on, and shows the output of the user's command.
func (s *Session) echo(e plan.Event) {
	if s.view.Event(e); e.Type == plan.ApplyLine && e.Line != "" && e.Addr.Block() == maintenance.CommandStep {
		s.view.Say(e.Lane + " | " + e.Line)
	}
}
