package apps

import (
	"maps"
	"net/http"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Marathon takes only whole definitions of pods, one in each request. It can neither restart a pod
// nor return to a version by its name.

// replacesLabel holds the version that a pod replaces. Changing it makes Marathon replace all tasks,
// which it wouldn't do for some other fields (PodDefinition.isUpgrade).
const replacesLabel = ownerLabel + "-replaces"

// Placeholders for the bodies of a request and of its undoing.
const nextPod, previousPod = "(the next definition)", "(the previous definition)"

// putPod returns the request that sends a definition.
func (a App) putPod(body string) steps.Ask {
	return a.call("", http.MethodPut, a.path()+"?force=true", body).Request
}

// sendPod makes a call send the definition that next derives from the pod as it is then.
func (a App) sendPod(call *steps.Call, next func(now shown) object) {
	wait := call.Fill
	call.Request, call.List, call.Shared, call.Queries = a.putPod(nextPod), 0, nil, a.watched()
	if call.Undo != nil {
		undo := a.putPod(previousPod)
		call.Undo = &undo
	}
	call.Fill = func(f plan.Facts) (map[string]string, string) {
		var values map[string]string
		now, why := a.now(f)
		if wait != nil {
			values, why = wait(f)
		}
		if why != "" {
			return nil, why
		}
		def := next(now)
		if def == nil {
			return nil, "Marathon no longer has it"
		}
		sent := a.putPod(string(encoded(def))).Filled(values)
		return map[string]string{nextPod: sent.Body, previousPod: string(encoded(now.with(nil)))}, ""
	}
}

// with returns the pod as Marathon has it, with other values for some fields; nil if there is no pod.
// Its containers keep their order: Marathon would replace the tasks otherwise.
func (s shown) with(changes object) object {
	if s.pod == nil {
		return nil
	}
	o := copied(s.pod)
	delete(o, "version")
	for name, v := range changes {
		place(o, moved[name], v)
	}
	return o
}

// replacing marks a definition, if there is one, as the successor of the present version.
func (s shown) replacing(pod object) object {
	if pod != nil && s.pod != nil {
		labels := object{}
		maps.Copy(labels, member(pod, "labels"))
		labels[replacesLabel], pod["labels"] = s.Version, labels
	}
	return pod
}
