package chronos

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/steps"
)

// Keys of a claim's data.
const urlKey, jobKey = "chronos", "job"

// Job is a job that Chronos has.
type Job struct {
	*Platform
	name string
	def  object
	// was is the id of its claim if its block is gone. abandoned says that the block of its Chronos is gone, too.
	was       string
	abandoned bool
}

// AcceptJob implements app.JobPlatform. Of the job's own arguments, only env has an effect on Chronos, so that secrets
// can stay out of the definition.
func (p *Platform) AcceptJob(in *providers.Instance, s *app.JobSpec) (app.Job, diag.List) {
	if !app.Sets(in.Body, blockName) {
		return nil, diag.Errorf(in.Range, "Definition is missing", "clusterform doesn't create jobs on Chronos. "+
			"Declare an existing one with chronos { json = file(\"job.json\") }, or choose another platform.")
	}
	w := read(in)
	if w.Diags.HasErrors() {
		return nil, w.Diags
	}
	var variables []any
	for _, name := range slices.Sorted(maps.Keys(s.Env.V.Values)) {
		variables = append(variables, object{"name": name, "value": s.Env.V.Values[name]})
	}
	given, _ := w.Def["environmentVariables"].([]any)
	w.Def["environmentVariables"] = append(variables, given...)
	later := slices.Collect(maps.Keys(in.Body.Attrs))
	for _, n := range in.Body.Blocks {
		later = append(later, n.Type)
	}
	later = slices.DeleteFunc(providers.SortedSet(later), func(name string) bool {
		return name == "platform" || name == "env" || name == blockName || !app.Sets(in.Body, name)
	})
	if len(later) > 0 {
		w.Diags = diag.Warnf(in.Range, "Setting has no effect yet", "Chronos keeps the job as it is in json. These "+
			"apply when it has moved: %s.", strings.Join(later, ", "))
	}
	j := Job{Platform: p, name: text(w.Def["name"]), def: w.Def}
	p.claims.Store(j.name, p.address+":"+j.name)
	return j, w.Diags
}

// Named implements app.Catalog.
func (p *Platform) Named(name string) app.Workload { return Job{Platform: p, name: name, was: name} }

func (j Job) Name() string { return j.name }

func (j Job) Data() map[string]string { return map[string]string{urlKey: j.url, jobKey: j.name} }

func (j Job) Declared() string { return string(definition.Encoded(j.def)) }

func (j Job) Images() []string { return definition.Images(j.def) }

func (p *Platform) ask(path string) steps.Ask {
	return steps.Ask{API: p.api, Path: p.root + path, Timeout: 20 * time.Second}
}

func (p *Platform) all() steps.Ask { return p.ask("/jobs") }

// graph has a line "node,NAME,RESULT,STATE" for each job.
func (p *Platform) graph() steps.Ask { return p.ask("/graph/csv") }

func (j Job) Queries() []plan.Query { return []plan.Query{j.all(), j.graph()} }

func problem(err error) string {
	if e, is := errors.AsType[steps.StatusError](err); is {
		return fmt.Sprintf("Chronos answered %d", e.Status)
	} else if err != nil {
		return err.Error()
	}
	return ""
}

// list returns all jobs. why says why they aren't known.
func (p *Platform) list(f plan.Facts) (jobs []object, why string) {
	jobs, err := p.all().DecodeCopy[[]object](f)
	if err != nil {
		return nil, problem(err)
	}
	return jobs, ""
}

// find returns the job as Chronos has it, nil for none, and the names of those that run after it.
func (j Job) find(f plan.Facts) (def object, dependents []string, why string) {
	all, why := j.list(f)
	for _, o := range all {
		if o["name"] == j.name {
			def = o
		} else if slices.Contains(texts(o["parents"]), j.name) {
			dependents = append(dependents, text(o["name"]))
		}
	}
	return def, providers.SortedSet(dependents), why
}

// Compare implements app.Workload.
func (j Job) Compare(in plan.Input) app.State {
	def, dependents, why := j.find(in.Facts)
	graph, asked := j.graph().In(in.Facts)
	claim, declared := j.claims.Load(j.name)
	s := app.State{Platform: "Chronos", Asked: asked, Unread: cmp.Or(why, problem(graph.Err())), Exists: def != nil,
		History: history(def), Declared: declared && claim != j.was, Abandoned: j.abandoned}
	for line := range strings.Lines(string(graph.Body)) {
		if strings.HasPrefix(line, "node,"+j.name+",") && !strings.HasSuffix(strings.TrimSpace(line), ",idle") {
			s.Running = 1
		}
	}
	switch {
	case j.was != "" && len(dependents) > 0: // Chronos would give them its schedule, and drop their containers
		s.Impossible = fmt.Sprintf("These jobs on Chronos run after %s: %s. Move or delete them first.",
			j.name, strings.Join(dependents, ", "))
	case j.was != "" || s.Unread != "":
	case def == nil:
		s.Impossible = fmt.Sprintf("Chronos has no job %s, and clusterform doesn't create jobs there. Remove the "+
			"block, or choose another platform.", j.name)
	case len(differing(def, j.def)) > 0:
		s.Impossible = fmt.Sprintf("The job %s differs on Chronos in %s, and clusterform doesn't change jobs there. "+
			"Copy its definition from %s/jobs, or change it in Chronos.",
			j.name, strings.Join(differing(def, j.def), ", "), j.url)
	}
	return s
}

func history(def object) app.History {
	count := func(field string) int { n, _ := def[field].(float64); return int(n) }
	h := app.History{Succeeded: count("successCount"), Failed: count("errorCount"),
		Failing: count("errorsSinceLastSuccess") > 0}
	if s, _ := scheduleOf(def); def["disabled"] != true && s.repeats != "0" {
		h.Next = s.start
	}
	return h
}

// Apply implements app.Workload. The goal Deploy is only left if Chronos didn't answer the plan.
func (j Job) Apply(goal app.Goal, _ app.State) []plan.Operation {
	if goal != app.Remove {
		return []plan.Operation{steps.WaitFor{What: "Chronos to have the job " + j.name, Queries: j.Queries(),
			Timeout: time.Minute, Until: func(f plan.Facts) (bool, string) {
				s := j.Compare(plan.Input{Facts: f})
				return s.Unread+s.Impossible == "", s.Unread + s.Impossible
			}}}
	}
	gone := func(f plan.Facts) (bool, string) {
		def, _, why := j.find(f)
		return def == nil && why == "", cmp.Or(why, "it is still there")
	}
	request := func(f plan.Facts) (steps.Ask, string) {
		q, s := j.ask("/job/"+url.PathEscape(j.name)), j.Compare(plan.Input{Facts: f})
		q.Method = http.MethodDelete
		return q, s.Unread + s.Impossible
	}
	return []plan.Operation{steps.Call{What: "remove the job " + j.name, Watch: j.Queries(),
		Next: steps.Ensure(gone, request)}}
}

// Pause implements app.Job. Chronos can only replace a whole job, so it gets its own definition back.
func (j Job) Pause() plan.Operation {
	paused := func(f plan.Facts) (bool, string) {
		def, _, why := j.find(f)
		return why == "" && (def == nil || def["disabled"] == true), cmp.Or(why, "it is enabled")
	}
	request := func(f plan.Facts) (steps.Ask, string) {
		def, _, why := j.find(f)
		q := j.ask("/iso8601")
		if def == nil {
			return q, why
		} else if def["schedule"] == nil {
			q = j.ask("/dependency")
		}
		if def["disabled"] = true; definition.Len(def["fetch"]) > 0 {
			delete(def, "uris") // answers have both, and requests must not
		}
		q.Method, q.Body, q.ContentType = http.MethodPost, string(definition.Encoded(def)), "application/json"
		return q, ""
	}
	return steps.Call{What: "disable the job " + j.name, Watch: []plan.Query{j.all()},
		Next: steps.Ensure(paused, request)}
}

var errNoRuns = errors.New("runs on Chronos aren't supported. Use its own pages, or move the job first")

func (j Job) Runs(app.Ask) ([]app.Run, error) { return nil, errNoRuns }

func (j Job) Tasks(app.Ask, bool) ([]app.Instance, error) { return nil, errNoRuns }

func (j Job) Logs(app.Ask, []app.Instance, string, int) (func() ([]app.LogChunk, error), error) {
	return nil, errNoRuns
}

// Start and Stop are never reached, because their callers need Runs first.
func (j Job) Start([]app.Run, time.Duration) plan.Operation { panic("chronos: " + errNoRuns.Error()) }

func (j Job) Stop(app.Run) plan.Operation { panic("chronos: " + errNoRuns.Error()) }
