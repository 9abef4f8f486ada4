package cli

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/txtar"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/steps"
)

var recorded = flag.String("incident", "", "record the hosts of testdata/incidents/cluster as `NAME: WHAT WAS DONE`")

func recordIncident(t *testing.T, title string) {
	name, comment, _ := strings.Cut(title, ": ")
	file, _ := filepath.Abs(incidentsDir + "/" + name + ".txtar") // the test changes its directory
	hosts, healthy := replayOf(), replayOf()
	if name != "healthy" {
		healthy = replayOf(readIncident(t, incidentsDir+"/healthy.txtar"))
	}
	t.Chdir(incidentsDir + "/cluster")
	text, _ := runOn(t.Context(), func(config *eval.Result, o run.HostOptions) (_ run.Hosts, ds diag.List) {
		hosts.Hosts, ds = run.SSH(config, o)
		return hosts, ds
	}, "status")
	t.Log(text)
	incident := &txtar.Archive{Comment: []byte(comment), Files: []txtar.File{{Name: "status", Data: []byte(text)}}}
	for _, label := range slices.Sorted(maps.Keys(hosts.answers)) {
		if answer := hosts.answers[label]; answer != healthy.answers[label] {
			incident.Files = append(incident.Files, txtar.File{Name: label, Data: []byte(answer)})
		}
	}
	writeIncident(t, file, incident)
}

// replay gives recorded answers. With Hosts, it records theirs.
type replay struct {
	run.Hosts
	mu      sync.Mutex
	answers map[string]string // by labelOf
}

func replayOf(incidents ...*txtar.Archive) *replay {
	r := &replay{answers: map[string]string{}}
	for _, incident := range incidents {
		for _, f := range incident.Files[1:] {
			r.answers[f.Name] = string(f.Data)
		}
	}
	return r
}

func (r *replay) now(t *testing.T) time.Time {
	clock, err := decodeAnswer(steps.Clock{}, r.answers[labelOf("m1", steps.Clock{})])
	if err != nil {
		t.Fatal(err)
	}
	return clock.(steps.ClockFact).Now
}

func (r *replay) Close() {
	if r.Hosts != nil {
		r.Hosts.Close()
	}
}

func (r *replay) Open(ctx context.Context, host string) (_ plan.Lane, err error) {
	lane := replayedLane{of: r, host: host}
	if r.Hosts != nil {
		lane.Lane, err = r.Hosts.Open(ctx, host)
	}
	return lane, err
}

type replayedLane struct {
	plan.Lane
	of   *replay
	host string
}

// Read has no ledger, and leaves out the answers that weren't recorded.
func (l replayedLane) Read(ctx context.Context, qs []plan.Query) (_ plan.Reading, err error) {
	var live plan.Reading
	if l.Lane != nil {
		live, err = l.Lane.Read(ctx, qs)
	}
	l.of.mu.Lock()
	defer l.of.mu.Unlock()
	facts := plan.Facts{}
	for _, q := range qs {
		label := labelOf(l.host, q)
		if fact := live.Facts[q.Key()]; fact != nil {
			l.of.answers[label] = encodeAnswer(fact)
		}
		if answer, known := l.of.answers[label]; known && err == nil {
			facts[q.Key()], err = decodeAnswer(q, answer)
		}
	}
	return plan.Reading{Facts: facts}, err
}

// labelOf has only the last line of a script, so that most edits of the script keep its answer.
func labelOf(host string, q plan.Query) string {
	key := strings.TrimSpace(q.Key())
	return host + " " + strings.TrimSpace(key[strings.LastIndex(key, "\n")+1:])
}

// textField returns the part of a fact that is stored as text, below the JSON of the rest.
func textField(fact reflect.Value) reflect.Value {
	return fact.FieldByNameFunc(func(name string) bool {
		return slices.Contains([]string{"Body", "Stdout", "Content", "Answer"}, name)
	})
}

func encodeAnswer(fact any) string {
	v := reflect.New(reflect.TypeOf(fact)).Elem()
	v.Set(reflect.ValueOf(fact))
	var text []byte
	if field := textField(v); field.IsValid() {
		text = field.Bytes()
		field.SetZero()
	}
	rest, _ := json.Marshal(v.Interface()) // facts are plain data
	return fmt.Sprintf("%s\n%s\n", withoutBulk(rest), withoutBulk(text))
}

func decodeAnswer(q plan.Query, answer string) (any, error) {
	v := reflect.New(reflect.ValueOf(q).MethodByName("In").Type().Out(0))
	rest, text, _ := strings.Cut(strings.TrimSuffix(answer, "\n"), "\n")
	err := json.Unmarshal([]byte(rest), v.Interface())
	if field := textField(v.Elem()); field.IsValid() {
		field.SetBytes([]byte(text))
	}
	return v.Elem().Interface(), err
}

// bulk matches the large members of answers that status doesn't read.
var bulk = regexp.MustCompile(`^(Header|flags|container_status|discovery|limitation|rejectSummaryLaunchAttempt|uuid|` +
	`health_check|offers|allocated_resources|(offered|unreserved)_resources_full|status_update_.*|TASK_.*|` +
	`source|kill_policy|ipAddresses|servicePorts|(http|zookeeper)_config|offer_constraints|unregistered_time|` +
	`webui_url|allocation_info|` +
	`(allocator|system|frameworks|containerizer|gc)/.*|master/([^e]|ev).*|slave/[^rt].*|registrar/state.*)$`)

// histograms are most of what ZooKeeper answers to mntr.
var histograms = regexp.MustCompile(`(?m)^zk_(avg|min|max|cnt|sum|p\d+)_.*\n`)

func withoutBulk(text []byte) []byte {
	var object map[string]any
	if json.Unmarshal(text, &object) != nil {
		return histograms.ReplaceAll(text, nil)
	}
	dropBulk(object)
	text, _ = json.Marshal(object) // it was JSON before
	return text
}

func dropBulk(value any) {
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			dropBulk(item)
		}
	case map[string]any:
		for name, member := range v {
			isTask, isStatus := v["statuses"] != nil, v["timestamp"] != nil
			if bulk.MatchString(name) || isTask && name == "resources" || isStatus && strings.HasSuffix(name, "_id") {
				delete(v, name)
			}
			dropBulk(member)
		}
	}
}
