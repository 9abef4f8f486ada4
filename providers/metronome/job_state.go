package metronome

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/steps"
)

// jobs has the declared jobs of a Metronome.
type jobs struct {
	mu       sync.Mutex
	declared map[string]string // claims by id
}

func (l *jobs) declare(id, claim string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.declared == nil {
		l.declared = map[string]string{}
	}
	l.declared[id] = claim
}

// declaredAs is the claim of the block that declares a job, "" for none.
func (l *jobs) declaredAs(id string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.declared[id]
}

// jobList is the answer about all jobs. err is an error of steps.Ask.Decode.
type jobList struct {
	byID map[string]json.RawMessage
	err  error
}

func (h *Handle) list(f plan.Facts) jobList {
	return steps.Derive(f, nil, func() jobList {
		all, err := h.all().DecodeCopy[[]json.RawMessage](f)
		l := jobList{map[string]json.RawMessage{}, err}
		for _, raw := range all {
			one, err := steps.DecodePart[struct{ ID string }](raw)
			l.byID[one.ID], l.err = raw, cmp.Or(l.err, err)
		}
		return l
	}, h.all())
}

// shown is what an answer says of a job beside its definition.
type shown struct {
	ActiveRuns []run
	Schedules  []struct {
		NextRunAt string
		Cron      string
		Enabled   bool
	}
	History struct {
		Succeeded []run `json:"successfulFinishedRuns"`
		Failed    []run `json:"failedFinishedRuns"`
	}
	Summary struct {
		SuccessCount, FailureCount   int
		LastSuccessAt, LastFailureAt string
	} `json:"historySummary"`

	def definition.JSON // as answered; nil when there is no such job
}

func (h *Handle) ask(path string) steps.Ask {
	return steps.Ask{API: h.API, Path: path, Timeout: 20 * time.Second}
}

// all asks for all jobs and their runs: one request for all declared jobs.
func (h *Handle) all() steps.Ask {
	return h.ask("/v1/jobs?embed=schedules&embed=activeRuns&embed=historySummary")
}

// problem says why an answer tells nothing.
func problem(err error) string {
	if e, is := errors.AsType[steps.StatusError](err); is {
		return fmt.Sprintf("Metronome answered %d", e.Status)
	} else if err != nil {
		return err.Error()
	}
	return ""
}

// read is the job as Metronome has it. why says why that isn't known.
func (j Job) read(f plan.Facts) (s shown, why string, asked bool) {
	all := j.list(f)
	err := all.err
	if raw := all.byID[j.id]; err == nil && raw != nil {
		s, err = parse(raw)
	}
	return s, problem(err), !errors.Is(err, steps.ErrNotAsked)
}

func parse(raw []byte) (s shown, err error) {
	if s, err = steps.DecodePart[shown](raw); err == nil {
		s.def, err = steps.DecodePart[definition.JSON](raw)
	}
	return s, err
}

// normal returns the normal form of a definition, which is the same for all definitions with
// one meaning.
func (j Job) normal(o definition.JSON) definition.JSON {
	o = fields().Fill(definition.Copied(o), j.Version).(definition.JSON)
	run := definition.Member(o, "run")
	if run["restart"] == nil {
		run["restart"] = definition.JSON{"policy": "NEVER"}
	}
	return simple(o)
}

// simple returns a definition without its name and without fields that mean nothing. Values
// that can be written in several ways are written in one.
func simple(o definition.JSON) definition.JSON {
	if list := definition.Objects(o["schedules"]); len(list) > 0 { // there is one only, whatever its name is
		s := list[0]
		delete(s, "id")
		if c, _, err := schedule(s); err == nil {
			s["cron"] = c.normal
		}
		o["schedule"] = s
	}
	delete(o, "schedules")
	delete(o, "id")
	run := definition.Member(o, "run")
	for _, c := range definition.Objects(definition.Member(run, "placement")["constraints"]) {
		if c["operator"] == "EQ" {
			c["operator"] = "IS"
		}
	}
	delete(definition.Member(o, "labels"), definition.OwnerLabel)
	definition.Tidy(o, "enabled")
	if len(definition.Member(o, "labels")) == 0 {
		delete(o, "labels")
	}
	return o
}

// differs returns the fields that aren't as declared. It hides the values of variables that
// others have set, or that were sensitive.
func (j Job) differs(s shown, owned *plan.Claim) []plan.Delta {
	j = j.withUser(runsAsRoot(definition.Member(s.def, "run")))
	var have definition.JSON
	want := simple(definition.Copied(j.def)) // all that is declared
	if s.def != nil {
		have, want = j.normal(s.def), j.normal(j.def)
		env := definition.Member(have, "run", "env")
		for name, v := range j.hidden {
			if env[name] == v.Reveal() {
				env[name] = definition.Withheld(name)
			}
		}
	}
	out := definition.Differences(have, want, "")
	for i, d := range out {
		name, isEnv := strings.CutPrefix(d.Field, "run.env.")
		if !isEnv {
			continue
		}
		_, hidden := j.hidden[name]
		once := owned != nil && slices.Contains(strings.Fields(owned.Data[definition.SecretsKey]), name)
		out[i] = app.HideVariable(d, app.Secrecy{Sensitive: hidden || once, Foreign: owned == nil || d.After == ""})
	}
	return out
}

// badSchedule says which field of a schedule is wrong, and why.
type badSchedule struct{ field, why string }

// schedule reads one of a definition.
func schedule(s definition.JSON) (cron, *time.Location, *badSchedule) {
	text, _ := s["cron"].(string)
	c, err := parseCron(text)
	if err != nil {
		return c, nil, &badSchedule{"cron", err.Error()}
	}
	zone := "UTC"
	if given, ok := s["timezone"].(string); ok {
		zone = given
	}
	place, err := time.LoadLocation(zone)
	if err != nil || zone == "" || zone == "Local" {
		return c, nil, &badSchedule{"timezone", fmt.Sprintf("must be a time zone such as Europe/Berlin, and %q isn't one", zone)}
	}
	if first, _, _ := strings.Cut(zone, "/"); slices.Contains(unknownToJava, first) {
		return c, nil, &badSchedule{"timezone",
			fmt.Sprintf("is %q, which Metronome refuses. Use a name such as America/New_York or UTC", zone)}
	}
	return c, place, nil
}

// unknownToJava are the names and directories of time zone databases that Java 17 doesn't have
// in ZoneId.getAvailableZoneIds. Metronome accepts only those that it has.
var unknownToJava = []string{
	"EST", "HST", "MST", "ROC", "GMT+0", "GMT-0", "Factory", "localtime", "posixrules", "posix", "right",
}

// checkEnd refuses a valid schedule whose last run has passed, and warns of one that has a last
// run.
func checkEnd(w *definition.Writer, now time.Time) {
	for _, s := range definition.Objects(w.Def["schedules"]) {
		c, place, bad := schedule(s)
		switch {
		case bad != nil || !c.ends:
		case len(c.next(now.In(place), 1)) == 0:
			w.Say("schedules[0].cron", "has no run in the future. %s. Remove the year, or the schedule", breaksList)
		default:
			w.Say("schedules[0].cron", "names a year, so it has a last run. %s. Remove the schedule before "+
				"that run, or start the job with clusterform job run", breaksList)
			said := &w.Diags[len(w.Diags)-1]
			said.Severity, said.Summary = diag.Warning, "Schedule ends"
		}
	}
}

// upcoming says when the job runs next, by the clock of its host; "" where it has no schedule.
func (j Job) upcoming(f plan.Facts) string {
	list := definition.Objects(j.def["schedules"])
	clock, asked := steps.Clock{}.In(f)
	if len(list) == 0 || !asked {
		return ""
	}
	if list[0]["enabled"] == false {
		return "its schedule is disabled"
	}
	c, place, err := schedule(list[0])
	if err != nil {
		return "" // it was checked
	}
	shown := func(t time.Time) string { return t.Format("Mon 2006-01-02 15:04 MST") }
	next := providers.Map(c.next(clock.Now.In(place), 3), shown)
	if len(next) == 0 {
		return "its schedule has no further runs"
	}
	return "next runs: " + strings.Join(next, ", ")
}
