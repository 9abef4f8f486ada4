package metronome

import (
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/providers/mesos"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/steps"
)

// Job is a job on a Metronome.
type Job struct {
	*Handle
	id    string
	owner string // name of the configuration
	def   definition.JSON
	// hidden are the sensitive environment variables, which def has by name.
	hidden map[string]secret.Text
	// user is the cluster's default for it, "" for none; see withUser.
	user string
	// misfit says why its runs have no place on the declared agents; "" if they may.
	misfit string
	// was is the id of its claim if its block is gone. abandoned says that the block of its
	// Metronome is gone, too.
	was       string
	abandoned bool
}

// AcceptJob implements app.JobPlatform.
func (h *Handle) AcceptJob(in *providers.Instance, b *app.JobSpec) (app.Job, diag.List) {
	w := &definition.Writer{In: in, Kind: "job", Root: "run"}
	if define(w, b); !w.Diags.HasErrors() {
		check(w, h.Version)
	}
	if w.Diags.HasErrors() {
		return nil, w.Diags
	}
	j := Job{Handle: h, id: fmt.Sprint(w.Def["id"]), owner: in.World.Name, def: w.Def, hidden: w.Hidden}
	h.jobs.declare(j.id, h.Name+":"+j.id)
	run := definition.Member(w.Def, "run")
	user, _ := run["user"].(string)
	tasks := mesos.Tasks{Of: string(in.Addr), At: in.Range, Users: []string{user}, Image: hasImage(run)}
	if runsAsRoot(run) {
		j.user = h.tenant.TaskUser()
	}
	agents, role := h.tenant.Agents()
	j.misfit = agents.Misfit(shapeOf(run, role), 1, nil)
	return j, slices.Concat(w.Diags, h.tenant.CheckTasks(tasks), mesos.MisfitWarning(in, j.misfit))
}

func hasImage(run definition.JSON) bool   { return run["docker"] != nil || run["ucr"] != nil }
func runsAsRoot(run definition.JSON) bool { return run != nil && run["user"] == nil && !hasImage(run) }

// withUser returns the job with the cluster's default user, unless it has run as root: it may need these rights.
func (j Job) withUser(ranAsRoot bool) Job {
	if j.user != "" && !ranAsRoot {
		j.def = definition.Copied(j.def)
		definition.Member(j.def, "run")["user"] = j.user
	}
	return j
}

// shapeOf returns what a run needs of its agent.
func shapeOf(run definition.JSON, role string) workload.Shape {
	s := workload.Shape{Role: role, Amounts: map[string]float64{}, Runtime: workload.Commands}
	for _, resource := range workload.Scalars {
		s.Amounts[resource], _ = run[resource].(float64)
	}
	if run["docker"] != nil {
		s.Runtime = workload.Docker
	} else if run["ucr"] != nil {
		s.Runtime = workload.Images
	}
	for _, c := range definition.Objects(definition.Member(run, "placement")["constraints"]) {
		text := func(name string) string { v, _ := c[name].(string); return v }
		operator := strings.Replace(text("operator"), "EQ", "IS", 1)
		s.Constraints = append(s.Constraints, []string{text("attribute"), operator, text("value")})
	}
	return s
}

var _ app.JobComparer = Job{}

// Undeclared implements app.JobComparer.
func (j Job) Undeclared(f plan.Facts, next *providers.Instance, b *app.JobSpec) (fields []string, ok bool) {
	w := &definition.Writer{In: next, Kind: "job", Root: "run"}
	if define(w, b); w.Diags.HasErrors() {
		return nil, false
	}
	now, _, _ := j.read(f) // Compare reports why there is no answer
	j.def, j.hidden = w.Def, w.Hidden
	for _, d := range j.differs(now, nil) {
		if d.Before != "" || d.Secret() {
			fields = append(fields, d.Field)
		}
	}
	return fields, true
}

// Named implements app.Catalog.
func (h *Handle) Named(name string) app.Workload { return Job{Handle: h, id: name, was: name} }

// readOnly are fields that only answers have.
var readOnly = []string{"activeRuns", "history", "historySummary"}

// define writes the definition.
func define(w *definition.Writer, b *app.JobSpec) {
	if w.Native("metronome", readOnly); w.Def["run"] == nil {
		w.Def["run"] = definition.JSON{}
	}
	run := definition.Member(w.Def, "run")
	if run == nil {
		w.Say("run", "must be an object")
		return
	}
	for _, s := range definition.Objects(w.Def["schedules"]) {
		delete(s, "nextRunAt") // only answers have it
	}
	if b.Name.Set {
		w.Set("id", b.Name.At, b.Name.V)
	} else if w.Def["id"] == nil {
		w.Set("id", w.In.Range, w.Label())
	}
	if b.Description.Set {
		w.Set("description", b.Description.At, b.Description.V)
	}
	switch {
	case b.Image.Set && run["ucr"] != nil:
		w.Set("run.ucr.image.id", b.Image.At, b.Image.V.Ref)
	case b.Image.Set:
		w.Set("run.docker.image", b.Image.At, b.Image.V.Ref)
	}
	w.Task(&b.Task)
	require(run)
	volumes, _ := run["volumes"].([]any)
	for _, v := range b.Volumes {
		one := definition.JSON{"containerPath": v.Path, "hostPath": v.Host.V, "mode": "RW"}
		if v.ReadOnly.V {
			one["mode"] = "RO"
		}
		w.Place(fmt.Sprintf("run.volumes[%d]", len(volumes)), v.Range)
		volumes = append(volumes, one)
	}
	if len(volumes) > 0 {
		run["volumes"] = volumes
	}
	if s := b.Schedule; s != nil {
		defineSchedule(w, s)
	}
}

// require sets the fields that Metronome has no defaults for.
func require(run definition.JSON) {
	for name, value := range map[string]float64{"cpus": 1, "mem": 128, "disk": 0} {
		if run[name] == nil {
			run[name] = value
		}
	}
	if restart := definition.Member(run, "restart"); restart != nil && restart["policy"] == nil {
		restart["policy"] = "NEVER"
	}
}

// defineSchedule writes the schedule. Its attributes override those of the schedule in json one by one.
func defineSchedule(w *definition.Writer, s *app.Schedule) {
	if len(definition.Objects(w.Def["schedules"])) == 0 {
		w.Set("schedules", s.Range, []any{definition.JSON{"id": "default"}})
	}
	out := definition.Objects(w.Def["schedules"])[0]
	set := func(name string, at diag.Range, given bool, v any) {
		if given {
			w.Place("schedules[0]."+name, at)
			out[name] = v
		}
	}
	set("cron", s.Cron.At, true, s.Cron.V)
	set("timezone", s.Timezone.At, s.Timezone.Set, s.Timezone.V)
	set("startingDeadlineSeconds", s.Deadline.At, s.Deadline.Set, float64(int(s.Deadline.V.Seconds())))
	set("concurrencyPolicy", s.Concurrent.At, s.Concurrent.Set, map[bool]string{true: "ALLOW", false: "FORBID"}[s.Concurrent.V])
	set("enabled", s.Enabled.At, s.Enabled.Set, s.Enabled.V)
}

// Name returns the job's name in Metronome.
func (j Job) Name() string { return j.id }

// WithName implements app.Renamer.
func (j Job) WithName(name string) app.Workload {
	j.id = name
	return j
}

func (j Job) Data() map[string]string { return definition.Data(j.id, j.API, j.hidden) }

func (j Job) Declared() string { return definition.Declared(j.def, j.hidden) }

// orphan returns the removal of a job on this Metronome, even if the metronome block had
// another name; nil for other claims.
func (h *Handle) orphan(c plan.Orphan) plan.Spec {
	if c.Kind != app.Jobs || !definition.On(h.API, c.Claim) {
		return nil
	}
	return app.Removal(Job{Handle: h, id: c.Data[definition.NameKey], owner: c.Configuration, was: c.ID}, c)
}

// abandoned returns a job whose metronome block is gone, too.
func abandoned(_ string, c plan.Orphan) app.Workload {
	h := &Handle{jobs: &jobs{}, API: steps.API{Servers: definition.Servers(c.Claim), Proxied: true}}
	if len(h.API.Servers) == 0 {
		return nil
	}
	return Job{Handle: h, id: c.Data[definition.NameKey], owner: c.Configuration, was: c.ID, abandoned: true}
}
