package workloads

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kubernetes"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/kube"
)

// Kubernetes keeps earlier templates of pods, but not the Service or the Secret that went with them, and doesn't
// know which of them worked. So each definition is stored in a Secret before it is applied. The main object names
// its own version and the last healthy one; both change in the request that starts a rollout.
//
// The digest in a version leaves out the sensitive values of the definition.
const (
	versionAnnotation = kubernetes.Bookkeeping + "version"
	healthyAnnotation = kubernetes.Bookkeeping + "healthy"
	historyKey        = "versions"
	keptVersions      = 5
)

var errNotDeployed = errors.New("it isn't deployed")

// versionOf returns "" for an object that clusterform hasn't applied.
func versionOf(main object) string {
	if digest := main.Annotation(versionAnnotation); digest != "" {
		return app.Version{Digest: digest, Instances: main.Int("spec.replicas")}.String()
	}
	return ""
}

func digestOf(version string) string { return app.ParseVersion(version).Digest }

// lastHealthy returns the version that a change goes back to, "" for none. An app that lacks some or all pods is
// still known to work, unless the last run that changed it was interrupted: neither an outage nor the rollout of
// somebody else may bring back an older version.
func lastHealthy(main object, interrupted bool) string {
	if r := kubernetes.RolloutOf(main); !interrupted || !r.Replacing() && r.Available >= r.Wanted {
		return versionOf(main)
	}
	return main.Annotation(healthyAnnotation)
}

// stored is a definition in the history of an app.
type stored struct {
	Digest     string
	Previous   string // the digest that app rollback goes to from here
	Definition string
}

func (w workload) history() kube.List { return kubernetes.History(w.namespace, w.name) }

func (w workload) historyRef() kube.Ref {
	return kube.Ref{Kind: secretKind, Namespace: w.namespace, Name: w.history().Name}
}

// ownsHistory reports whether the stored versions name this configuration. Those of early releases name none.
func (w workload) ownsHistory(f plan.Facts) bool {
	found, _ := w.history().In(f)
	return found.ByName[w.history().Name].Annotation(kubernetes.HistoryOwner) == w.owner
}

// versions returns the stored ones, the newest first.
func (w workload) versions(f plan.Facts) (all []stored) {
	found, _ := w.history().In(f)
	text, _ := base64.StdEncoding.DecodeString(found.ByName[w.history().Name].Text("data." + historyKey))
	_ = json.Unmarshal(text, &all) // a damaged history is an empty one
	return all
}

func (w workload) store(f plan.Facts, all []stored) *steps.Ask {
	found, _ := w.history().In(f)
	o := w.historyRef().New()
	text, _ := json.Marshal(all) // it has only texts
	o["data"], o.Make("metadata.labels")[kubernetes.HistoryLabel] = object{historyKey: text}, w.name
	o.Make("metadata.annotations")[kubernetes.HistoryOwner] = w.owner
	return found.Apply(o)
}

func find(all []stored, digest string) stored {
	if at := slices.IndexFunc(all, func(s stored) bool { return s.Digest == digest }); at >= 0 {
		return all[at]
	}
	return stored{}
}

// recording returns the request that stores the declaration, nil if it is stored. healthy is the version that it
// replaces.
func (a App) recording(f plan.Facts, v view, healthy string) *steps.Ask {
	all, healthy := a.versions(f), digestOf(healthy)
	now := stored{Digest: v.version, Previous: healthy, Definition: a.text.Reveal()}
	if a.restores != "" || healthy == v.version { // each rollback goes further back
		now.Previous = find(all, cmp.Or(digestOf(a.restores), healthy)).Previous
	}
	if find(all, now.Digest) == now && a.ownsHistory(f) {
		return nil
	}
	kept := []stored{now}
	for _, s := range all {
		if s.Digest != now.Digest && (len(kept) < keptVersions || s.Digest == healthy ||
			s.Digest == find(all, healthy).Previous) {
			kept = append(kept, s)
		}
	}
	return a.store(f, kept)
}

// Versions implements app.App.
func (a App) Versions(ask app.Ask, _ int) (list []app.StoredVersion, _ error) {
	f, err := ask(a.history())
	for _, s := range a.versions(f) {
		list = append(list, app.StoredVersion{Name: s.Digest})
	}
	return list, err
}

// Revision implements app.App.
func (a App) Revision(ask app.Ask, version string) (app.App, error) {
	f, err := ask(queries(append(a.lists(a.owned), a.history())...)...)
	if err != nil {
		return nil, err
	}
	all, main := a.versions(f), a.view(f, a.owned).main
	if version == app.Previous {
		if version = find(all, main.Annotation(versionAnnotation)).Previous; main == nil {
			return nil, errNotDeployed
		}
	}
	wanted := app.ParseVersion(version)
	old := find(all, wanted.Digest)
	switch {
	case version == "":
		return nil, errors.New("there is no earlier version of it that was healthy")
	case old.Digest == "":
		return nil, fmt.Errorf("the version %s of %s is no longer stored in the cluster", version, a.shown)
	}
	a.text, a.restores, a.acceptsGaps, a.instances = secret.New(old.Definition), version, true, wanted.Instances
	return a, nil
}
