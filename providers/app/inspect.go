package app

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"al.essio.dev/pkg/shellescape"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
)

// This file has the reports of status about the parts of one workload.

// The kinds of these reports.
const (
	KindTask       = "task"
	KindEndedTask  = "ended task"
	KindDeployment = "deployment"
	KindVersion    = "version"
	KindRun        = "run"
	KindUndeclared = "undeclared app"
)

// LiveTask is one that hasn't ended.
type LiveTask struct {
	ID, Host string
	// State is the platform's word; Observation.AddRunning sets it for tasks that run.
	State   string
	Version string // "" if the platform doesn't tell
	Started time.Time
	// Memory and CPUs are its limits by its definition, in bytes and CPUs; 0 if unknown. Those of a sample come first.
	Memory, CPUs float64
}

// limited returns a sample with the limits of the task, where it lacks its own.
func (t LiveTask) limited(use Use) Use {
	use.MemoryLimit, use.CPULimit = cmp.Or(use.MemoryLimit, t.Memory), cmp.Or(use.CPULimit, t.CPUs)
	return use
}

// StoredVersion is a definition that a platform keeps.
type StoredVersion struct {
	Name string
	At   time.Time // zero if the platform doesn't tell
	// Change says how it differs from the version before it, without the values of variables.
	Change string
}

// Use is a sample of what a task uses. Memory is in bytes.
type Use struct {
	Memory, MemoryLimit float64
	// CPUTime is what it has used since its start, by the time At. Both are in seconds.
	CPUTime, At float64
	// CPUs is the rate between two samples; nil after only one.
	CPUs     *float64
	CPULimit float64
}

// Since returns a sample with its rate since an earlier one.
func (u Use) Since(earlier Use) Use {
	if earlier.At > 0 && u.At > earlier.At {
		u.CPUs = new(max(0, u.CPUTime-earlier.CPUTime) / (u.At - earlier.At))
	}
	return u
}

// Meter is the spec of a daemon that may measure the tasks on its host.
type Meter interface {
	// AskUse returns nil if it runs no tasks.
	AskUse() plan.Query
	// Use reads the answer, by the ids of tasks.
	Use(plan.Facts) map[string]Use
}

// uuid matches the ids of Marathon's tasks. The last group counts the starts of an instance.
var uuid = lazy.Compile(`([0-9a-f]{8})(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}(?:\.[^.]+(\.\d+))?$`)

// ShortID returns the id of a task as tables show it, and as commands also take it.
func ShortID(id string) string {
	if m := uuid.FindStringSubmatch(id); m != nil {
		return m[1] + m[2]
	}
	return id
}

// AgeField returns the time since an event as a fact. A zero time is unknown.
func AgeField(now, at time.Time) plan.ReportField {
	if at.IsZero() {
		return plan.ReportField{Name: "age_seconds"}
	}
	since := max(0, now.Sub(at))
	return plan.ReportField{Name: "age_seconds", Value: int(since.Seconds()), Text: Age(since)}
}

// TextField returns a fact whose value is its text.
func TextField(name, text string) plan.ReportField {
	return plan.ReportField{Name: name, Value: text, Text: text}
}

// Megabyte is the unit of memory in Mesos.
const Megabyte = 1 << 20

// facts returns the memory and the CPUs of a sample, each with its limit.
func (use Use) facts() []plan.ReportField {
	memory := plan.ReportField{Name: "memory_bytes", Text: "?"}
	memoryLimit := plan.ReportField{Name: limitFact}
	cpus, cpuLimit := plan.ReportField{Name: "cpus", Text: "?"}, plan.ReportField{Name: "cpus_limit"}
	if use.At > 0 {
		memory.Value, memory.Text = use.Memory, fmt.Sprintf("%.0f", use.Memory/Megabyte)
	}
	if use.CPUs != nil {
		cpus.Value, cpus.Text = math.Round(*use.CPUs*1000)/1000, fmt.Sprintf("%.2f", *use.CPUs)
	}
	if use.MemoryLimit > 0 {
		memoryLimit.Value, memory.Text = use.MemoryLimit, fmt.Sprintf("%s/%.0f", memory.Text, use.MemoryLimit/Megabyte)
	}
	if use.CPULimit > 0 {
		cpuLimit.Value, cpus.Text = math.Round(use.CPULimit*1000)/1000, fmt.Sprintf("%s/%.3g", cpus.Text, use.CPULimit)
	}
	return []plan.ReportField{memory, memoryLimit, cpus, cpuLimit}
}

const limitFact = "memory_limit_bytes"

// Report returns that of a task of a workload. use is zero if it wasn't measured.
func (t LiveTask) Report(of string, now time.Time, use Use) plan.Report {
	return plan.Report{Kind: KindTask, Name: ShortID(t.ID), Host: t.Host, Facts: append([]plan.ReportField{
		{Name: "id", Value: t.ID}, TextField("of", of), TextField("host", t.Host), TextField("state", t.State),
		TextField("version", t.Version), AgeField(now, t.Started)}, t.limited(use).facts()...)}
}

// size returns what all tasks of the app use and reserve, if parts are asked for. The use is unknown unless each task
// was measured.
func (d *diagnosis) size() []plan.ReportField {
	if !d.Parts {
		return nil
	}
	sum := Use{At: 1, CPUs: new(0.0)}
	for _, t := range d.seen.Tasks {
		use := d.Use[d.Host(t.Host)][t.ID]
		sum.MemoryLimit += cmp.Or(t.Memory, use.MemoryLimit)
		sum.CPULimit += cmp.Or(t.CPUs, use.CPULimit)
		if sum.Memory, sum.At = sum.Memory+use.Memory, min(sum.At, use.At); use.CPUs == nil {
			sum.CPUs = nil
		} else if sum.CPUs != nil {
			*sum.CPUs += *use.CPUs
		}
	}
	if d.state.Unread != "" {
		sum = Use{}
	}
	return sum.facts()
}

// Reserved returns the bytes of memory that the tasks of an app reserve, by a report with its parts.
func Reserved(r plan.Report) float64 {
	n, _ := r.Fact(limitFact).Value.(float64)
	return n
}

// parts returns the reports of the app's tasks, and of its deployment.
func (d *diagnosis) parts() (list []plan.Report) {
	for _, t := range d.seen.Tasks {
		if t.Host = d.Host(t.Host); d.Lost[t.Host] != nil {
			t.State = "unknown"
		}
		list = append(list, t.Report(d.name, d.Now, d.Use[t.Host][t.ID]))
	}
	slices.SortFunc(list, func(a, b plan.Report) int {
		return cmp.Or(cmp.Compare(a.Host, b.Host), cmp.Compare(a.Name, b.Name))
	})
	if id := d.state.Deployment.ID; id != "" {
		state := cmp.Or(d.state.Unhealthy, "its tasks are healthy")
		list = append(list, plan.Report{Kind: KindDeployment, Name: id,
			Facts: []plan.ReportField{TextField("state", state)}})
	}
	return list
}

// nearLimit is the share of its memory limit from which a task gets a note.
const nearLimit = 0.9

// crowded is "" unless all tasks of the app share one of several hosts.
func (d *diagnosis) crowded() (text string) {
	if !d.seen.Crowded {
		return ""
	}
	text = fmt.Sprintf("all its %d tasks run on %s", len(d.seen.Hosts), d.Host(d.seen.Hosts[0]))
	if d.seen.Movable && d.block != nil {
		text += "; to spread them: clusterform app restart -spread " + shellescape.Quote(d.name)
	}
	return text
}

// risks returns the notes on an app that the loss of one host, or a little more load, would stop.
func (d *diagnosis) risks() (notes []plan.Finding) {
	name := shellescape.Quote(d.name)
	if text := d.crowded(); text != "" { // no remedy, which would rank it with the apps that fail now
		notes = append(notes, plan.Finding{Problem: text})
	}
	full := map[string]float64{} // the highest share, by host
	for _, t := range d.seen.Tasks {
		host := d.Host(t.Host)
		if use := t.limited(d.Use[host][t.ID]); use.MemoryLimit > 0 && use.Memory >= nearLimit*use.MemoryLimit {
			full[host] = max(full[host], use.Memory/use.MemoryLimit)
		}
	}
	if len(full) > 0 {
		notes = append(notes, plan.Finding{
			Problem: fmt.Sprintf("a task uses %.0f%% of its memory limit on %s",
				100*slices.Max(slices.Collect(maps.Values(full))), strings.Join(slices.Sorted(maps.Keys(full)), ", ")),
			Remedy: "Raise memory" + d.place("memory") + ". To see each task: clusterform status " + name})
	}
	return notes
}

// mostPast is how many ended tasks, versions and runs status lists.
const mostPast = 5

// Past returns the reports of a workload's last ended tasks, and of its versions or runs, each the newest first. A job
// also gets those of its running tasks. After an error it returns the others.
func Past(w Workload, name string, o Observer) (list []plan.Report, failed error) {
	tasks, failed := w.Tasks(o.Ask, true)
	if job, isJob := w.(Job); isJob {
		for _, t := range providers.Filter(tasks, func(t Instance) bool { return !t.Ended() }) {
			task := LiveTask{ID: t.ID, Host: o.Host(t.Host), State: "running"}
			list = append(list, task.Report(name, o.Now, o.Use[task.Host][t.ID]))
		}
		runs, err := job.Runs(o.Ask)
		list, failed = append(list, runReports(runs, o.Now)...), cmp.Or(err, failed)
	}
	list = append(list, endedReports(tasks, o)...)
	if a, isApp := w.(App); isApp {
		versions, err := a.Versions(o.Ask, mostPast)
		for _, v := range versions[:min(len(versions), mostPast)] {
			list = append(list, plan.Report{Kind: KindVersion, Name: v.Name,
				Facts: []plan.ReportField{AgeField(o.Now, v.At), TextField("change", v.Change)}})
		}
		failed = cmp.Or(failed, err)
	}
	return list, failed
}

func endedReports(tasks []Instance, o Observer) (list []plan.Report) {
	for _, t := range slices.Backward(tasks) {
		if !t.Ended() || len(list) == mostPast {
			continue
		}
		state := "stopped"
		if t.State == Failed {
			state = "failed"
		}
		reason, _, _ := strings.Cut(t.Failure, "\n") // statistics follow
		list = append(list, plan.Report{Kind: KindEndedTask, Name: ShortID(t.ID), Host: o.Host(t.Host),
			Facts: []plan.ReportField{{Name: "id", Value: t.ID}, TextField("host", o.Host(t.Host)),
				TextField("state", state), AgeField(o.Now, t.EndedAt), TextField("reason", reason)}})
	}
	return list
}

func runReports(runs []Run, now time.Time) (list []plan.Report) {
	for _, r := range runs[:min(len(runs), mostPast)] {
		took := cmp.Or(r.Finished, now).Sub(r.Started)
		list = append(list, plan.Report{Kind: KindRun, Name: r.ID, Facts: []plan.ReportField{
			TextField("state", r.State), AgeField(now, r.Started),
			{Name: "seconds", Value: took.Seconds(), Text: Age(took)}}})
	}
	return list
}
