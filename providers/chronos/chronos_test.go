package chronos

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/steps"
)

func TestCron(t *testing.T) {
	for given, want := range map[string]string{
		"R/2020-03-01T02:30:00Z/P1D":                   "30 2 * * * UTC",
		"R/2020-03-01T02:30:00.000+02:00/PT24H":        "30 0 * * * UTC",
		"R/2020-3-1T02:30:00Z/P1D":                     "30 2 * * * UTC",
		"R/2020-03-01T02:37:00Z/PT15M":                 "7-59/15 * * * * UTC",
		"R/2012-10-01T05:52:00Z/PT60S":                 "* * * * * UTC",
		"R/2020-03-01T02:37:00+05:30/PT1H":             "7 * * * * UTC",
		"R/2020-03-01T08:05:00Z/PT6H":                  "5 2-23/6 * * * UTC",
		"R/2020-03-01T01:00:00+02:00/P1W":              "0 23 * * 6 UTC",
		"R/2020-05-28T04:00:00Z/P3M":                   "0 4 28 2-12/3 * UTC",
		"R/2020-05-01T04:00:00Z/P1Y":                   "0 4 1 5 * UTC",
		"R/2020-03-01T02:30:00Z/P1D Europe/Berlin":     "30 2 * * * Europe/Berlin",
		"R/2020-07-01T02:30:00Z/PT24H Europe/Berlin":   "30 0 * * * UTC",
		"R/2020-07-01T02:30:00Z/P6DT24H Europe/Berlin": "its period",
		"R/2020-03-01T02:30:00Z/P1D Europe/Elsewhere":  "IANA",
		"R/2020-03-01T02:30:00Z/PT45M":                 "its period",
		"R/2020-03-01T02:30:00Z/PT30S":                 "its period",
		"R/2020-03-01T02:30:00Z/P2D":                   "its period",
		"R/2020-03-01T02:30:00Z/P5M":                   "its period",
		"R/2020-03-01T02:30:00Z/P":                     "its period",
		"R/2020-03-31T02:30:00Z/P1M":                   "its day",
		"R/2020-03-01T00:30:00+02:00/P1M":              "its day",
		"R/2020-03-01T02:30:10Z/P1D":                   "full minute",
		"R5/2020-03-01T02:30:00Z/P1D":                  "number of runs",
		"R//P1D":                                       "without a start",
		"0-2-*":                                        "of the form",
	} {
		text, zone, _ := strings.Cut(given, " ")
		s, err := scheduleOf(object{"schedule": text, "scheduleTimeZone": zone})
		var line string
		if err == nil {
			line, zone, err = s.cron()
		}
		if got := line + " " + zone; err == nil && got != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %s, %v; want %s", given, got, err, want)
		}
	}
}

// answered is the job declared as version 3 gives it back after some runs.
const (
	declared = `{"name": "load", "command": "./load", "schedule": "R/2020-03-01T02:30:00Z/P1D", "cpus": "0.5",
		"uris": ["http://a/load.tgz"], "environmentVariables": [{"name": "PASSWORD", "value": "open-sesame"}]}`
	answered = `{"name": "load", "command": "./load", "shell": true, "executor": "", "executorFlags": "", "retries": 2,
		"owner": "", "successCount": 7, "errorCount": 1, "lastSuccess": "2020-03-08T02:30:05.000Z", "cpus": 0.5,
		"disk": 256.0, "mem": 128.0, "disabled": false, "softError": false, "uris": ["http://a/load.tgz"],
		"fetch": [{"uri": "http://a/load.tgz", "output_file": "", "executable": false,
		"cache": false, "extract": true}],
		"environmentVariables": [{"name": "PASSWORD", "value": "open-sesame"}], "arguments": [], "runAsUser": "root",
		"maxCompletionTime": 0, "constraints": [], "schedule": "R/2020-03-09T02:30:00.000Z/P1D",
		"scheduleTimeZone": ""}`
)

func parsed(t *testing.T, text string) (o object) {
	if err := json.Unmarshal([]byte(text), &o); err != nil {
		t.Fatal(err)
	}
	return o
}

func load(t *testing.T) Job {
	return Job{Platform: at("http://m1:4400/v1/scheduler"), name: "load", def: parsed(t, declared)}
}

func factsOf(j Job, state string, jobs ...string) plan.Facts {
	graph := "node,other,fresh,queued\nnode,load,success," + state + "\n"
	return plan.Facts{
		j.all().Key():   steps.HTTPFact{Status: 200, Body: fmt.Appendf(nil, "[%s]", strings.Join(jobs, ","))},
		j.graph().Key(): steps.HTTPFact{Status: 200, Body: []byte(graph)},
	}
}

func TestCompare(t *testing.T) {
	j := load(t)
	for answer, want := range map[string]string{
		answered: "",
		strings.Replace(answered, "T02:30:00.000Z/", "T03:30:00.000Z/", 1): "differs on Chronos in schedule,",
		strings.Replace(answered, "open-sesame", "other", 1):               "differs on Chronos in env,",
		strings.Replace(answered, `"load"`, `"other"`, 1):                  "has no job load",
	} {
		s := j.Compare(plan.Input{Facts: factsOf(j, "idle", answer)})
		if !strings.Contains(s.Impossible, want) || (want == "") != (s.Impossible == "") || s.Running != 0 {
			t.Errorf("want %q: %+v", want, s)
		}
	}
	s := j.Compare(plan.Input{Facts: factsOf(j, "1 running", answered)})
	if s.Running != 1 || s.History.Next.Day() != 9 {
		t.Errorf("while it runs: %+v", s)
	}
}

func TestPauseOnlyDisables(t *testing.T) {
	j := load(t)
	next := j.Pause().(steps.Call).Next
	q := next(factsOf(j, "idle", answered), steps.Turn{}).Send
	if q == nil || q.Method != "POST" || q.Path != "/v1/scheduler/iso8601" {
		t.Fatalf("the request is %+v", q)
	}
	sent, had := parsed(t, q.Body), parsed(t, answered)
	if got := differing(sent, had); !slices.Equal(got, []string{"disabled"}) || sent["uris"] != nil ||
		sent["schedule"] != had["schedule"] {
		t.Errorf("it changes %q: %s", got, q.Body)
	}
	if !next(factsOf(j, "idle", q.Body), steps.Turn{}).Done {
		t.Error("it doesn't accept a disabled job")
	}
}

func TestParentStays(t *testing.T) {
	j := load(t)
	j.was = "chronos.main:load"
	removal := app.Removal(j, plan.Orphan{Kind: app.Jobs, ID: j.was})
	if c := removal.Diff(plan.Input{Facts: factsOf(j, "idle", answered)}); c.Action != plan.Delete {
		t.Errorf("without dependents: %+v", c)
	}
	c := removal.Diff(plan.Input{Facts: factsOf(j, "idle", answered, `{"name": "report", "parents": ["load"]}`)})
	if c.Ops != nil || !strings.Contains(c.Problem(), "run after load: report") {
		t.Errorf("with one: %+v", c)
	}
}

func TestAdoptedJobKeepsItsSecretsOutOfTheDefinition(t *testing.T) {
	b := blockOf(parsed(t, answered), "m1:load.json")
	file := b.Blocks[0].Body.Attrs["json"].Value.AsString()
	if got := differing(parsed(t, file), parsed(t, answered)); !slices.Equal(got, []string{"env"}) ||
		strings.Contains(file, "open-sesame") || strings.Contains(file, "successCount") {
		t.Errorf("it differs in %q: %s", got, file)
	}
	if !b.Attrs["env"].Value.GetAttr("PASSWORD").IsMarked() {
		t.Error("the password isn't sensitive")
	}
}
