package workloads_test

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/move"
	"github.com/clusterform/clusterform/providers/kubernetes"
	"github.com/clusterform/clusterform/providers/kubernetes/workloads"
	"github.com/clusterform/clusterform/steps/kube"
)

var (
	capture = flag.Bool("capture", false, "ask the context c of KUBECONFIG, and write its answers to testdata")
	update  = flag.Bool("update", false, "write the effects of the cases to testdata")
)

const (
	casesFile   = "testdata/neighbours.txtar"
	answersFile = "testdata/neighbours.jsonl"
)

type object = kube.Object

// TestNeighbours plans edits of a configuration among the objects of other teams. For a case with new dry runs, run
// setup.sh of the archive against an empty cluster, and then this test with -capture.
func TestNeighbours(t *testing.T) {
	archive, err := txtar.ParseFile(casesFile)
	if err != nil {
		t.Fatal(err)
	}
	stored := loadAnswers(t)
	for i, file := range archive.Files {
		name, isCase := strings.CutPrefix(file.Name, "case: ")
		if !isCase {
			continue
		}
		t.Run(name, func(t *testing.T) {
			edits, want, _ := strings.Cut("\n"+string(file.Data), "\n\n")
			got := planEffects(t, &recorded{t: t, name: name, answers: stored}, edited(t, archive.Files[0].Data, edits))
			archive.Files[i].Data = []byte((edits + "\n\n" + got)[1:])
			if got != want && !*update {
				t.Errorf("got:\n%swant:\n%s", got, want)
			}
		})
	}
	if *update {
		write(t, casesFile, txtar.Format(archive))
	}
	if *capture {
		var lines bytes.Buffer
		for _, key := range slices.Sorted(maps.Keys(stored)) {
			fmt.Fprintln(&lines, object{key: stored[key]}.JSON())
		}
		write(t, answersFile, lines.Bytes())
	}
}

func write(t *testing.T, path string, data []byte) {
	if err := os.WriteFile(path, data, 0o644); err != nil {
		t.Fatal(err)
	}
}

func edited(t *testing.T, text []byte, edits string) []byte {
	for line := range strings.Lines(strings.TrimSpace(edits)) {
		pattern, replacement, _ := strings.Cut(strings.TrimSpace(line), " =>")
		re := regexp.MustCompile(pattern)
		if !re.Match(text) {
			t.Fatalf("nothing matches %s", pattern)
		}
		text = re.ReplaceAll(text, []byte(strings.ReplaceAll(strings.TrimSpace(replacement), `\n`, "\n")))
	}
	return text
}

// planEffects leaves out the objects that an app deletes as its own parts.
func planEffects(t *testing.T, lane *recorded, hcl []byte) string {
	dir, clusters := t.TempDir(), new(kubernetes.Clusters)
	write(t, filepath.Join(dir, "main.cf.hcl"), hcl)
	res, ds := eval.Load(eval.Options{Dir: dir,
		Providers: []providers.Provider{clusters.Provider(), app.Provider(move.Hosts{}, workloads.Kinds(clusters)...)}})
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	if *capture {
		all := kube.New(res.Desired, new(secret.Set), nil)
		defer all.Close()
		var err error
		if lane.Lane, err = all.Open("kubernetes.k"); err != nil {
			t.Fatal(err)
		}
	}
	p, ds := planner.Make(t.Context(), res.Desired, lane, plan.Options{Allow: plan.Dangers()})
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	var out strings.Builder
	for _, it := range p.Items {
		if it.Change.IsChange() {
			fmt.Fprintln(&out, it.Change.Action.Symbol(), it.Addr)
		}
		for _, e := range it.Change.Effects {
			if e.Kind != plan.Deletes || e.Needs != "" {
				fmt.Fprintf(&out, "    [%s] %s\n", e.Needs, e)
			}
		}
	}
	if !lane.inquired {
		out.WriteString("no further queries\n")
	}
	return out.String()
}

// answers has live objects by their titles, the results of dry runs by case and title, and the ledger.
type answers map[string]object

func loadAnswers(t *testing.T) answers {
	all := answers{}
	if *capture {
		return all
	}
	data, err := os.ReadFile(answersFile)
	for line := range bytes.Lines(data) {
		if err == nil {
			err = json.Unmarshal(line, &all)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// recorded is a cluster that answers from captured objects.
type recorded struct {
	plan.Lane // the real one, for -capture
	t         *testing.T
	name      string // of the case
	answers   answers
	inquired  bool // a finder has asked something
}

func (r *recorded) Open(context.Context, string) (plan.Lane, error) { return r, nil }

func (r *recorded) Join(string, plan.MemberRef) {}

func (r *recorded) States([]plan.Operation, plan.Facts) []plan.ReplacedObject { return nil }

func (r *recorded) Read(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	if *capture {
		real, err := r.Lane.Read(ctx, qs)
		if err != nil {
			return real, err
		}
		r.record(real)
	}
	f := plan.Facts{}
	for _, q := range qs {
		switch q := q.(type) {
		case kube.List:
			f[q.Key()] = r.list(q)
			r.inquired = r.inquired || q.Optional && q.Labels == "" && q != kubernetes.Autoscalers(q.Namespace)
		case kube.Contents:
			inside := func(o object) bool { return o.Ref().Namespace == q.Namespace }
			f[q.Key()] = kube.Inventory{Objects: r.live(inside)}
			r.inquired = true
		case kube.Preview:
			f[q.Key()] = r.preview(q)
		}
	}
	return plan.Reading{Facts: f, Ledger: []byte(r.answers["ledger"].JSON())}, nil
}

// bookkeeping matches the objects that no case needs.
var bookkeeping = regexp.MustCompile(`^(clusterform-|system:|kubeadm:|cluster-admin|v\d.*\.)|\.versions$`)

func (r *recorded) record(real plan.Reading) {
	var ledger object
	if json.Unmarshal(real.Ledger, &ledger) == nil {
		r.answers["ledger"] = ledger
	}
	for _, fact := range real.Facts {
		found, _ := fact.(kube.Objects)
		for _, o := range found.All() {
			if (o.Ref().Namespace == "shop" || o.Name() == "theirs") && !bookkeeping.MatchString(o.Name()) {
				r.answers[o.Title()] = o
			}
		}
		runs, _ := fact.(map[kube.Ref]kube.DryRun)
		for ref, d := range runs {
			if d.Merged == nil && d.Refusal == "" { // only the live object was asked for
				continue
			} else if d.Merged == nil {
				r.t.Errorf("%s: %s", ref, d.Refusal)
			}
			delete(d.Merged.Part("metadata"), "managedFields")
			r.answers[r.name+": "+d.Merged.Title()] = d.Merged
		}
	}
}

func (r *recorded) live(chosen func(object) bool) (all []object) {
	for _, key := range slices.Sorted(maps.Keys(r.answers)) {
		if o := r.answers[key]; key == o.Title() && chosen(o) {
			all = append(all, o)
		}
	}
	return all
}

func (r *recorded) list(q kube.List) kube.Objects {
	found := kube.Objects{Lane: "kubernetes.k", Path: "/", Namespaced: true, ByName: map[string]object{},
		ByLabel: map[string][]object{}}
	label, value, _ := strings.Cut(q.Labels, "=")
	for _, o := range r.live(func(o object) bool { return o.Ref().Kind == q.Kind && o.Label(label) == value }) {
		namespace := o.Ref().Namespace
		if namespace == "" || namespace == q.Namespace || q.Namespace == kube.Everywhere {
			found.ByName[o.Name()] = o
			found.ByLabel[o.Label(kube.NameLabel)] = append(found.ByLabel[o.Label(kube.NameLabel)], o)
		}
	}
	return found
}

func (r *recorded) preview(q kube.Preview) map[kube.Ref]kube.DryRun {
	f, runs := plan.Facts{}, map[kube.Ref]kube.DryRun{}
	for _, list := range q.Lists {
		f[list.Key()] = r.list(list)
	}
	for _, o := range q.Choose(f) {
		d := kube.DryRun{Live: r.answers[o.Title()], Merged: r.answers[r.name+": "+o.Title()]}
		if d.Merged == nil && !q.OnlyLive {
			r.t.Errorf("no dry run of %s is captured", o.Title())
		}
		runs[o.Ref()] = d
	}
	return runs
}
