// Package workloads runs apps and jobs on Kubernetes: it implements the platforms of package app.
//
// An app becomes a Deployment or a StatefulSet with a Service, a PodDisruptionBudget and an Ingress; a job becomes a
// CronJob (translate.go, pod.go). Sensitive variables go into an immutable Secret, so that pods of two versions
// never share one. Start reading at Platform.Accept, then compare.go and deploy.go.
//
// It must not import hcl, cmd or steps/ssh.
package workloads

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kubernetes"
	"github.com/clusterform/clusterform/providers/kubernetes/kubeadm"
	"github.com/clusterform/clusterform/steps/kube"
)

const blockName = "kubernetes"

// Kinds returns Kubernetes as a kind of platform for apps, and as one for jobs.
func Kinds(clusters *kubernetes.Clusters) []app.Kind {
	apps := app.Kind{Runs: app.Apps, Block: blockName, Schema: &Block{}, Takes: takes, Usual: usual, Check: check,
		Doc:       "Kubernetes-specific settings",
		Export:    app.Export{Format: blockName, Write: export},
		OwnRoutes: "ingress",
		Terms:     terms,
		Without:   appsWithout,
		Of: func(handle any) app.Platform {
			if c, ok := handle.(*kubernetes.Cluster); ok {
				return Platform{c, clusters}
			}
			return nil
		},
		Left: func(_ string, c plan.Orphan) app.Workload {
			w := workload{clusters: clusters, kind: c.Kind, claim: c.ID, owner: c.Configuration, timeout: app.Deadline,
				namespace: c.Data[namespaceKey], name: c.Data[nameKey], shown: c.Data[shownKey]}
			switch {
			case w.name == "":
				return nil
			case c.Kind == app.Jobs:
				return Job{w}
			}
			return App{workload: w}
		},
	}
	jobs := apps
	jobs.Without = jobsWithout
	jobs.Runs, jobs.Schema, jobs.Takes, jobs.Usual = app.Jobs, &JobBlock{}, jobTakes(), usualOfJobs
	return []app.Kind{apps, jobs}
}

// Platform is a cluster.
type Platform struct {
	cluster  *kubernetes.Cluster
	clusters *kubernetes.Clusters
}

var (
	_ app.AppPlatform = Platform{}
	_ app.JobPlatform = Platform{}
)

func (p Platform) Reach() ([]string, string) { return []string{p.cluster.Lane}, p.cluster.Lane }

// BaseImage implements app.Based.
func (p Platform) BaseImage() string { return p.cluster.BaseImage }

// Sets implements app.Configured.
func (p Platform) Sets(argument string) bool {
	switch argument {
	case "node_ports":
		return p.cluster.NodePorts
	case "control_planes":
		return p.cluster.Nodes() != nil
	}
	return slices.ContainsFunc(p.cluster.Nodes(), func(n kubeadm.Node) bool { return app.HasLabel(n.Labels, argument) })
}

// Feed implements app.AppPlatform.
func (p Platform) Feed(in *providers.Instance) (app.Feed, diag.List) { return p.cluster.Feed(in) }

// Keys of a claim's data.
const (
	namespaceKey = "namespace"
	nameKey      = "workload"
	shownKey     = "name"
)

// Besides kube.NameLabel, these mark the objects of a workload. The value is app.Apps or app.Jobs. Pods are
// selected by the two labels, which other tools use too. Only objects with the annotation are pruned.
const (
	componentLabel = "app.kubernetes.io/component"
	partAnnotation = kubernetes.Bookkeeping + "part-of"
)

var (
	deployment  = kube.Kind{APIVersion: "apps/v1", Name: "Deployment"}
	statefulSet = kube.Kind{APIVersion: "apps/v1", Name: "StatefulSet"}
	replicaSet  = kube.Kind{APIVersion: "apps/v1", Name: "ReplicaSet"}
	cronJob     = kube.Kind{APIVersion: "batch/v1", Name: "CronJob"}
	jobKind     = kube.Kind{APIVersion: "batch/v1", Name: "Job"}
	service     = kube.Kind{APIVersion: "v1", Name: "Service"}
	secretKind  = kube.Kind{APIVersion: "v1", Name: "Secret"}
	podKind     = kube.Kind{APIVersion: "v1", Name: "Pod"}
	event       = kube.Kind{APIVersion: "v1", Name: "Event"}
	budget      = kube.Kind{APIVersion: "policy/v1", Name: "PodDisruptionBudget"}
	ingress     = kube.Kind{APIVersion: "networking.k8s.io/v1", Name: "Ingress"}

	// partKinds are the kinds that a workload consists of, in the order of their removal.
	partKinds = map[string][]kube.Kind{
		app.Apps: {ingress, kubernetes.Routes, service, budget, deployment, statefulSet, secretKind, roleBinding, role,
			account},
		app.Jobs: {cronJob, secretKind, roleBinding, role, account},
	}
)

type object = kube.Object

// definition is all that is declared of a workload.
type definition struct {
	// Objects begins with the one that has the template of the pods. It has no number of replicas.
	Objects []object
	// Secret has the sensitive variables. The template refers to it by workload.secretName.
	Secret map[string][]byte `json:",omitempty"`
}

// workload is what apps and jobs have in common.
type workload struct {
	clusters        *kubernetes.Clusters
	kind            string // app.Apps or app.Jobs
	namespace, name string
	shown           string // the name, after the namespace if that isn't the cluster's
	owner, claim    string
	text            secret.Text // the definition in JSON; unset if the block is gone
	containers      []string    // of its container blocks
	implied         []string    // variables that follow from other settings
	expected        []string    // see expectedPaths
	fetched         []string    // files of a node that a pod copies at its start
	movable         []string    // directories of nodes whose volume blocks set data
	disposable      []string    // mount points
	instances       int         // of an app; -1 if they aren't declared
	hosts           map[string]*providers.Host
	timeout         time.Duration
	restores        string // the version that the definition was copied from, "" for a declared one
}

func (w workload) definition() (d definition) {
	_ = json.Unmarshal([]byte(w.text.Reveal()), &d) // a workload whose block is gone has none
	return d
}

func (w workload) Name() string { return w.shown }

func (w workload) Declared() string { return w.text.Reveal() }

func (w workload) Data() map[string]string {
	return map[string]string{namespaceKey: w.namespace, nameKey: w.name, shownKey: w.shown}
}

// Inherits implements plan.Heir.
func (w workload) Inherits(c plan.Claim, _ plan.Facts) bool {
	return c.Data[nameKey] == w.name && c.Data[namespaceKey] == w.namespace
}

func (w workload) Images() (out []string) {
	if d := w.definition(); len(d.Objects) > 0 {
		for _, c := range templateOf(d.Objects[0]).Items("spec.containers") {
			out = append(out, c.Text("image"))
		}
	}
	return out
}

func (w workload) ref(kind kube.Kind) kube.Ref {
	return kube.Ref{Kind: kind, Namespace: w.namespace, Name: w.name}
}

// secretName has a dot, which the names of workloads don't have.
func (w workload) secretName() string { return w.name + "." + w.kind + "-env" }

func (w workload) selector() object { return object{kube.NameLabel: w.name, componentLabel: w.kind} }

// own lists the objects of one kind that have the labels of the workload.
func (w workload) own(kind kube.Kind) kube.List {
	q := w.all(kind)
	q.Of = w.name
	return q
}

// all lists the objects of one kind of all apps, or of all jobs, in the namespace.
func (w workload) all(kind kube.Kind) kube.List {
	return kube.List{Kind: kind, Namespace: w.namespace, Labels: componentLabel + "=" + w.kind}
}

// owned lists the objects of one kind that the configuration has in the namespace.
func (w workload) owned(kind kube.Kind) kube.List {
	return kubernetes.Owned(kind, w.namespace, w.owner)
}

// among returns the workload's objects in the answer to a list.
func (w workload) among(f plan.Facts, q kube.List) []object {
	found, _ := q.In(f)
	return found.ByLabel[w.name]
}

func templateOf(o object) object {
	if o["kind"] == cronJob.Name {
		return o.Part("spec.jobTemplate.spec.template")
	}
	return o.Part("spec.template")
}
