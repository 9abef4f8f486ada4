package diagnosis

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// examiner gives a run the reports of status, those of doctor about hosts and members, and those of connections.go.
type examiner struct {
	config    *Config
	reporters []*plan.Resource
	// calls are the connections that hosts had to each other before the run; see linux.Calls.
	calls map[string]map[string]string
	// foreign has the hosts with members of other configurations, and the ports that tasks had there before the run.
	foreign map[string][]uint16
	// programs has an app for each word that may name a program; see app.Resource.HostPrograms.
	programs     map[string]plan.Addr
	findPrograms steps.Output
	found        map[string][]string // by host
	begun        bool
	errors       map[string]erred // by key of a request
}

// Examiner implements plan.Desired.Examiner.
func (c *Config) Examiner(pass *plan.Desired, foreign map[string][]plan.Claim) plan.Examiner {
	e := &examiner{config: c, reporters: c.reporters(pass), foreign: map[string][]uint16{},
		programs: map[string]plan.Addr{}, found: map[string][]string{}, errors: map[string]erred{}}
	for _, r := range e.reporters {
		if a, isApp := r.Spec.(app.Resource); isApp {
			for _, word := range a.HostPrograms() {
				e.programs[word] = r.Addr
			}
		}
	}
	e.findPrograms.Script = fmt.Sprintf(programsText, strings.Join(slices.Sorted(maps.Keys(e.programs)), " "))
	for _, lane := range c.Members {
		for _, claim := range foreign[lane] {
			if service, runs := daemon.Claimed(claim); runs {
				e.foreign[lane] = nil
				e.reporters = append(e.reporters, &plan.Resource{Lane: lane, Spec: service})
			}
		}
	}
	return e.examine
}

func (e *examiner) examine(read plan.Reader, hosts []string) (out []plan.Report) {
	rs, facts := readReachable(e.reporters, e.queries, read)
	if !e.begun {
		e.calls, e.begun = linux.Calls(facts), true
		for lane := range e.foreign {
			e.foreign[lane] = linux.TaskPorts(facts[lane])
		}
	}
	d := e.config.diagnosis(facts, time.Now())
	clients := e.clients(rs, d)
	for _, r := range rs {
		in := plan.Input{Lanes: facts}.On(r.Lane)
		reports := d.of(r, nil)
		if c := checksOf(r); c != nil && in.Facts != nil {
			reports = append(reports, placed(r, c.Status(in), false)...)
		}
		for _, report := range merge(reports) {
			report.Of, report.Peers = r.Addr, slices.Concat(report.Peers, clients.taskHosts[r.Addr])
			out = append(out, report)
		}
	}
	for _, host := range hosts {
		login := plan.Report{Kind: "host", Name: host, Host: host}
		if facts[host] == nil {
			login.Findings = []plan.Finding{{Problem: "it no longer answers over SSH"}}
		}
		if out = append(out, login); clients.agents[host] {
			out = append(out, e.programsOn(host, facts[host])...)
		}
	}
	return append(out, clients.try(read, hosts, e.errors)...)
}

func (e *examiner) queries(r *plan.Resource) []plan.Query {
	qs := slices.Clip(statusQueries(r))
	if c := checksOf(r); c != nil {
		qs = append(qs, c.StatusQueries()...)
	}
	_, isHost := r.Spec.(linux.Host)
	if isHost && !e.begun {
		qs = append(qs, linux.Connections())
	}
	if isHost && len(e.programs) > 0 {
		qs = append(qs, e.findPrograms)
	}
	return qs
}

// programsText prints those of some words that are programs.
const programsText = `for word in %s; do
  case $word in */*) [ -f "$word" ] && [ -x "$word" ] ;; *) command -v "$word" >/dev/null ;; esac && echo "$word"
done; :`

// programsOn reports on the programs that an agent's host has had during the run. Their tasks run on without them, and
// only the next ones fail.
func (e *examiner) programsOn(host string, f plan.Facts) (out []plan.Report) {
	answer, asked := e.findPrograms.In(f)
	if !asked || answer.Late {
		return nil
	}
	now := strings.Fields(answer.String())
	e.found[host] = providers.SortedSet(append(e.found[host], now...))
	for _, name := range e.found[host] {
		r := plan.Report{Of: e.programs[name], Kind: "program", Name: name, Host: host}
		if !slices.Contains(now, name) {
			r.Findings = []plan.Finding{{Symptom: plan.Unreachable,
				Problem: fmt.Sprintf("it is missing, and the command of %s names it", r.Of)}}
		}
		out = append(out, r)
	}
	return out
}

// checksOf returns the checks of a host or a member. The others are about the servers of packages and downloads.
func checksOf(r *plan.Resource) plan.StatusReporter {
	if _, isHost := r.Spec.(linux.Host); isHost || r.Group != "" {
		return plan.ChecksOf(r.Spec)
	}
	return nil
}
