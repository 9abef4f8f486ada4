package state

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// world is a master on m1 and an agent on a1, in memory.
type world struct {
	t       *testing.T
	hosts   conformance.Hosts
	version string
	flags   map[string]string
	closed  bool
	// operator is the principal of masters that require one.
	operator string
	// more are the blocks.
	more []string
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, hosts: conformance.Hosts{}, version: "1.11.0"}
	for lane, service := range daemons {
		h := conformance.NewHost()
		h.Services[service] = conformance.Service{Active: "inactive", Enabled: "disabled"}
		w.hosts[lane] = h
	}
	return w
}

var daemons = map[string]string{"m1": "mesos-master", "a1": "mesos-slave"}

type args = attrtest.Args

var str, hostObject, object1, nestedBlock = attrtest.Text, attrtest.Host, attrtest.Strings, attrtest.Block

func (w *world) desired() (*plan.Desired, diag.List) {
	block := providers.Define("mesos", "", false, func(in *providers.Instance, parts *Parts) (x providers.Expansion, ds diag.List) {
		keys := map[string]string{}
		for _, lane := range []string{"m1", "a1"} {
			r := in.Resource(daemons[lane], lane, linux.Service{Name: daemons[lane], Enabled: linux.On(), Running: linux.On()})
			keys[lane] = r.Key()
			x.Resources = append(x.Resources, r)
		}
		c := Cluster{
			Masters: operator.Masters{API: steps.API{Servers: []steps.Server{{URL: "http://m1:5050"}}}, Timeout: time.Minute},
			Version: version.Must(version.NewVersion(w.version)), Lanes: []string{"m1"}, Flags: w.flags,
			Closed: w.closed || w.operator != "", Operator: w.operator,
			Agents: []Agent{{Host: "a1", Addr: "10.0.0.21:5051", Gate: keys["a1"], Offers: map[string]string{"cpus": "4", "gpus": "0"}}}, MastersReady: keys["m1"], AgentsReady: keys["a1"],
		}
		x.Orphan, ds = c.Expand(in, *parts, &x)
		return x, ds
	})
	res, ds := conformance.Evaluate(w.t, w.t.TempDir(), []providers.Provider{linux.Provider(), {Blocks: []providers.Block{block}}},
		map[string]string{"m1": "m1", "a1": "a1"}, nestedBlock("mesos", "prod", nil, w.more...))
	return res.Desired, ds
}

// refused wants the declaration to be refused with these words.
func (w *world) refused(words string) {
	w.t.Helper()
	_, ds := w.desired()
	var all strings.Builder
	for _, e := range ds {
		all.WriteString(e.Summary + "\n" + e.Detail + "\n")
	}
	if !ds.HasErrors() || !strings.Contains(all.String(), words) {
		w.t.Errorf("%q is wanted among\n%s", words, all.String())
	}
}

func (w *world) plan(o plan.Options) (*planner.Plan, diag.List) {
	w.t.Helper()
	d, ds := w.desired()
	if ds.HasErrors() {
		w.t.Fatalf("the declaration is refused: %v", ds)
	}
	return planner.Make(context.Background(), d, w.hosts, o)
}

func (w *world) walk(o plan.Options) {
	w.t.Helper()
	p, ds := w.plan(o)
	if ds.HasErrors() {
		w.t.Fatal(ds)
	}
	if _, ds := apply.Walk(context.Background(), p, w.hosts, apply.Options{}); ds.HasErrors() {
		w.t.Fatal(ds)
	}
}

// changes are what a plan would do, as action and address.
func changes(p *planner.Plan) string {
	var out []string
	for _, it := range p.Items {
		if it.Change.IsChange() {
			out = append(out, fmt.Sprintf("%s %s", it.Change.Action, it.Addr))
		}
	}
	return strings.Join(out, "\n")
}

func roleOf(name, weight string, quota args) string {
	var blocks []string
	if quota != nil {
		blocks = append(blocks, nestedBlock("quota", "", quota))
	}
	return nestedBlock("role", name, args{"weight": str(weight)}, blocks...)
}

func reservationOf(resources string, volumes ...string) string {
	return nestedBlock("reservation", "db", args{
		"role": str("db"), "hosts": hostObject("a1"), "resources": resources, "labels": object1("for", "db"),
	}, volumes...)
}

func volumeOf(id, size, removal string) string {
	a := args{"size": str(size), "path": str("data")}
	if removal != "" {
		a["on_removal"] = str(removal)
	}
	return nestedBlock("volume", id, a)
}

// TestLife takes weights, quota, reservations and volumes through their
// life, on masters of both kinds of API.
func TestLife(t *testing.T) {
	for version, labelled := range map[string]string{
		"1.11.0": `"reservations":[{"type":"DYNAMIC","role":"db","labels":{"labels":[{"key":"for","value":"db"}]}}]`,
		"1.3.0":  `"reservation":{"labels":{"labels":[{"key":"for","value":"db"}]}}`,
	} {
		t.Run(version, func(t *testing.T) {
			w := newWorld(t)
			w.version = version
			r := &registry{weights: map[string]float64{}, quotas: map[string]quotaConfigJSON{}}
			r.runs(w)
			v1 := version == "1.11.0"
			limits := func(cpus string) args {
				q := args{"guarantees": object1("cpus", "1", "mem", "1GB")}
				if v1 {
					q["limits"] = object1("cpus", cpus)
				}
				return q
			}
			quiet := func(when string) {
				t.Helper()
				if p, ds := w.plan(plan.Options{}); ds.HasErrors() || !p.Empty() || p.Adopts() {
					t.Fatalf("%s there is something to do: %v\n%s", when, ds, changes(p))
				}
			}
			apply := func(when, want string) {
				t.Helper()
				p, ds := w.plan(plan.Options{})
				if got := changes(p); ds.HasErrors() || got != want {
					t.Fatalf("%s the plan is\n%s\nwant\n%s\n%v", when, got, want, ds)
				}
				w.walk(plan.Options{})
				quiet(when)
			}
			// Everything is created together with the cluster. Changes that depend on unknown state
			// are decided when the masters answer.
			w.more = []string{roleOf("web", "2.5", limits("4")), reservationOf(object1("cpus", "1", "disk", "1GB", "ports", "31000-31009"), volumeOf("v1", "512MB", ""))}
			p, ds := w.plan(plan.Options{})
			if text := conformance.Render(p); ds.HasErrors() || !strings.Contains(text, "the masters don't answer now") {
				t.Fatalf("%v\n%s", ds, text)
			}
			w.walk(plan.Options{})
			quiet("after the first apply")
			limit, role := map[bool]string{true: `,"limits":{"cpus":{"value":4}}`}[v1], map[bool]string{false: `,"role":"db"`}[v1]
			want := `weight web 2.5
quota {"role":"web","guarantees":{"cpus":{"value":1},"mem":{"value":1024}}` + limit + `}
{"name":"cpus","type":"SCALAR"` + role + `,"scalar":{"value":1},` + labelled + `}
{"name":"disk","type":"SCALAR"` + role + `,"scalar":{"value":512},` + labelled + `}
{"name":"ports","type":"RANGES"` + role + `,"ranges":{"range":[{"begin":31000,"end":31009}]},` + labelled + `}
{"name":"disk","type":"SCALAR"` + role + `,"scalar":{"value":512},"disk":{"persistence":{"id":"v1"},"volume":{"container_path":"data","mode":"RW"}},` + labelled + `}`
			if got := r.String(); got != want {
				t.Fatalf("the masters keep\n%s\nwant\n%s", got, want)
			}

			// Changed by hand, and by somebody else's block.
			r.weights["web"], r.weights["others"] = 7, 3
			q := r.quotas["web"]
			q.Guarantees["cpus"] = message.Scalar{Value: 2}
			r.reserved[0].Scalar = &message.Scalar{Value: 0.5}
			p, _ = w.plan(plan.Options{})
			for _, it := range p.Items {
				if it.Change.IsChange() != it.Drift {
					t.Errorf("%s: change %v, drift %v", it.Addr, it.Change.Action, it.Drift)
				}
			}
			r.calls = nil
			apply("after the drift", `update mesos.prod.role["web"].weight
update mesos.prod.role["web"].quota
update mesos.prod.reservation["db"].agent["a1"]`)
			calls := "PUT /weights, POST /api/v1, POST /reserve"
			if !v1 {
				calls = "PUT /weights, DELETE /quota/web, POST /quota, POST /reserve"
			}
			if got := strings.Join(r.calls, ", "); got != calls {
				t.Errorf("the calls were %s, want %s", got, calls)
			}
			if got := r.String(); got != strings.Replace(want, "weight web", "weight others 3\nweight web", 1) {
				t.Errorf("after the drift the masters keep\n%s", got)
			}

			// A volume is not dropped by mistake.
			refused := func(what, say string) {
				t.Helper()
				p, ds := w.plan(plan.Options{})
				if !ds.HasErrors() || !strings.Contains(ds[0].Detail, say) {
					t.Errorf("%s is not refused: %v\n%s", what, ds, changes(p))
				}
			}
			some := object1("cpus", "0.5", "disk", "1GB")
			w.more[1] = reservationOf(some)
			refused("taking a volume out", `on_removal = "destroy"`)
			w.more = w.more[:1]
			refused("taking a reservation with a volume out", `The persistent volume "v1"`)
			w.more = append(w.more, reservationOf(some, volumeOf("v1", "600MB", "")))
			if !v1 {
				refused("another size", "Resizing a volume needs Mesos 1.6.0")
			}
			w.more[1] = reservationOf(some, strings.Replace(volumeOf("v1", "512MB", ""), `"data"`, `"elsewhere"`, 1))
			refused("another place", "can't be moved")
			if v1 {
				r.calls = nil
				w.more[1] = reservationOf(object1("cpus", "0.5", "disk", "2GB"), volumeOf("v1", "1.5GB", ""))
				apply("more is reserved, and the volume grows", `update mesos.prod.reservation["db"].agent["a1"]`)
				w.more[1] = reservationOf(object1("cpus", "0.5", "disk", "600MB"), volumeOf("v1", "512MB", ""))
				apply("the volume shrinks, and less is reserved", `update mesos.prod.reservation["db"].agent["a1"]`)
				if got := strings.Join(r.calls, ", "); got != "POST /unreserve, POST /reserve, POST /api/v1, POST /api/v1, POST /unreserve" {
					t.Errorf("the calls were %s", got)
				}
			}
			if _, ds := w.plan(plan.Options{Destroy: true}); !ds.HasErrors() {
				t.Error("destroying a volume without consent is not refused")
			}
			w.more[1] = reservationOf(some, volumeOf("v1", "512MB", "destroy"))
			apply("less is reserved, and the volume may go", `update mesos.prod.reservation["db"].agent["a1"]`)
			if n := len(r.reserved); n != 3 {
				t.Errorf("the masters keep\n%s", r)
			}
			w.more[1] = reservationOf(object1("cpus", "0.5", "disk", "100MB"), volumeOf("v2", "64MB", "destroy"))
			p, _ = w.plan(plan.Options{})
			if risk := p.Summary().Risk.Level; risk != plan.Irreversible {
				t.Errorf("the risk is %v", risk)
			}
			r.calls = nil
			apply("one volume goes, another one comes", `update mesos.prod.reservation["db"].agent["a1"]`)
			if got := strings.Join(r.calls, ", "); got != "POST /destroy-volumes, POST /unreserve, POST /create-volumes" {
				t.Errorf("the calls were %s", got)
			}
			// Masters that restart are asked again; nothing is written twice.
			r.calls = nil
			s := w.hosts["m1"].Services["mesos-master"]
			s.Active = "inactive"
			w.hosts["m1"].Services["mesos-master"] = s
			w.walk(plan.Options{})
			quiet("after the masters were down")
			if len(r.calls) > 0 {
				t.Errorf("calls that were not needed: %v", r.calls)
			}

			w.more = nil
			p, ds = w.plan(plan.Options{})
			if got := changes(p); ds.HasErrors() || got != `delete mesos.prod.reservation["db"].agent["a1"]
delete mesos.prod.role["web"].quota
delete mesos.prod.role["web"].weight` {
				t.Fatalf("taking all out: %v\n%s", ds, got)
			}
			w.walk(plan.Options{})
			quiet("after all was taken out")
			left := "weight others 3\nweight web 1"
			if v1 {
				left += "\nquota {\"role\":\"web\"}"
			}
			if got := r.String(); got != left {
				t.Errorf("after all was taken out the masters keep\n%s", got)
			}
			w.more = []string{roleOf("web", "2", limits("4"))}
			w.walk(plan.Options{})
			w.walk(plan.Options{Destroy: true})
			if got := r.String(); got != left {
				t.Errorf("after destroying the masters keep\n%s", got)
			}
		})
	}
}

// answered are the facts of one question.
func answered(q steps.Ask, body string) plan.Facts {
	return plan.Facts{q.Key(): steps.HTTPFact{Status: 200, Body: []byte(body)}}
}
