package proxy

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/reach"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps"
)

// A task can pass its health check and fail each real request. The follower counts what users get.

// routeReports has a report for each route that gets requests.
func (s routes) routeReports(status table.Status) (out []plan.Report) {
	for _, r := range status.Routes {
		if r.Usual.Requests+r.Recent.Requests == 0 {
			continue
		}
		report := plan.Report{Kind: reach.Route, Name: r.Name}
		failing := providers.Filter(r.Failing, func(a table.Answers) bool { return a.Worse(r.Usual) || a.AllFail() })
		if len(failing) > 0 {
			report.Peers = s.hostsOf(failing)
			f := plan.Finding{Problem: s.describeErrors(failing, r.Usual), Symptom: plan.WrongAnswers,
				Lacks: s.appsOf([]string{r.Name}), Remedy: s.remedyOfErrors(r, failing)}
			if !slices.ContainsFunc(failing, func(a table.Answers) bool { return a.Worse(r.Usual) }) {
				f.Symptom = plan.Advisory // it is nothing new
			}
			report.Findings = []plan.Finding{f}
		}
		out = append(out, report)
	}
	return out
}

// hostsOf returns the hosts of some tasks, by their declared names where they have one.
func (p *proxy) hostsOf(list []table.Answers) (hosts []string) {
	for _, a := range list {
		if ip, _, err := net.SplitHostPort(a.Task); err == nil {
			hosts = append(hosts, cmp.Or(p.hostsByName[ip], ip))
		}
	}
	return providers.SortedSet(hosts)
}

func (p *proxy) describeErrors(failing []table.Answers, usual table.Counts) string {
	first := failing[0]
	text := fmt.Sprintf("%d of the last %d requests to %s got errors", first.Errors, first.Requests, first.App)
	if hosts := p.hostsOf(failing); hosts != nil {
		text += ", on " + diag.Listed(hosts, 5)
	}
	if usual.Requests > 0 {
		text += fmt.Sprintf("; before, %d%% did", 100*usual.Errors/usual.Requests)
	}
	return text
}

// remedyOfErrors blames the hosts if the tasks on others work.
func (s routes) remedyOfErrors(r table.RouteStatus, failing []table.Answers) string {
	name := failing[0].App
	for _, res := range s.blocks[r.Name].Resources {
		if a, _ := app.DeployedBy(res.Spec); a.Name == failing[0].App {
			name = strings.TrimPrefix(string(res.Addr), "app.")
		}
	}
	rest := r.Recent
	for _, a := range failing {
		if a.Task != "" {
			rest.Requests, rest.Errors = rest.Requests-a.Requests, rest.Errors-a.Errors
		}
	}
	if hosts := s.hostsOf(failing); hosts != nil && rest.Serves() {
		return fmt.Sprintf("Its other tasks work. Read its output (clusterform logs %s), and test the host: "+
			"clusterform verify %s", name, hosts[0])
	}
	return fmt.Sprintf("Read its output: clusterform logs %s. To undo its last deployment: "+
		"clusterform app rollback %[1]s", name)
}

// errorsLast is how long the new tasks of an app may fail their requests, for example while they warm up.
const errorsLast = 12 * time.Second

const errorsHint = "If the new version is meant to answer like this, set lifecycle { gate = false } in its block."

// verdict compares the answers of an app after a deployment with those before, on one host of the proxy.
type verdict struct {
	*proxy
	host string
	app  app.Deployed
	// requests are our own, by site. They judge the routes that nobody uses at the moment.
	requests map[string]steps.HTTP
	// These are read before the deployment. A run that only finishes one has none.
	statuses map[string]int // by site
	failed   bool
}

func (p *proxy) verdictOn(host string, a app.Deployed, sites []string) *verdict {
	v := &verdict{proxy: p, host: host, app: a, requests: map[string]steps.HTTP{}}
	for _, site := range sites {
		server := reach.Server{Site: site, Address: net.JoinHostPort(p.localAddress(), strconv.Itoa(p.settings.Port))}
		v.requests[site] = server.Request(requestTimeout)
	}
	return v
}

const requestTimeout = 5 * time.Second

// failing returns the answers of the app's tasks that are worse than usual, and what is usual.
func (v *verdict) failing(f plan.Facts, worse func(now, usual table.Counts) bool) ([]table.Answers, table.Counts) {
	status, _ := statusIn(f)
	for _, r := range status.Routes {
		if list := providers.Filter(r.Failing, func(a table.Answers) bool {
			return a.Platform == v.app.Platform && a.App == v.app.Name && worse(a.Counts, r.Usual)
		}); len(list) > 0 {
			return list, r.Usual
		}
	}
	return nil, table.Counts{}
}

func (v *verdict) queries() []plan.Query {
	all := []plan.Query{statusFile}
	for _, site := range slices.Sorted(maps.Keys(v.requests)) {
		all = append(all, v.requests[site])
	}
	return all
}

// before notes how the old tasks answer.
func (v *verdict) before() plan.Operation {
	what := fmt.Sprintf("note how %s answers on %s", v.app.Name, v.host)
	note := func(f plan.Facts, _ steps.Turn) steps.Move {
		list, _ := v.failing(f, table.Counts.MayBeWorse)
		v.statuses, v.failed = map[string]int{}, len(list) > 0 && list[0].Task == ""
		for site, q := range v.requests {
			answer, _ := q.In(f)
			v.statuses[site] = answer.Status
		}
		return steps.Move{Done: true}
	}
	return steps.Delegate{What: what, Lane: v.host, Optional: true,
		Ops: []plan.Operation{steps.Call{What: what, Watch: v.queries(), Next: note}}}
}

// after fails if the new tasks keep answering with errors. It waits only while they seem to. Our own requests come
// last, because the proxy counts them too.
func (v *verdict) after() []plan.Operation {
	call := steps.Call{What: "serve the users of " + v.app.Name, Watch: []plan.Query{statusFile}, Next: v.byCounts,
		Timeout: errorsLast, Hint: errorsHint}
	own := call
	own.Watch, own.Next = v.queries(), v.byOwnRequests
	if len(v.requests) == 0 {
		return []plan.Operation{call}
	}
	return []plan.Operation{call, own}
}

func (v *verdict) byCounts(f plan.Facts, t steps.Turn) steps.Move {
	worse := table.Counts.MayBeWorse
	if t.Expired {
		worse = table.Counts.Worse
	}
	list, usual := v.failing(f, worse)
	if len(list) == 0 || v.failed {
		return steps.Move{Done: true}
	}
	return steps.Move{State: v.describeErrors(list, usual)}
}

// byOwnRequests takes a rejection for a failure only if the users get it too: a new version may drop a page.
func (v *verdict) byOwnRequests(f plan.Facts, _ steps.Turn) steps.Move {
	rejected, _ := v.failing(f, func(now, usual table.Counts) bool {
		return now.Requests >= fewestUsers && now.Strictly().MayBeWorse(usual.Strictly())
	})
	for _, site := range slices.Sorted(maps.Keys(v.requests)) {
		answer, _ := v.requests[site].In(f)
		was, now := v.statuses[site], answer.Status
		fails := reach.IsError(now) && !reach.IsError(was)
		rejects := now >= http.StatusBadRequest && was < http.StatusBadRequest && len(rejected) > 0
		if was > 0 && !v.failed && (fails || rejects) {
			return steps.Move{State: fmt.Sprintf("%s answers with status %d; before, it was %d", site, now, was)}
		}
	}
	return steps.Move{Done: true}
}

// fewestUsers is more requests than runs send themselves.
const fewestUsers = 5
