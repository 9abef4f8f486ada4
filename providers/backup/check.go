package backup

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/depend"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/steps/backupfile"
)

func refuse(summary, format string, args ...any) diag.List {
	return diag.List{{Kind: diag.Refused, Summary: summary, Detail: fmt.Sprintf(format, args...)}}
}

// Select returns the copies of a backup that are below targets, or all of them without targets. It
// refuses a backup that doesn't fit the configuration.
func Select(f *backupfile.File, d *plan.Desired, targets []string) (copies map[string]*Copy, ds diag.List) {
	if f.Configuration != d.Name {
		return nil, refuse("Backup of another configuration", "%s is a backup of the configuration %q, but this "+
			"one is %q. Nothing was changed. If only the directory was renamed, set name in the clusterform block.",
			f.Name, f.Configuration, d.Name)
	}
	copies = map[string]*Copy{}
	declared, unused := Of(d), slices.Clone(targets)
	var names []string
	for _, e := range f.Of(backupfile.Data) {
		names = append(names, e.Name)
		members := declared[e.Name]
		delete(declared, e.Name)
		selects := func(target string) bool { return depend.Covers(target, plan.Addr(e.Name)) }
		if len(targets) > 0 && !slices.ContainsFunc(targets, selects) {
			continue
		}
		if unused = slices.DeleteFunc(unused, selects); members == nil {
			ds = append(ds, refuse("Backup doesn't fit the configuration", "%s has the data of %s, which this "+
				"configuration doesn't declare. Nothing was changed. Declare it under that name, or choose other "+
				"data with -target.", f.Name, e.Name)...)
			continue
		}
		if members[0].Address != "" && (len(members) > 1 || members[0].Address != e.Address) {
			ds = append(ds, refuse("Backup doesn't fit the configuration", "The data of %s has the identity of %s, "+
				"so it can only be restored to a single member with the address %s. Nothing was changed. Declare "+
				"only that member, and add the others after the restore. Or choose other data with -target.",
				e.Name, e.Host, e.Address)...)
			continue
		}
		ds = append(ds, Findings(e)...)
		copies[e.Name] = &Copy{Entry: e, Upload: f.Upload(e)}
		copies[e.Name].readRoutes(d)
		gone := slices.DeleteFunc(slices.Clone(e.Members), func(h string) bool {
			return slices.Contains(members.Hosts(), h)
		})
		if len(gone) > 0 {
			ds = append(ds, diag.Warnf(diag.Range{}, "Former members must stay off", "%s no longer has these "+
				"members: %s. The restore doesn't stop them. Unless an apply has demoted or removed them, make sure "+
				"that they never run again with their old data.",
				e.Name, strings.Join(gone, ", "))...)
		}
	}
	switch {
	case len(names) == 0:
		return nil, diag.Errorf(diag.Range{}, "Nothing to restore", "%s has only ledgers.", f.Name)
	case len(unused) > 0:
		return nil, diag.Errorf(diag.Range{}, "Nothing matches a target", "%s has no data of %s. It has: %s.",
			f.Name, strings.Join(unused, ", "), strings.Join(names, ", "))
	case len(declared) > 0 && len(targets) == 0:
		ds = append(ds, diag.Warnf(diag.Range{}, "Not in the backup", "%s has no data of %s, so that stays as it is.",
			f.Name, strings.Join(slices.Sorted(maps.Keys(declared)), ", "))...)
	}
	return copies, ds
}

// Findings reports what the check of a copy has found.
func Findings(e backupfile.Entry) diag.List {
	if e.Report.Damage != nil {
		return diag.Errorf(diag.Range{}, "Backup can't be used", "%s. Use another backup. The other data of this one "+
			"can be restored with -target.", diag.Capitalize(backupfile.DamageError{Entry: e}.Error()))
	}
	if e.Report.Doubt != "" && e.Version == "" { // otherwise the server was asked for its directories
		return diag.Warnf(diag.Range{}, "Backup may be incomplete", "%s: %s", e.Name, e.Report.Doubt)
	}
	return nil
}

// Foreign refuses the backup of another cluster whose configuration has the same name. That is the
// case if no host has one of its ledgers, although some had a ledger when it was made.
func Foreign(f *backupfile.File, ledgers map[string]*ledger.Ledger) diag.List {
	known := map[string]bool{}
	for _, e := range f.Of(backupfile.Ledger) {
		known[e.ID] = true
	}
	var older []string
	for _, host := range slices.Sorted(maps.Keys(ledgers)) {
		l := ledgers[host]
		since := l.At
		if len(l.History) > 0 && l.History[0] != nil {
			since = l.History[0].Begun
		}
		switch {
		case l.ID == "":
		case known[l.ID]:
			return nil
		case since.Before(f.Created) && !slices.Contains(f.Unread, host):
			older = append(older, host)
		}
	}
	if len(older) == 0 {
		return nil
	}
	return refuse("Backup of another cluster", "%s has the ledger of none of these hosts, although %s had one "+
		"when the backup was made (%s). Nothing was changed. Check the file, the variables and the hosts. "+
		"To copy a cluster, restore onto new hosts.", f.Name, diag.Listed(older, 5), f.Created.Format(time.RFC3339))
}

// Unsafe refuses the plan of a restore if it would leave a member with its old data, or move tasks
// while the frameworks that replace them are down.
func (r Restore) Unsafe(declared *plan.Desired, p *planner.Plan) (ds diag.List) {
	all := Of(declared)
	for _, name := range slices.Sorted(maps.Keys(r.Copies)) {
		lost := slices.DeleteFunc(all[name].Hosts(), func(host string) bool { return p.Unreachable[host] == "" })
		if len(lost) > 0 {
			ds = append(ds, refuse("Refused as unsafe", "A restore of %s needs all members, or one could come back "+
				"with other data. Unreachable: %s. Bring these hosts back, or replace them in the configuration.",
				name, strings.Join(lost, ", "))...)
		}
	}
	for _, host := range p.Lanes {
		if _, isHost := declared.Members[host]; isHost && r.Facts[host] == nil && p.Unreachable[host] == "" {
			ds = append(ds, refuse("Refused as unsafe", "Host %s didn't answer at first, so its settings and volumes "+
				"are unknown. Run the same command again.", host)...)
		}
	}
	for _, it := range p.Items {
		if risk := it.Change.Risk; risk.Level == plan.Drains && risk.Tasks > 0 {
			return append(ds, refuse("Refused as unsafe", "A change of %s %s, and no framework could replace them "+
				"during the restore. Undo that change in the configuration, and make it after the restore.",
				it.Addr, risk)...)
		}
	}
	return ds
}
