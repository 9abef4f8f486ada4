package app

import (
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// JobSpec is what every platform understands of a job.
type JobSpec struct {
	Task
	Platform    providers.Attr[providers.Ref] `cf:"platform,required" doc:"platform that runs the job, such as metronome.main"`
	Name        providers.Attr[string]        `cf:"name" doc:"name on the platform, with dots between its parts; default: the label"`
	Description providers.Attr[string]        `cf:"description" doc:"description that the platform shows"`
	Volumes     []JobVolume                   `cf:"volume,block" doc:"mounts a directory of the agent; the label is the path in the container"`
	Schedule    *Schedule                     `cf:"schedule,block" doc:"cron schedule; without a schedule, the job runs only on demand, such as with clusterform job run"`
}

// JobVolume is a directory of the host in the task of a job.
type JobVolume struct {
	Path     string                 `cf:",label"`
	Range    diag.Range             `cf:",range"`
	Host     providers.Attr[string] `cf:"host,required" doc:"directory on the agent"`
	ReadOnly providers.Attr[bool]   `cf:"read_only" doc:"mount the volume read-only"`
}

// AsVolume returns the same mount for an app.
func (v JobVolume) AsVolume() Volume {
	return Volume{Path: v.Path, Range: v.Range, Host: v.Host, ReadOnly: v.ReadOnly}
}

// Schedule says when a job runs.
type Schedule struct {
	Range      diag.Range                         `cf:",range"`
	Cron       providers.Attr[string]             `cf:"cron,required" doc:"minute, hour, day of month, month and day of week, such as \"0 2 * * *\"; if day of month and day of week are both set, both must match"`
	Timezone   providers.Attr[string]             `cf:"timezone" doc:"IANA time zone, such as Europe/Berlin; default: UTC"`
	Deadline   providers.Attr[providers.Duration] `cf:"starting_deadline" doc:"time in which a run must find an agent; otherwise the run fails; default: 15m"`
	Concurrent providers.Attr[bool]               `cf:"concurrent" doc:"start a run even if the previous run is still active; default: true"`
	Enabled    providers.Attr[bool]               `cf:"enabled" doc:"false suspends the schedule"`
}

func (ks expander) expandJob(in *providers.Instance, s *JobSpec) (providers.Expansion, diag.List) {
	d, ds := ks.declare(in, s.Platform)
	if ds != nil {
		return providers.Expansion{}, ds
	}
	var j Job
	s = new(JobSpec) // with the settings that are carried over
	ds = d.admit(func(in *providers.Instance) (ds diag.List) {
		if ds = providers.Decode(in.Body, s); !ds.HasErrors() {
			ds = s.check(in, in.Body)
		}
		if !ds.HasErrors() {
			var more diag.List
			j, more = d.acceptJob(in, s)
			ds = append(ds, more...)
		}
		return ds
	})
	if ds.HasErrors() {
		return providers.Expansion{}, ds
	}
	m := managed{kind: Jobs, ID: claimID(s.Platform.V.ID, j.Name()), owner: in.World.Name, Written: d}
	alone := s.Schedule != nil && !s.Schedule.Concurrent.Or(true)
	r := resource(in, d.Platform, JobResource{Job: j, managed: m, alone: alone, Volumes: s.Volumes})
	s.guard(r)
	ds = append(ds, s.guardSite(in, r)...)
	return providers.Expansion{Resources: []*plan.Resource{r}}, ds
}

// JobResource is a job as a plan sees it.
type JobResource struct {
	Job Job
	managed
	alone   bool // a run doesn't start while another is active
	Volumes []JobVolume
}

var (
	_ plan.Digester       = JobResource{}
	_ plan.StatusReporter = JobResource{}
)

func (r JobResource) Queries() []plan.Query { return r.Job.Queries() }

func (r JobResource) Claim() plan.Claim { return r.claim(r.Job) }

// Inherits implements plan.Heir.
func (r JobResource) Inherits(c plan.Claim, f plan.Facts) bool { return r.inherits(r.Job, c, f) }

func (r JobResource) Digest() string { return r.Job.Declared() }

func (r JobResource) Diff(in plan.Input) plan.Change {
	s := stateOf(r.Job, in)
	if r.gone {
		c := r.remove(r.Job, in, s)
		if c.Action == plan.Delete && s.Impossible != "" {
			return plan.Change{Action: plan.None, Refusal: plan.Impossible(s.Impossible)}
		}
		if next, _ := in.Successor.(JobResource); c.Action == plan.Delete && r.yields(in) {
			c.Effects = append(c.Effects, r.lostDrift(in.Facts, next)...)
			return r.handOver(c, next)
		} else if c.Action == plan.Delete {
			c.Why = []string{"it is no longer declared"}
		}
		return c
	}
	c, final := r.begin(r.Job, in, s)
	switch {
	case final:
		return r.takeOver(c, in)
	case len(s.Deltas) == 0:
		return plan.NoChange()
	case s.Running == 1:
		c.Notes = append(c.Notes, "one run is active, and keeps its previous definition")
	case s.Running > 1:
		c.Notes = append(c.Notes, providers.Count(s.Running, "run")+" are active, and keep their previous definition")
	}
	c.Ops = r.Job.Apply(Deploy, s)
	return r.takeOver(c, in)
}

// Problem says why nothing is known of a workload, or that it doesn't exist; "" otherwise.
func (s State) Problem() string {
	switch {
	case s.Unread != "":
		return "unknown: " + s.Unread
	case !s.Exists:
		return "not deployed"
	}
	return ""
}

func (r JobResource) StatusQueries() []plan.Query { return r.Queries() }

func (r JobResource) Status(in plan.Input) []plan.Report {
	s, name := stateOf(r.Job, in), r.Job.Name()
	out := plan.Report{Kind: Jobs, Name: name, Facts: []plan.ReportField{
		{Name: "active_runs", Value: s.Running, Text: fmt.Sprint(s.Running)},
		{Name: "succeeded", Value: s.History.Succeeded, Text: fmt.Sprint(s.History.Succeeded)},
		{Name: "failed", Value: s.History.Failed, Text: fmt.Sprint(s.History.Failed)},
	}}
	switch {
	case s.Unread != "" && r.Written != nil:
		for i := range out.Facts {
			out.Facts[i].Text = "?"
		}
		out.Findings = []plan.Finding{{Problem: s.Problem(), Lacks: []string{r.Written.Address},
			Remedy: "Look at its platform: clusterform doctor"}}
	case s.Problem() != "":
		out.Findings = []plan.Finding{{Problem: s.Problem(), Remedy: "clusterform apply"}}
	case s.History.Failing:
		out.Findings = []plan.Finding{{Problem: "its last run failed", Symptom: plan.Advisory,
			Remedy: "clusterform logs " + name + " -failed -stderr"}}
	}
	return []plan.Report{out}
}

// Begun returns the oldest run that isn't in known, nil for none.
func Begun(runs, known []Run) *Run {
	for _, r := range slices.Backward(runs) {
		if !slices.ContainsFunc(known, func(k Run) bool { return k.ID == r.ID }) {
			return &r
		}
	}
	return nil
}

// Stopped returns a spec whose plan ends runs of the job.
func (r JobResource) Stopped(runs []Run) plan.Spec { return stop{r.Job, runs} }

type stop struct {
	job  Job
	runs []Run
}

func (s stop) Queries() []plan.Query { return plan.QueriesOf(s.job.Runs) }

func (s stop) Claim() plan.Claim { return plan.Claim{} }

func (s stop) Diff(in plan.Input) plan.Change {
	now, err := s.job.Runs(in.Facts.Ask)
	if err != nil {
		return plan.Change{Refusal: plan.Impossiblef("The runs can't be read: %v.", err)}
	}
	c := plan.NoChange()
	for _, r := range now {
		if r.Active() && slices.ContainsFunc(s.runs, func(x Run) bool { return x.ID == r.ID }) {
			c.Action, c.Ops = plan.Update, append(c.Ops, s.job.Stop(r))
			c.Deltas = append(c.Deltas, plan.Delta{Field: "run " + r.ID, Before: r.State, After: "stopped"})
			c.Risk, c.Agreed = plan.Risk{Level: plan.Kills, Tasks: len(c.Ops)}, true
		}
	}
	return c
}
