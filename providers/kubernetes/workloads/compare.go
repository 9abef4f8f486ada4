package workloads

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kubernetes"
	"github.com/clusterform/clusterform/steps/kube"
)

// view is a workload in the cluster, and its declaration as it would be applied there.
type view struct {
	clusters *kubernetes.Clusters
	facts    plan.Facts
	found    map[kube.Kind]kube.Objects
	named    map[kube.Ref]kube.DryRun // the answer to lookup, during a change
	// main is the object with the template of the pods, nil if it doesn't exist. parts are all of its objects.
	main  object
	parts []object
	// want are the stamped objects: the Secret if there is one, then wantMain, then the others.
	want     []object
	wantMain object
	secret   object
	version  string // of the declaration
	// grown has the declared sizes of the claim templates that are smaller.
	grown map[string]string
}

// lists returns the queries of a view. of is workload.owned for a plan, whose queries all workloads share, and
// workload.own for a change, which asks again and again.
func (w workload) lists(of func(kube.Kind) kube.List) []kube.List {
	return providers.Map(partKinds[w.kind], func(kind kube.Kind) kube.List {
		q := of(kind)
		q.Optional = slices.Contains(rareKinds, kind)
		return q
	})
}

func queries(lists ...kube.List) []plan.Query {
	return providers.Map(lists, func(q kube.List) plan.Query { return q })
}

func (w workload) view(f plan.Facts, of func(kube.Kind) kube.List) view {
	v := view{clusters: w.clusters, facts: f, found: map[kube.Kind]kube.Objects{}}
	for _, q := range w.lists(of) {
		v.found[q.Kind], _ = q.In(f)
		for _, o := range v.found[q.Kind].ByLabel[w.name] {
			if !w.isPart(o) {
				continue
			}
			if v.parts = append(v.parts, o); templateOf(o) != nil {
				v.main = o
			}
		}
	}
	d := w.definition()
	if len(d.Objects) == 0 {
		return v
	}
	if v.wantMain = d.Objects[0]; d.Secret != nil {
		v.secret = w.secret(d, v.parts)
		v.want = []object{v.secret}
	}
	v.version = plan.Hash([]byte(object{"": d.Objects}.JSON()))[:12]
	v.wantMain.Make("metadata.annotations")[versionAnnotation] = v.version
	v.grown = keepTemplates(v.wantMain, v.main)
	for _, o := range append(v.want, d.Objects...) {
		o.Make("metadata.annotations")[partAnnotation] = w.kind
		kubernetes.Stamp(o, w.owner)
	}
	v.want = append(v.want, d.Objects...)
	return v
}

// secret returns the Secret of a definition, and makes the template refer to it. Secrets are numbered, because a
// digest in the name would let everybody who can list pods guess a weak password.
func (w workload) secret(d definition, parts []object) object {
	data, prefix, last, same := map[string]any{}, w.secretName()+".", 0, ""
	for key, value := range d.Secret {
		data[key] = base64.StdEncoding.EncodeToString(value)
	}
	for _, o := range parts {
		if n, err := strconv.Atoi(strings.TrimPrefix(o.Name(), prefix)); err == nil {
			if last = max(last, n); reflect.DeepEqual(o["data"], data) && !o.Deleting() {
				same = o.Name()
			}
		}
	}
	o := kube.Ref{Kind: secretKind, Namespace: w.namespace, Name: cmp.Or(same, fmt.Sprint(prefix, last+1))}.New()
	o["immutable"], o["data"] = true, data
	o.Set("metadata.labels", map[string]any(w.selector()))
	for _, ref := range secretRefs(d.Objects[0]) {
		if ref["name"] == w.secretName() {
			ref["name"] = o.Name()
		}
	}
	return o
}

// secretRefs returns the references of variables to Secrets, by the name of the variable in a plan.
func secretRefs(main object) map[string]object {
	out := map[string]object{}
	for _, c := range templateOf(main).Items("spec.containers") {
		for _, e := range c.Items("env") {
			if ref := e.Part("valueFrom.secretKeyRef"); ref != nil {
				out[short(fmt.Sprintf("containers[%s].env[%s]", c["name"], e["name"]), main.Name())] = ref
			}
		}
	}
	return out
}

func (v view) live(want object) object { return v.found[want.Ref().Kind].ByName[want.Name()] }

func (v view) settled(want object) bool { return kubernetes.Settled(want, v.live(want)) }

func (w workload) preview() kube.Preview {
	return kube.Preview{ID: w.kind + " " + w.claim + " " + w.restores, Lists: w.lists(w.owned),
		Choose: func(f plan.Facts) []object {
			v := w.view(f, w.owned)
			return providers.Filter(v.want, func(o object) bool { return !v.settled(o) })
		}}
}

// Queries implements app.Workload.
func (w workload) Queries() []plan.Query {
	return slices.Concat(queries(w.lists(w.owned)...), w.counterparts(), []plan.Query{w.preview(), w.firstHistory()})
}

// compare fills in what apps and jobs have in common. The view also has the main object if it isn't ours yet.
func (w workload) compare(in plan.Input) (app.State, view) {
	v, dry := w.view(in.Facts, w.owned), w.preview().In(in.Facts)
	s := app.State{Platform: "the cluster"}
	_, s.Asked = w.owned(secretKind).In(in.Facts)
	if v.wantMain == nil {
		w.compareRemoved(&s, v)
		return s, v
	}
	s.Submitted = v.settled(v.wantMain)
	if v.main == nil {
		v.main = dry[v.wantMain.Ref()].Live
	}
	s.Exists, s.Owner = v.main != nil, v.main.Label(kubernetes.OwnerLabel)
	if s.Exists && v.main["kind"] != v.wantMain["kind"] {
		s.Impossible = fmt.Sprintf("The app is a %s, and a change of its persistent volumes would make it a %s. "+
			"Declare the new app in another block, with another name.", v.main["kind"], v.wantMain["kind"])
	}
	if why := foreignHistory(w.firstHistory().In(in.Facts)[w.historyRef()].Live); why != "" {
		s.Impossible = diag.Capitalize(why) + ". Use another name or namespace."
	}
	var transitions kubernetes.Transitions
	s.Consequences, transitions = w.pruning(v)
	if !s.Exists && in.Owned == nil {
		s.Consequences.Guards = append(s.Consequences.Guards, w.clusters.Creation(v.wantMain, false))
	}
	unsettled := false
	for _, want := range v.want {
		d, previewed := dry[want.Ref()]
		if v.settled(want) {
			continue
		} else if unsettled = true; !previewed {
			d.Live = v.live(want)
		}
		problem, notes := kubernetes.Refused(want.Ref(), d, in)
		s.Impossible = cmp.Or(s.Impossible, w.inTheWay(d), problem)
		if s.Notes == nil || d.Refusal == "" { // the objects of a workload usually wait for the same change
			s.Notes = append(s.Notes, notes...)
		}
		if owner := d.Live.Label(kubernetes.OwnerLabel); owner != "" && owner != w.owner {
			s.Owner = owner
		}
		s.Consequences.Effects = slices.Concat(s.Consequences.Effects, w.takeover(d.Live), w.clusters.Namesake(d.Live),
			kubernetes.Pruned(d, "spec.replicas")) // an app sets these apart from its dry run
		transitions = append(transitions, w.transition(want, d))
		switch kind := want.Text("kind"); {
		case kind == secretKind.Name && !s.Submitted: // the variables show its change
		case templateOf(want) != nil:
			s.Deltas = append(s.Deltas, w.deltas(v, d, in.Owned != nil)...)
			s.Replaces = s.Exists && !reflect.DeepEqual(templateOf(d.Live), templateOf(d.Merged))
		case d.Live == nil:
			s.Deltas = append(s.Deltas, plan.Delta{Field: kind, After: want.Name()})
		default:
			for _, one := range kubernetes.Deltas(want, d.Live, d.Merged) {
				one.Field = kind + "." + strings.TrimPrefix(one.Field, "spec.")
				s.Deltas = append(s.Deltas, one)
			}
		}
	}
	if transitions != nil {
		s.Consequences.Guards, s.Transition = append(s.Consequences.Guards, transitions), transitions
	}
	for _, o := range w.surplus(v) {
		if o["kind"] != secretKind.Name && !o.Deleting() {
			s.Deltas = append(s.Deltas, plan.Delta{Field: o.Text("kind"), Before: o.Name()})
		}
	}
	w.compareClaims(&s, v)
	if unsettled && len(s.Deltas) == 0 {
		s.Deltas = []plan.Delta{kubernetes.Reapplied}
	}
	return s, v
}

// transition completes the main object of an app.
func (w workload) transition(want object, d kube.DryRun) kubernetes.Transition {
	if w.kind == app.Apps && templateOf(want) != nil {
		want = w.completed(want, w.instances)
	}
	return kubernetes.TransitionTo(want, d)
}

// completed returns a copy of an app's main object with the settings that a dry run doesn't have.
func (w workload) completed(main object, instances int) object {
	main = main.Clone()
	main.Make("metadata.annotations")[kubernetes.MovableAnnotation] = strings.Join(w.movable, ",")
	main.Make("metadata.annotations")[kubernetes.DisposableAnnotation] = strings.Join(w.disposable, ",")
	if instances >= 0 {
		main.Set("spec.replicas", float64(instances))
	}
	return main
}

var (
	inPod      = lazy.Compile(`^spec\.(jobTemplate\.spec\.)?(template\.(spec\.)?)?`)
	inVariable = lazy.Compile(`\benv\[([^\]]*)\](\.value$|\.valueFrom\.secretKeyRef\..*)?`)
	// essential are the fields that the plan shows of a new workload.
	essential = lazy.Compile(`^(containers\[[^\]]*\]\.)?(image$|command|args|env\.|resources|ports.*Port)|` +
		`^(schedule|timeZone|suspend)$`)
)

// short drops from a path what all fields of a pod begin with.
func short(path, name string) string {
	path = strings.TrimPrefix(inPod.ReplaceAllString(path, ""), "containers["+name+"].")
	return inVariable.ReplaceAllString(path, "env.$1")
}

// deltas describes the change of the main object. It hides the values of variables that are sensitive, and the
// old values in a workload that somebody else has made.
func (w workload) deltas(v view, d kube.DryRun, owned bool) (out []plan.Delta) {
	value := func(ref object) any {
		if o := v.found[secretKind].ByName[ref.Text("name")]; o != nil {
			return o.Part("data")[ref.Text("key")]
		} else if ref["name"] == v.secret.Name() {
			return v.secret.Part("data")[ref.Text("key")]
		}
		return ref.JSON()
	}
	before, after := secretRefs(d.Live), secretRefs(v.wantMain)
	hidden := maps.Clone(before)
	maps.Copy(hidden, after)
	var implied []plan.Delta
	for _, one := range kubernetes.Deltas(v.wantMain, d.Live, d.Merged) {
		one.Field = short(one.Field, w.name)
		_, variable, isVariable := strings.Cut("."+one.Field, ".env.")
		variable, _, _ = strings.Cut(variable, ".valueFrom")
		if isVariable {
			one = app.HideVariable(one, app.Secrecy{Foreign: !owned})
		}
		switch field := one.Field; {
		case field == "replicas", d.Live == nil && !essential.MatchString(field):
		case hidden[field] != nil:
			same := before[field] != nil && after[field] != nil && value(before[field]) == value(after[field])
			if one = (plan.Delta{Field: field, Secrecy: plan.Secret}); !same && !slices.Contains(out, one) {
				out = append(out, one)
			}
		case isVariable && slices.Contains(w.implied, variable):
			implied = append(implied, one)
		default:
			out = append(out, one)
		}
	}
	if out == nil {
		return implied
	}
	return out
}
