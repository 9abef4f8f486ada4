package metronome

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/definition"
	"github.com/clusterform/clusterform/steps"
)

func (j Job) Queries() []plan.Query { return []plan.Query{j.all(), steps.Clock{}} }

func (j Job) Diff(in plan.Input) plan.Change {
	s, why, asked := j.read(in.Facts)
	if !asked {
		return plan.Change{Action: plan.Unknown}
	}
	c := plan.Change{Action: plan.Update, Deltas: j.differs(s, in.Owned)}
	if next := j.upcoming(in.Facts); next != "" {
		c.Notes = []string{next}
	}
	owner := s.owner()
	switch {
	case why != "":
		c.Why = []string{"Metronome doesn't answer yet, so this is decided when it does: " + why}
		if in.Owned == nil {
			c.Action = plan.Create
		}
		c.Ops = []plan.Operation{j.create(true), j.replace()}
	case s.def == nil:
		c.Action, c.Ops = plan.Create, []plan.Operation{j.create(false)}
	case owner != "" && owner != j.owner:
		return plan.Change{Action: plan.None, Unsafe: true, Problem: fmt.Sprintf("The job %s belongs to the configuration %q. Use another name, or remove it there first.", j.id, owner)}
	case len(c.Deltas) == 0:
		return plan.NoChange()
	default:
		if in.Owned == nil && owner == "" {
			c.Why = append(c.Why, "it exists already, and this configuration takes it over")
		}
		if n := len(s.ActiveRuns); n > 0 {
			c.Notes = append(c.Notes, fmt.Sprintf("%s now, as it was defined before", runsNow(n)))
		}
		c.Ops = []plan.Operation{j.replace()}
	}
	if j.grace() != nil {
		c.Ops = append(c.Ops, j.replaceRun())
	}
	return c
}

// owner returns the configuration that a job is labelled for, "" for none.
func (s shown) owner() string {
	name, _ := definition.Member(s.def, "labels")[definition.OwnerLabel].(string)
	return name
}

func runsNow(n int) string {
	if n == 1 {
		return "one run goes on"
	}
	return providers.Count(n, "run") + " go on"
}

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
	if why := problem(answer); why != "" {
		return s, why
	}
	s, err := parse(answer.Body)
	if err != nil {
		return s, "Metronome's answer is unreadable: " + err.Error()
	}
	return s, ""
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
	for _, d := range j.differs(s, nil) {
		if d.Field != "run."+graceField {
			return false
		}
	}
	return true
}

func (j Job) replaceRun() plan.Operation {
	return j.call("set "+graceField+" of the job "+j.id, http.MethodPut, "/v1/jobs/"+j.id, func(s shown) bool { return len(j.differs(s, nil)) == 0 })
}

// removal removes a job by its claim in a ledger. abandoned says that the block of its
// Metronome is gone, too.
func (j Job) removal(c plan.Claim, abandoned bool) plan.Spec {
	leave := func(why string) plan.Change { return plan.Change{Action: plan.Forget, Why: []string{why}} }
	foreign := func(s shown) string {
		if s.owner() == "" || s.owner() == c.Configuration {
			return ""
		}
		return fmt.Sprintf("it now belongs to the configuration %q, and stays", s.owner())
	}
	return providers.Removal{Asks: []plan.Query{j.all()}, Decide: func(f plan.Facts) plan.Change {
		s, why, _ := j.read(f)
		switch as := j.jobs.declaredAs(j.id); {
		case c.Adopted:
			return leave("it existed before clusterform, and stays")
		case as != "" && as != c.ID:
			return leave("another block declares it now")
		case why != "" && abandoned:
			return leave("its Metronome doesn't answer and is no longer declared, so it stays: " + why)
		case why != "":
			return plan.Change{Action: plan.Unknown, Notes: []string{"Metronome doesn't answer, so the job stays until an apply that reaches it: " + why}}
		case s.def == nil:
			return plan.Change{}
		case foreign(s) != "":
			return leave(foreign(s))
		}
		request := j.ask("/v1/jobs/" + j.id + "?stopCurrentJobRuns=true")
		request.Method = http.MethodDelete
		gone := func(f plan.Facts) (bool, string) {
			now, why := j.now(f)
			return now.def == nil && why == "", cmp.Or(why, "it is still there")
		}
		next := steps.Ensure(gone, func(f plan.Facts) (steps.Ask, string) {
			now, why := j.now(f)
			return request, cmp.Or(why, foreign(now))
		})
		call := steps.Call{What: "remove the job " + j.id, Watch: []plan.Query{j.one()}, Next: next}
		out := plan.Change{Ops: []plan.Operation{call}}
		if n := len(s.ActiveRuns); n > 0 {
			out.Risk, out.Agreed = plan.Risk{Level: plan.Kills, Tasks: n}, true
		}
		return out
	}}
}
