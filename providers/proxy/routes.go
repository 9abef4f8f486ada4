package proxy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/reach"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps"
)

// routes is the table of one proxy on one host. Its change is done when the follower has it in force,
// can reach its back ends, and has drained those that left.
type routes struct {
	*proxy
	list table.Table
	file linux.File
	// unfollowed are declared routes whose apps run on platforms that this proxy doesn't follow, by name.
	unfollowed map[string]app.Routed
	// blocks are all declared routes, by address. Those that this proxy serves come first.
	blocks map[string]app.Routed
}

var (
	_ plan.StatusReporter = routes{}
	_ plan.Retainer       = routes{}
	_ plan.Reverter       = routes{}
	_ app.Router          = routes{}
)

const (
	tablePath = table.ConfigDir + "/" + table.TableFile
	mostBytes = 16 << 20
	// reachTimeout is how long apply waits for the proxy to reach apps that are healthy already.
	reachTimeout = time.Minute
)

var statusFile = steps.File{Path: table.StatusPath, Content: mostBytes}

func fileOf(list table.Table) linux.File {
	if list.Sensitive() {
		return linux.File{Path: tablePath, Secret: secret.New(string(list.Text())), Owner: followerUser}
	}
	return linux.File{Path: tablePath, Content: list.Text()}
}

// statusIn returns the follower's status; ok is false while it has none.
func statusIn(f plan.Facts) (s table.Status, ok bool) {
	have, _ := statusFile.In(f)
	return s, json.Unmarshal(have.Content, &s) == nil
}

// present asks for the table on the host, unless it is the declared one.
func (s routes) present() steps.File {
	return steps.File{Path: tablePath, Digest: true, Content: mostBytes, Unless: s.digest()}
}

func (s routes) Queries() []plan.Query { return append(s.file.Queries(), s.present(), statusFile) }
func (s routes) Claim() plan.Claim     { return s.file.Claim() }
func (s routes) Digest() string        { return string(s.list.Text()) }

// Retains implements plan.Retainer: an app is removed only after the proxy has stopped using it.
func (s routes) Retains(c plan.Claim, f plan.Facts) bool {
	platform, _, _ := strings.Cut(c.ID, ":")
	status, running := statusIn(f)
	if !running {
		have, read := s.present().In(f)
		return c.Kind == app.Apps && slices.Contains(s.platforms, platform) && (!read || have.Kind != steps.Absent)
	}
	return c.Kind == app.Apps && (status.Draining > 0 ||
		slices.ContainsFunc(status.Backends, func(b table.Backend) bool { return app.ClaimID(b) == c.ID }))
}

func (s routes) Diff(in plan.Input) plan.Change {
	c := s.file.Diff(in)
	if c.Action == plan.Unknown || c.Refusal != nil {
		return c
	}
	status, running := statusIn(in.Facts)
	done, why := inForce(s.digest(), in.Facts)
	switch {
	case c.IsChange():
		s.describe(&c, in.Facts)
	case len(status.Waiting) > 0, in.Interrupted && !done:
		c.Action, c.Why = plan.Update, []string{"its last change isn't in force: " + why}
	}
	if c.IsChange() {
		c.Ops = append(c.Ops, s.wait(s.digest()))
	}
	if running {
		for _, f := range s.findings(status) {
			c.Notes = append(c.Notes, f.Problem)
		}
	}
	return c
}

func (s routes) digest() string { return table.Digest(s.list.Text()) }

func (s routes) wait(digest string) steps.WaitFor {
	return steps.WaitFor{What: "the routes to be in force", Queries: []plan.Query{statusFile},
		Checks:  "the routes are in force",
		Until:   func(f plan.Facts) (bool, string) { return inForce(digest, f) },
		Timeout: reachTimeout + time.Duration(s.settings.DrainTimeout)*time.Second, Logs: followerService,
		Hint: "Until then, a route keeps its previous back ends. " +
			"Check that this host can connect to the platforms and to the ports of their tasks."}
}

const notedTable = "table"

// Note implements plan.Reverter.
func (s routes) Note(in plan.Input) map[string]string {
	have, _ := s.present().In(in.Facts)
	return map[string]string{notedTable: have.Digest}
}

// Return implements plan.Reverter.
func (s routes) Return(past plan.Snapshot) plan.Spec {
	if past.Noted[notedTable] == "" { // the rollout made the proxy
		return linux.Back(past)
	}
	return returned{linux.Back(past), s, s.wait(past.Noted[notedTable]), keptCopy(past, tablePath)}
}

// keptCopy asks for a file as it was before a rollout.
func keptCopy(past plan.Snapshot, path string) steps.Kept {
	kept := steps.Kept{Path: path, Content: mostBytes}
	for _, o := range past.Objects {
		if o.ID == path {
			kept.Dir = o.Copy
		}
	}
	return kept
}

// returned is a table of routes or names as it was before a rollout.
type returned struct {
	plan.Spec
	plan.Retainer
	wait steps.WaitFor
	kept steps.Kept
}

func (r returned) Queries() []plan.Query { return append(r.Spec.Queries(), r.kept) }

// Retained implements plan.PastRetainer.
func (r returned) Retained(c plan.Claim, f plan.Facts) bool {
	type row struct{ Backends []table.Backend }
	var list []row
	have, _ := r.kept.In(f)
	_ = json.Unmarshal(have.File.Content, &list) // Diff refuses a copy that is missing
	getsRequests := func(b table.Backend) bool { return b.Share > 0 && app.ClaimID(b) == c.ID }
	return c.Kind == app.Apps && slices.ContainsFunc(list, func(one row) bool {
		return slices.ContainsFunc(one.Backends, getsRequests)
	})
}

func (r returned) Diff(in plan.Input) plan.Change {
	c := r.Spec.Diff(in)
	if c.IsChange() {
		c.Ops = append(c.Ops, r.wait)
	}
	return c
}

// inForce reports whether the follower has finished the change to the table with this digest.
func inForce(digest string, f plan.Facts) (ok bool, why string) {
	switch status, running := statusIn(f); {
	case !running:
		return false, "the follower doesn't run"
	case status.Error != "":
		return false, status.Error
	case status.Table != digest:
		return false, "the follower hasn't read the table yet"
	case len(status.Waiting) > 0:
		name := slices.Min(slices.Collect(maps.Keys(status.Waiting)))
		return false, name + ": " + status.Waiting[name]
	case status.Draining > 0:
		return false, "tasks that left a route still have " + providers.Count(status.Draining, "connection")
	}
	return true, ""
}

// describe shows the routes that change instead of the lines of the file.
func (s routes) describe(c *plan.Change, f plan.Facts) {
	have, _ := s.present().In(f)
	var list table.Table
	if have.Kind != steps.Absent && json.Unmarshal(have.Content, &list) != nil {
		return // only its mode differs, or somebody has damaged it
	}
	var deltas []plan.Delta
	before, after := summaries(list), summaries(s.list)
	names := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))
	for _, name := range providers.SortedSet(names) {
		if before[name] != after[name] {
			deltas = append(deltas, plan.Delta{Field: name, Before: before[name], After: after[name]})
		}
		if r, declared := s.unfollowed[name]; declared && after[name] == "" {
			c.Refusal = plan.Unsafef("The proxy would stop serving %s, because it doesn't follow %s. "+
				"Add that to its platforms, or first remove the route from %s.", name, r.Backends[0].Platform, r.App)
		}
	}
	if len(deltas) > 0 || have.Kind == steps.Absent {
		c.Deltas = deltas
	} else if list.Sensitive() {
		c.Deltas = []plan.Delta{{Field: "content", Secrecy: plan.Secret}}
	}
}

// summaries describes routes by name: "/web on marathon.main 90%, web on swarm.main 10%; sticky".
func summaries(list []table.Route) map[string]string {
	out := map[string]string{}
	for _, r := range list {
		if r.Check() != nil {
			continue
		}
		var backends []string
		for _, b := range r.Backends {
			text := fmt.Sprintf("%s:%s on %s", b.App, b.Port, b.Platform)
			if len(r.Backends) > 1 {
				text += fmt.Sprintf(" %g%%", b.Share)
			}
			backends = append(backends, text)
		}
		parts := []string{strings.Join(backends, ", ")}
		if others := r.Addresses()[1:]; len(others) > 0 {
			parts = append(parts, "also "+strings.Join(others, ", "))
		}
		if r.HTTPSOnly {
			parts = append(parts, "HTTPS only")
		}
		if r.Sticky {
			parts = append(parts, "sticky")
		}
		if r.Timeout > 0 {
			parts = append(parts, fmt.Sprintf("timeout %ds", r.Timeout))
		}
		if t := r.TaskTLS; t.CA != "" {
			parts = append(parts, fmt.Sprintf("TLS to tasks as %s, with the CA %.8s", t.Name, plan.Hash([]byte(t.CA))))
		}
		if r.Once {
			parts = append(parts, "no repeats")
		}
		if r.HSTS {
			parts = append(parts, "HSTS")
		}
		if r.Login != nil {
			parts = append(parts, "login of "+r.Login[1])
		}
		if len(r.Allow) > 0 {
			parts = append(parts, "from "+strings.Join(r.Allow, ", "))
		}
		if r.Strip != "" {
			parts = append(parts, "without the prefix "+r.Strip)
		}
		if labels := r.Backends[0].Labels; labels != nil {
			parts = append(parts, "limited by "+strings.Join(slices.Sorted(maps.Keys(labels)), ", "))
		}
		out[r.Name()] = strings.Join(parts, "; ")
	}
	return out
}

func (s routes) StatusQueries() []plan.Query { return []plan.Query{statusFile} }

// Status reports what the follower knows. Its service reports if it doesn't run, or HAProxy refuses it.
func (s routes) Status(in plan.Input) []plan.Report {
	status, running := statusIn(in.Facts)
	if !running {
		return nil
	}
	servers, down, all := 0, 0, s.findings(status)
	for _, r := range status.Routes {
		servers += r.Servers
		down += r.Down
	}
	if _, why := inForce(s.digest(), in.Facts); len(status.Waiting) > 0 {
		all = append(all, plan.Finding{Problem: "a changed route isn't in force: " + why,
			Remedy: "Its previous back ends keep serving. Remove the cause, or undo the change: clusterform apply"})
	}
	return append([]plan.Report{{Kind: "proxy", Name: string(s.addr), Findings: all, Facts: []plan.ReportField{
		{Name: "routes", Value: len(status.Routes), Text: providers.Count(len(status.Routes), "route")},
		{Name: "servers", Value: servers, Text: providers.Count(servers, "server")},
		{Name: "servers_up", Value: servers - down},
	}}}, s.routeReports(status)...)
}

// Advertised implements reach.Advertiser.
func (s routes) Advertised(in plan.Input) (servers []reach.Server) {
	status, _ := statusIn(in.Facts)
	connects, serves := map[string]bool{}, map[string]bool{}
	for _, r := range status.Routes {
		connects[r.Name], serves[r.Name] = r.Servers > r.Down, r.Recent.Serves()
	}
	ports := []int{s.settings.Port, s.settings.HTTPSPort}
	for _, r := range s.list {
		ports = append(ports, r.Listen)
		if site := siteOf(r); site != "" {
			address := fmt.Sprint(":", s.settings.Port)
			server := reach.Server{Address: address, What: "the route " + site, Site: site, InUse: serves[r.Name()],
				Restricted: r.Login != nil || len(r.Allow) > 0 || r.Backends[0].Labels != nil}
			if connects[r.Name()] {
				for _, backend := range s.blocks[r.Name()].Resources {
					server.Apps = append(server.Apps, backend.Addr)
				}
			}
			servers = append(servers, server)
		}
	}
	for _, port := range slices.Compact(slices.Sorted(slices.Values(ports))) {
		if port > 0 {
			what := fmt.Sprintf("port %d of %s", port, s.addr)
			servers = append(servers, reach.Server{Address: fmt.Sprint(":", port), What: what})
		}
	}
	return servers
}

// siteOf returns the reach.Server.Site of a route.
func siteOf(r table.Route) string {
	if len(r.Hosts) == 0 || strings.Contains(r.Hosts[0], "*") {
		return ""
	}
	return r.Hosts[0] + cmp.Or(r.Paths...)
}

func (s routes) findings(status table.Status) (out []plan.Finding) {
	for _, p := range status.Platforms {
		since := "has never answered"
		if !p.Read.IsZero() {
			since = "doesn't answer, so the proxy keeps its servers of " + p.Read.UTC().Format("2006-01-02 15:04:05 MST")
		}
		if p.Error != "" {
			out = append(out, plan.Finding{Problem: fmt.Sprintf("%s %s: %s", p.Name, since, p.Error),
				Remedy: "Check the platform, and that this host can connect to it.", Lacks: []string{p.Name}})
		}
	}
	if status.Drained {
		out = append(out, plan.Finding{Problem: "the proxy is drained, so it fails its health check",
			Remedy: "Finish the maintenance of its host, or run clusterform undrain for it."})
	}
	var empty, down, failing []string
	for _, r := range status.Routes {
		if r.Servers == 0 && r.Wanted > 0 {
			empty = append(empty, r.Name)
		} else if r.Down > 0 {
			down = append(down, fmt.Sprintf("%s (%d of %d)", r.Name, r.Down, r.Servers))
			failing = append(failing, r.Name)
		}
	}
	if len(empty) > 0 {
		out = append(out, plan.Finding{Problem: "no task is ready for " + diag.Listed(empty, 12),
			Remedy: "Look at their apps: clusterform app list", Symptom: plan.TasksMissing, Lacks: s.appsOf(empty)})
	}
	if len(down) > 0 {
		out = append(out, plan.Finding{Problem: "ready tasks fail the proxy's check: " + diag.Listed(down, 12),
			Symptom: plan.RouteDown, Lacks: s.appsOf(failing),
			Remedy: "Check the firewalls between this host and those of the tasks, and your own lines for HAProxy. " +
				"It logs the reason: clusterform logs " + haproxyService})
	}
	for _, text := range status.Problems {
		out = append(out, plan.Finding{Problem: text, Remedy: "Change the app; see docs/reference/routes.md.",
			Symptom: plan.Advisory})
	}
	return out
}

// appsOf returns the apps behind some routes, or none if one of them isn't declared.
func (s routes) appsOf(names []string) (apps []string) {
	for _, name := range names {
		if len(s.blocks[name].Resources) == 0 {
			return nil
		}
		for _, backend := range s.blocks[name].Resources {
			apps = append(apps, string(backend.Addr))
		}
	}
	return apps
}
