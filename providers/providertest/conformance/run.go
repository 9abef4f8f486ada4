package conformance

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// updateEnv is the variable that makes Run write the goldens anew.
const updateEnv = "UPDATE_GOLDEN"

// Run runs every scenario that the pattern matches. A scenario is a txtar
// archive of stages, numbered from 1:
//
//	host1.yaml    what is on the hosts before the stage (of m1; or m1, m2, ...
//	              by name), over what earlier stages left; may be missing
//	blocks1.hcl   what is declared for the hosts m1 and m2; the last stage's when it is missing
//	plan1.txt     golden: the plan, or the diagnostics
//	secrets       texts, one per line, that must show nowhere
//	files/NAME    local files that blocks name
//
// A stage whose plan1.txt begins with "no walk" is only planned. At the end, what
// the last stage declares is destroyed. If they exist, destroy.txt is the golden of
// that plan, and left.txt the golden of what remains on the host that wasn't there
// at first.
func Run(t *testing.T, ps []providers.Provider, pattern string) {
	RunOn(t, ps, pattern, func(Hosts) {})
}

// RunOn is Run on hosts that prepare extends, for example with an API. The API must keep its
// state in files of the host, because scenarios go on with copies of the host.
func RunOn(t *testing.T, ps []providers.Provider, pattern string, prepare func(Hosts)) {
	names, err := filepath.Glob(pattern)
	if err != nil || len(names) == 0 {
		t.Fatalf("no scenario matches %s (%v)", pattern, err)
	}
	for _, name := range names {
		t.Run(strings.TrimSuffix(filepath.Base(name), ".txtar"), func(t *testing.T) {
			s := &scenario{t: t, ps: ps, name: name, hosts: Hosts{"m1": NewHost(), "m2": NewHost()}}
			prepare(s.hosts)
			s.run()
		})
	}
}

type scenario struct {
	t       *testing.T
	ps      []providers.Provider
	name    string
	ar      *txtar.Archive
	dir     string
	hosts   Hosts
	blocks  string
	secrets []string
	dirty   bool
	back    bool // its runs are rollbacks
}

func (s *scenario) file(name string) ([]byte, bool) {
	for _, f := range s.ar.Files {
		if f.Name == name {
			return f.Data, true
		}
	}
	return nil, false
}

func (s *scenario) run() {
	ar, err := txtar.ParseFile(s.name)
	if err != nil {
		s.t.Fatal(err)
	}
	s.ar, s.dir = ar, s.t.TempDir()
	for _, f := range ar.Files {
		if base, ok := strings.CutPrefix(f.Name, "files/"); ok {
			if err := os.WriteFile(filepath.Join(s.dir, base), f.Data, 0o600); err != nil {
				s.t.Fatal(err)
			}
		}
	}
	if b, ok := s.file("secrets"); ok {
		s.secrets = strings.Fields(string(b))
	}
	stages := 0
	for n := 1; s.stage(n); n++ {
		stages = n
	}
	if stages == 0 {
		s.t.Fatal("the scenario has no stage")
	}
	s.destroy()
	if s.dirty {
		if err := os.WriteFile(s.name, txtar.Format(s.ar), 0o644); err != nil {
			s.t.Fatal(err)
		}
	}
}

// stage runs one stage; false when there is none of that number.
func (s *scenario) stage(n int) bool {
	hostText, changed := s.file(fmt.Sprintf("host%d.yaml", n))
	blockText, declared := s.file(fmt.Sprintf("blocks%d.hcl", n))
	if !changed && !declared {
		return false
	}
	if changed {
		if err := s.changeHosts(hostText); err != nil {
			s.t.Fatalf("host%d.yaml: %v", n, err)
		}
	}
	if declared {
		s.blocks = string(blockText)
	}
	d, ds := s.desired()
	golden := fmt.Sprintf("plan%d.txt", n)
	if ds.HasErrors() {
		s.compare(golden, renderDiags(ds))
		return true
	}
	s.hosts.reads(d)
	s.pure(d)
	p, ds := planner.Make(context.Background(), d, s.hosts, plan.Options{})
	got := Render(p)
	if ds.HasErrors() {
		got += renderDiags(ds)
	}
	s.quiet(got, p)
	want, _ := s.file(golden)
	planOnly := strings.HasPrefix(string(want), "no walk\n")
	if planOnly {
		got = "no walk\n" + got
	}
	s.compare(golden, got)
	if ds.HasErrors() || planOnly {
		return true
	}
	undisturbed := s.walked()
	s.twice(d, undisturbed)
	s.killed(d, undisturbed, plan.Options{})
	if !p.Later() { // a rollback undoes the last pass only
		s.rolledBack(d, undisturbed)
	}
	s.hosts = undisturbed
	return true
}

func (s *scenario) changeHosts(text []byte) error {
	var all map[string]hostFile
	if strings.HasPrefix(string(text), "m1:") || strings.HasPrefix(string(text), "m2:") {
		if err := decodeYAML(text, &all); err != nil {
			return err
		}
	} else {
		var f hostFile
		if err := decodeYAML(text, &f); err != nil {
			return err
		}
		all = map[string]hostFile{"m1": f}
	}
	for n, f := range all {
		if err := f.apply(s.hosts[n]); err != nil {
			return err
		}
	}
	return nil
}

func (s *scenario) desired() (*plan.Desired, diag.List) {
	res, ds := Evaluate(s.t, s.dir, s.ps, map[string]string{"m1": "m1", "m2": "m2"}, s.blocks)
	return res.Desired, ds
}

// Evaluate returns what blocks in HCL declare, in a configuration named test with these hosts
// and their addresses. It writes the configuration to dir, where relative paths start.
func Evaluate(t *testing.T, dir string, ps []providers.Provider, hosts map[string]string, blocks ...string) (*eval.Result, diag.List) {
	t.Helper()
	var world strings.Builder
	world.WriteString("clusterform {\n  name = \"test\"\n}\n")
	for _, n := range slices.Sorted(maps.Keys(hosts)) {
		world.WriteString(fmt.Sprintf("host %q {\n  address = %q\n}\n", n, hosts[n]))
	}
	for name, text := range map[string]string{"hosts.cf.hcl": world.String(), "blocks.cf.hcl": strings.Join(blocks, "\n")} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return eval.Load(eval.Options{Dir: dir, Providers: ps, Disposable: true})
}

// pure checks that a diff gives the same change for the same input, and leaves
// the input alone.
func (s *scenario) pure(d *plan.Desired) {
	s.t.Helper()
	for _, r := range d.Resources {
		h := s.hosts[r.Lane]
		in := plan.Input{Facts: h.Answer(r.Spec.Queries()), Changed: r.Triggers}
		a, b := r.Spec.Diff(in), r.Spec.Diff(in)
		if len(r.Spec.Queries()) != len(h.Answer(r.Spec.Queries())) {
			s.t.Errorf("%s asks one question twice", r.Addr)
		}
		if !r.Gate && !reflect.DeepEqual(a, b) && renderChange(a) != renderChange(b) { // functions are never equal
			s.t.Errorf("%s: two diffs of the same input differ:\n%+v\n%+v", r.Addr, a, b)
		}
		s.clean(fmt.Sprintf("the change of %s", r.Addr), fmt.Sprintf("%+v", a), fmt.Sprintf("%v", r.Spec.Claim()))
		if unasked := r.Spec.Diff(plan.Input{Facts: plan.Facts{}}); len(r.Spec.Queries()) > 0 && unasked.IsChange() {
			s.t.Errorf("%s decides on a change without facts: %+v", r.Addr, unasked)
		}
	}
}

// quiet checks that a plan shows no secret.
func (s *scenario) quiet(rendered string, p *planner.Plan) {
	s.t.Helper()
	s.clean("the plan", rendered)
	for _, it := range p.Items {
		for _, o := range it.Change.Ops {
			s.clean("an operation", o.Describe(), fmt.Sprintf("%+v", o))
		}
	}
}

func (s *scenario) clean(what string, texts ...string) {
	s.t.Helper()
	for _, text := range texts {
		for _, x := range s.secrets {
			if strings.Contains(text, x) {
				s.t.Errorf("%s shows the secret %q: %.300s", what, x, text)
			}
		}
	}
}

func (s *scenario) copies() Hosts {
	out := Hosts{}
	for n, h := range s.hosts {
		out[n] = h.clone()
	}
	return out
}

// carryOut makes a plan and, unless that fails, walks it. So it does for each further pass.
func carryOut(d *plan.Desired, hosts Hosts, o plan.Options) (*planner.Plan, diag.List) {
	for {
		p, ds := planner.Make(context.Background(), d, hosts, o)
		if !ds.HasErrors() {
			_, ds = apply.Walk(context.Background(), p, hosts, apply.Options{})
		}
		if ds.HasErrors() || !p.Later() || p.Empty() {
			return p, ds
		}
	}
}

// walked carries a plan out on copies of the hosts and returns them. A second plan must find
// nothing left to do.
func (s *scenario) walked() Hosts {
	s.t.Helper()
	d, _ := s.desired()
	hosts := s.copies()
	if p, ds := carryOut(d, hosts, plan.Options{}); ds.HasErrors() {
		s.t.Fatalf("walking the plan failed: %v\n%s", ds, Render(p))
	}
	s.settled(d, hosts, plan.Options{}, "after the walk")
	return hosts
}

// settled checks that nothing is left to do, and that no ledger has a secret.
func (s *scenario) settled(d *plan.Desired, hosts Hosts, o plan.Options, when string) {
	s.t.Helper()
	p, ds := planner.Make(context.Background(), d, hosts, o)
	if ds.HasErrors() || !p.Empty() || o.Destroy && !p.NothingToDo() {
		s.t.Errorf("%s there is something left to do: %v\n%s", when, ds, Render(p))
	}
	for n, h := range hosts {
		s.clean("the ledger of "+n, string(h.Ledger))
	}
}

// twice checks that doing every operation two times ends as doing it once.
func (s *scenario) twice(d *plan.Desired, want Hosts) {
	s.t.Helper()
	hosts := s.copies()
	for _, h := range hosts {
		h.twice = true
	}
	if _, ds := carryOut(d, hosts, plan.Options{}); ds.HasErrors() {
		s.t.Errorf("doing every operation twice fails: %v", ds)
		return
	}
	s.same(want, hosts, "doing every operation twice")
}

// Killed carries a configuration out on copies of hosts, again and again: undisturbed,
// and with a run that dies before each operation and is run again, which must end with
// the same files and with processes that were started from the same files. It returns
// the undisturbed hosts.
func Killed(t *testing.T, d *plan.Desired, hosts Hosts) Hosts {
	t.Helper()
	hosts.reads(d)
	s := &scenario{t: t, hosts: hosts}
	done := s.copies()
	if p, ds := carryOut(d, done, plan.Options{}); ds.HasErrors() {
		t.Fatalf("%v\n%s", ds, Render(p))
	}
	s.killed(d, done, plan.Options{})
	return done
}

// killed checks that a run that dies at any operation, run again, ends as one
// that was not disturbed.
func (s *scenario) killed(d *plan.Desired, want Hosts, o plan.Options) {
	s.t.Helper()
	for name := range s.hosts {
		ops := len(want[name].Done) - len(s.hosts[name].Done)
		for k := 0; k <= ops; k += sample.Stride(5) {
			hosts := s.copies()
			hosts[name].killAt = k
			carryOut(d, hosts, o)
			hosts[name].killAt = -1
			what := fmt.Sprintf("killed on %s before operation %d of %d and run again", name, k+1, ops)
			if k%2 == 0 {
				// So does every installation of a package.
				hosts[name].service(steps.ServiceDo{Verb: steps.DaemonLoad})
				what += " after somebody had all unit files read"
			}
			if _, ds := carryOut(d, hosts, o); ds.HasErrors() {
				s.t.Errorf("%s: %v", what, ds)
				continue
			}
			s.settled(d, hosts, o, what)
			s.same(want, hosts, what)
		}
	}
}

func (s *scenario) same(want, got Hosts, when string) {
	s.t.Helper()
	for n := range want {
		diff := differences(want[n].State(), got[n].State())
		if s.back {
			diff = incidental.ReplaceAllString(diff, "")
		}
		if diff != "" {
			s.t.Errorf("%s, %s is not as after an undisturbed run:\n%s", when, n, diff)
		}
	}
}

// destroy removes everything and shows what stays.
func (s *scenario) destroy() {
	d, ds := s.desired()
	if ds.HasErrors() {
		if _, ok := s.file("destroy.txt"); ok {
			s.t.Error("destroy.txt of a scenario that ends with errors")
		}
		return
	}
	before, o := s.hosts, plan.Options{Destroy: true}
	p, ds := planner.Make(context.Background(), d, before, o)
	if ds.HasErrors() {
		s.t.Fatalf("planning to destroy: %v", ds)
	}
	s.compareIf("destroy.txt", Render(p))
	hosts := s.copies()
	if p, ds := carryOut(d, hosts, o); ds.HasErrors() {
		s.t.Fatalf("destroying: %v\n%s", ds, Render(p))
	}
	for n, h := range hosts {
		if len(h.Ledger) > 0 {
			s.t.Errorf("destroying left a ledger on %s: %s", n, h.Ledger)
		}
	}
	s.killed(d, hosts, o)
	s.hosts = hosts
	s.compareIf("left.txt", differences(NewHost().State(), s.hosts["m1"].State()))
}

// differences lists the lines that only one of two texts has.
func differences(want, got string) string {
	if want == got {
		return ""
	}
	var b strings.Builder
	only := func(sign, text, other string) {
		others := strings.Split(other, "\n")
		for l := range strings.SplitSeq(text, "\n") {
			if !slices.Contains(others, l) {
				b.WriteString(sign + l + "\n")
			}
		}
	}
	only("- ", want, got)
	only("+ ", got, want)
	return b.String()
}

func (s *scenario) compareIf(name, got string) {
	if _, ok := s.file(name); ok {
		s.compare(name, got)
	}
}

func (s *scenario) compare(name, got string) {
	s.t.Helper()
	got = strings.ReplaceAll(got, s.dir, "$DIR")
	want, ok := s.file(name)
	if os.Getenv(updateEnv) == "" {
		if string(want) != got {
			s.t.Errorf("%s of %s is another (rewrite it with %s=1):\n%s", name, s.name, updateEnv, differences(string(want), got))
		}
		return
	}
	s.dirty = true
	if !ok {
		s.ar.Files = append(s.ar.Files, txtar.File{Name: name})
	}
	for i := range s.ar.Files {
		if s.ar.Files[i].Name == name {
			s.ar.Files[i].Data = []byte(got)
		}
	}
}
