package kube

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	utilnet "k8s.io/apimachinery/pkg/util/net"

	"github.com/clusterform/clusterform/steps"
)

// dryRun answers a Preview for one object. The result includes what Preparation does.
func (r *reading) dryRun(o Object, onlyLive bool) (DryRun, error) {
	ref := o.Ref()
	found, err := r.list(One(ref))
	out := DryRun{Live: found.ByName[ref.Name]}
	if err != nil || found.Path == "" {
		out.Refusal = fmt.Sprintf("the cluster has no kind %s in %s", ref.Kind.Name, ref.Kind.APIVersion)
		if out.Lacks = true; r.absent() {
			out.Refusal = errAbsent.Error()
		}
		return out, err
	}
	if onlyLive {
		return out, nil
	}
	sent := Rederived(o, out.Live)
	if endsRolling(o, out.Live) {
		sent = withStrategy(sent, out.Live)
	}
	f, err := r.try(found.Apply(sent), &out)
	var immutable []string
	if f.Status == http.StatusUnprocessableEntity {
		immutable = refusedFields(f)
	} else if staysHeadless(o, out) {
		immutable = []string{"spec.clusterIP"}
		out.Merged, out.Refusal = nil, "a headless Service can't get a cluster IP"
	}
	if immutable != nil && out.Live != nil && r.validAsNew(found, o) {
		if conflict := r.addressConflict(o); conflict != "" {
			out.Refusal = conflict
		} else {
			out.Immutable = immutable
		}
	}
	if out.Merged != nil && out.Live.formerFields() != nil {
		out.Unpruned = out.Merged
		_, err = r.try(found.overwrite(out.Merged, out.Merged.withoutFormerFields()), &out)
	}
	if out.Merged != nil && endsRolling(o, out.Live) {
		out.Merged = withStrategy(out.Merged, o)
		if out.Unpruned != nil {
			out.Unpruned = withStrategy(out.Unpruned, o)
		}
	}
	return out, err
}

// try sends a change as a dry run, and fills in its result.
func (r *reading) try(q *steps.Ask, out *DryRun) (steps.HTTPFact, error) {
	q.Path += "&dryRun=All"
	f := r.ask(r.ctx, *q)
	out.Merged, out.Refusal = nil, Refusal(f)
	warnings, _ := utilnet.ParseWarningHeaders(f.Header.Values("Warning")) // like kubectl, it skips invalid ones
	for _, w := range warnings {
		if !slices.Contains(out.Warnings, w.Text) {
			out.Warnings = append(out.Warnings, w.Text)
		}
	}
	switch {
	case f.Error != "":
		return f, errors.New(f.Error)
	case f.Status == http.StatusTooManyRequests:
		return f, errors.New(out.Refusal)
	case out.Refusal != "":
		out.Lacks = f.Status == http.StatusNotFound || f.Status == http.StatusForbidden
		return f, nil
	}
	var err error
	out.Merged, err = steps.DecodePart[Object](f.Body)
	return f, err
}

// validAsNew reports whether only its name keeps the server from creating an object. It checks the name last.
func (r *reading) validAsNew(found Objects, o Object) bool {
	f := r.ask(r.ctx, steps.Ask{Method: http.MethodPost, ContentType: jsonType, Body: found.body(o),
		Path: found.Path + "?dryRun=All&fieldValidation=Strict&fieldManager=" + Manager})
	return f.Status == http.StatusConflict
}

func refusedFields(f steps.HTTPFact) (fields []string) {
	status, _ := steps.DecodePart[Object](f.Body) // without causes, it remains a plain refusal
	for _, cause := range status.Items("details.causes") {
		fields = append(fields, cause.Text("field"))
	}
	slices.Sort(fields)
	return slices.Compact(fields)
}

// overwrite returns the request that gives an object the labels, annotations and contents of its pruned copy.
func (c Objects) overwrite(whole, pruned Object) *steps.Ask {
	operations := []Object{{"op": "add", "path": "/metadata/labels", "value": pruned.Make("metadata.labels")},
		{"op": "add", "path": "/metadata/annotations", "value": pruned.Make("metadata.annotations")}}
	for name := range whole {
		if name != "metadata" && name != "status" {
			operations = append(operations, Object{"op": "add", "path": "/" + name, "value": pruned[name]})
		}
	}
	body, _ := json.Marshal(operations) // it has only values of JSON
	return c.patch(whole.Name(), "", "application/json-patch+json", string(body))
}
