package proxy

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps"
)

const (
	namesPath  = table.ConfigDir + "/" + table.NamesFile
	comingPath = table.ConfigDir + "/" + table.ComingFile
)

func namesFile(path string, list []table.Name) linux.File {
	return linux.File{Path: path, Content: jsonOf(list)}
}

// comingNames is the table of names that the follower has before the apps change.
type comingNames struct{ file linux.File }

func (s comingNames) Queries() []plan.Query { return s.file.Queries() }
func (s comingNames) Claim() plan.Claim     { return s.file.Claim() }
func (s comingNames) Digest() string        { return table.Digest(s.file.Content) }

func (s comingNames) Diff(in plan.Input) plan.Change {
	c := s.file.Diff(in)
	if !c.IsChange() {
		return c
	}
	c.Deltas = nil // the final table shows them
	c.Why = append(c.Why, "names without a ready task follow their apps at once")
	c.Ops = append(c.Ops, steps.WaitFor{What: "the follower to read the names", Queries: []plan.Query{statusFile},
		Timeout: reachTimeout, Logs: followerService, Until: func(f plan.Facts) (bool, string) {
			status, _ := statusIn(f)
			return status.Names.Coming == s.Digest(), cmp.Or(status.Error, "it hasn't read them yet")
		}})
	return c
}

// names is the table of names on one host. Its change is done when the follower answers from it, and all earlier
// answers have expired.
type names struct {
	proxy *proxy
	list  []table.Name
	file  linux.File
}

var (
	_ plan.StatusReporter = names{}
	_ plan.Retainer       = names{}
	_ plan.Reverter       = names{}
)

func (s names) present() steps.File {
	return steps.File{Path: namesPath, Digest: true, Content: mostBytes, Unless: s.digest()}
}

func (s names) Queries() []plan.Query { return append(s.file.Queries(), s.present(), statusFile) }
func (s names) Claim() plan.Claim     { return s.file.Claim() }
func (s names) Digest() string        { return string(s.file.Content) }
func (s names) digest() string        { return table.Digest(s.file.Content) }

// Retains implements plan.Retainer. Without a status, the routes of the same host retain all apps.
func (s names) Retains(c plan.Claim, f plan.Facts) bool {
	status, _ := statusIn(f)
	return c.Kind == app.Apps &&
		slices.ContainsFunc(status.Names.Backends, func(b table.Backend) bool { return app.ClaimID(b) == c.ID })
}

func (s names) Diff(in plan.Input) plan.Change {
	c := s.file.Diff(in)
	if c.Action == plan.Unknown || c.Refusal != nil {
		return c
	}
	status, _ := statusIn(in.Facts)
	done, why := answered(s.digest(), in.Facts)
	switch {
	case c.IsChange():
		s.describe(&c, in.Facts)
	case !done && (in.Interrupted || s.lags(status.Names)):
		c.Action, c.Why = plan.Update, []string{"its last change isn't in force: " + why}
	}
	if c.IsChange() {
		c.Ops = append(c.Ops, s.wait(s.digest()))
	}
	return c
}

// lags reports whether clients may still use an app that the table doesn't have.
func (s names) lags(status table.NamesStatus) bool {
	return status.Waiting != "" && slices.ContainsFunc(status.Backends, func(b table.Backend) bool {
		leadsThere := func(n table.Name) bool { return slices.ContainsFunc(n.Backends, b.SamePort) }
		return !slices.ContainsFunc(s.list, leadsThere)
	})
}

// answered reports whether all clients use the table with this digest.
func answered(digest string, f plan.Facts) (ok bool, why string) {
	status, running := statusIn(f)
	why = cmp.Or(when(!running, "the follower doesn't run"), status.Error,
		when(status.Names.Table != digest, "the follower hasn't read the names yet"), status.Names.Waiting)
	return why == "", why
}

func (s names) ttl() time.Duration { return time.Duration(s.proxy.dns.TTL) * time.Second }

func (s names) wait(digest string) steps.WaitFor {
	return steps.WaitFor{What: "the names to be in force", Queries: []plan.Query{statusFile},
		Until:   func(f plan.Facts) (bool, string) { return answered(digest, f) },
		Timeout: reachTimeout + s.ttl(), Logs: followerService,
		Hint: "Until then, a name keeps its previous tasks. Check that this host can connect to the platforms."}
}

// describe shows the names that change instead of the lines of the file.
func (s names) describe(c *plan.Change, f plan.Facts) {
	have, _ := s.present().In(f)
	var list []table.Name
	if have.Kind == steps.Absent {
		c.Notes = append(c.Notes, "tasks on Mesos only find apps that have moved if their agents ask "+
			strings.Join(s.proxy.dns.addresses, " or ")+"; see docs/apps/names.md")
	} else if json.Unmarshal(have.Content, &list) != nil {
		return // only its mode differs, or somebody has damaged it
	}
	var deltas []plan.Delta
	var moved []string
	before, after := byName(list), byName(s.list)
	for _, name := range slices.Sorted(maps.Keys(byName(slices.Concat(list, s.list)))) {
		d := plan.Delta{Field: name, Before: before[name].Target(), After: after[name].Target()}
		if d.Before != d.After {
			deltas = append(deltas, d)
		}
		if gone, _ := targetsOnlyIn(d); gone != "" && d.After != "" {
			moved = append(moved, name)
		}
	}
	if deltas != nil {
		c.Deltas = deltas
	}
	if moved == nil {
		return
	}
	restart := "callers that resolve a name only once, such as nginx without resolver, fail until you restart them"
	if callers := app.Callers(s.proxy.directory.resources, moved); len(callers) > 0 {
		restart += "; check " + diag.Listed(callers, 10)
	}
	c.Notes = append(c.Notes, "apply waits for the TTL of earlier answers, "+s.ttl().String(), restart)
}

func byName(list []table.Name) map[string]table.Name {
	out := map[string]table.Name{}
	for _, n := range list {
		out[n.Name] = n
	}
	return out
}

// Note implements plan.Reverter.
func (s names) Note(in plan.Input) map[string]string {
	have, _ := s.present().In(in.Facts)
	return map[string]string{notedTable: have.Digest}
}

// Return implements plan.Reverter.
func (s names) Return(past plan.Snapshot) plan.Spec {
	if past.Noted[notedTable] == "" { // the rollout made the name server
		return linux.Back(past)
	}
	return returned{linux.Back(past), s, s.wait(past.Noted[notedTable]), keptCopy(past, namesPath)}
}

func (s names) StatusQueries() []plan.Query { return []plan.Query{statusFile} }

// Status lists the addresses that clients have used. Names that lead nowhere come last.
func (s names) Status(in plan.Input) []plan.Report {
	status, _ := statusIn(in.Facts)
	var used, unknown []plan.Report
	for _, address := range slices.Sorted(maps.Keys(status.Names.Uses)) {
		if use := status.Names.Uses[address]; use.Target == "" {
			unknown = append(unknown, s.report(address, use))
		} else {
			used = append(used, s.report(address, use))
		}
	}
	if s.lags(status.Names) {
		finding := plan.Finding{Problem: "a changed name isn't in force: " + status.Names.Waiting,
			Remedy: "Its previous tasks keep running. Remove the cause, or undo the change: clusterform apply"}
		used = append(used, plan.Report{Kind: "name server", Name: string(s.proxy.addr),
			Findings: []plan.Finding{finding}})
	}
	return append(used, unknown...)
}

func (s names) report(address string, use table.Use) plan.Report {
	kind := "used name"
	if port, is := strings.CutPrefix(address, ":"); is {
		kind, address = "used port", port
	}
	clients := providers.Map(slices.Sorted(maps.Keys(use.Clients)), func(ip string) string {
		return cmp.Or(s.proxy.dns.hostNames[ip], ip)
	})
	return plan.Report{Kind: kind, Name: address, Facts: []plan.ReportField{
		{Name: "target", Value: use.Target, Text: cmp.Or(use.Target, "nothing")},
		{Name: "clients", Value: use.Clients, Text: diag.Listed(clients, 6)},
		{Name: "last", Value: use.Last(), Text: use.Last().UTC().Format("2006-01-02 15:04 MST")},
	}}
}
