package metronome

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/providers/mesos"
	"github.com/clusterform/clusterform/steps"
)

func (j Job) Queries() []plan.Query { return []plan.Query{j.all(), steps.Clock{}} }

// Compare implements app.Workload.
func (j Job) Compare(in plan.Input) app.State {
	s, why, asked := j.read(in.Facts)
	as := j.jobs.declaredAs(j.id)
	out := app.State{Platform: "Metronome", Asked: asked, Unread: why, Exists: s.def != nil, Owner: s.owner(),
		Running: len(s.ActiveRuns), History: s.history(), Declared: as != "" && as != j.was, Abandoned: j.abandoned}
	out.AsRoot = runsAsRoot(definition.Member(s.def, "run"))
	if !asked || j.was != "" {
		return out
	}
	if out.Deltas = j.differs(s, in.Owned); len(out.Deltas) > 0 {
		out.Consequences.Effects = out.Takeover(in, app.Jobs, j.id)
	}
	if !out.Exists && in.Owned == nil {
		out.Consequences.Effects = append(out.Consequences.Effects, mesos.MisfitEffects("the job "+j.id, j.misfit)...)
	}
	if next := j.upcoming(in.Facts); next != "" {
		out.Notes = []string{next}
	}
	return out
}

// Apply implements app.Workload.
func (j Job) Apply(goal app.Goal, s app.State) (ops []plan.Operation) {
	if goal == app.Remove {
		return []plan.Operation{j.remove()}
	}
	if j = j.withUser(s.AsRoot); !s.Exists {
		ops = append(ops, j.create(s.Unread != ""))
	}
	if s.Exists || s.Unread != "" {
		ops = append(ops, j.replace())
	}
	if j.grace() != nil {
		ops = append(ops, j.replaceRun())
	}
	return ops
}

// owner returns the configuration that a job is labelled for, "" for none.
func (s shown) owner() string { return definition.Owner(s.def) }

// grace returns a field that API calls with schedules refuse, so that it needs its own call.
func (j Job) grace() any { return definition.Member(j.def, "run")[graceField] }

const graceField = "taskKillGracePeriodSeconds"

// one asks for this job only.
func (j Job) one() steps.Ask { return j.ask("/v1/jobs/" + j.id + "?embed=schedules&embed=activeRuns") }

// now reads the job while it is being changed.
func (j Job) now(f plan.Facts) (s shown, why string) {
	answer, _ := j.one().In(f)
	if answer.Status == http.StatusNotFound {
		return s, ""
	}
	raw, err := j.one().Decode[json.RawMessage](f)
	if err == nil {
		s, err = parse(raw)
	}
	return s, problem(err)
}

// call sends the definition. done says whether the job is as it is to be after that.
func (j Job) call(what, method, path string, done func(shown) bool) steps.Call {
	body := definition.Copied(j.def)
	if run := definition.Member(body, "run"); !strings.HasPrefix(path, "/v1") {
		delete(run, graceField)
	} else { // schedules stay as they are
		delete(body, "schedules")
	}
	for _, c := range definition.Objects(definition.Member(body, "run", "placement")["constraints"]) {
		if c["operator"] == "IS" {
			c["operator"] = "EQ" // all versions accept EQ, and answer with IS
		}
	}
	holds := func(f plan.Facts) (bool, string) {
		s, why := j.now(f)
		return why == "" && s.def != nil && done(s), cmp.Or(why, "Metronome has another definition of it")
	}
	request := func(plan.Facts) (steps.Ask, string) {
		q := j.ask(path)
		q.Method, q.Body, q.ContentType = method, definition.Revealed(body, j.hidden), "application/json"
		return q, ""
	}
	return steps.Call{What: what, Watch: []plan.Query{j.one()}, Next: steps.Ensure(holds, request),
		Hint: "On Java 15 or later, Metronome ends whenever it is sent a job, because it checks jobs with a " +
			"JavaScript engine that Java no longer has. Run it on Java 8 or 11."}
}

// Images returns the container images that the job runs.
func (j Job) Images() []string { return definition.Images(j.def) }

// create makes the job. With maybe, the job may exist already, which counts as success.
func (j Job) create(maybe bool) plan.Operation {
	done := j.asDeclared
	if maybe {
		done = func(shown) bool { return true }
	}
	return j.call("create the job "+j.id, http.MethodPost, "/v0/scheduled-jobs", done)
}

func (j Job) replace() plan.Operation {
	return j.call("change the job "+j.id, http.MethodPut, "/v0/scheduled-jobs/"+j.id, j.asDeclared)
}

// asDeclared reports whether the job is as declared, except for the field with its own call.
func (j Job) asDeclared(s shown) bool {
	return !slices.ContainsFunc(j.differs(s, nil), func(d plan.Delta) bool { return d.Field != "run."+graceField })
}

func (j Job) replaceRun() plan.Operation {
	return j.call("set "+graceField+" of the job "+j.id, http.MethodPut, "/v1/jobs/"+j.id, func(s shown) bool { return len(j.differs(s, nil)) == 0 })
}

// Pause implements app.Job.
func (j Job) Pause() plan.Operation {
	paused := func(f plan.Facts) (bool, string) {
		now, why := j.now(f)
		return why == "" && now.history().Next.IsZero(), cmp.Or(why, "its schedule is enabled")
	}
	request := func(f plan.Facts) (q steps.Ask, why string) {
		now, why := j.now(f)
		for _, s := range definition.Objects(now.def["schedules"]) {
			delete(s, "nextRunAt")
			s["enabled"], q = false, j.ask(fmt.Sprint("/v1/jobs/", j.id, "/schedules/", s["id"]))
			q.Method, q.Body, q.ContentType = http.MethodPut, definition.Revealed(s, nil), "application/json"
		}
		return q, why
	}
	return steps.Call{What: "disable the schedule of " + j.id, Watch: []plan.Query{j.one()},
		Next: steps.Ensure(paused, request)}
}

// remove deletes the job and ends its runs, unless another configuration has taken it over.
func (j Job) remove() plan.Operation {
	request := j.ask("/v1/jobs/" + j.id + "?stopCurrentJobRuns=true")
	request.Method = http.MethodDelete
	gone := func(f plan.Facts) (bool, string) {
		now, why := j.now(f)
		return now.def == nil && why == "", cmp.Or(why, "it is still there")
	}
	next := steps.Ensure(gone, func(f plan.Facts) (steps.Ask, string) {
		now, why := j.now(f)
		if other := now.owner(); other != "" && other != j.owner {
			why = fmt.Sprintf("it now belongs to the configuration %q, and stays", other)
		}
		return request, why
	})
	return steps.Call{What: "remove the job " + j.id, Watch: []plan.Query{j.one()}, Next: next}
}
