package apps

import (
	"net/http"

	"github.com/clusterform/clusterform/steps"
)

// Marathon takes only whole definitions of pods, one in each request. It can neither restart a pod
// nor return to a version by its name.

// nextPod stands for the body of a request, which depends on the pod as it is then.
const nextPod = "(the next definition)"

// putPod returns the request that sends a definition.
func (a App) putPod(body string) steps.Ask {
	return a.call("", http.MethodPut, a.path()+"?force=true", body).Request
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
