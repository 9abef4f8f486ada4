package kubernetes

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/kube"
)

// The server stores any Route. OpenShift's routers then say in its status whether they serve it.

// RouterPatience is how long routers get to judge a Route. It is the Retry of the calls that use Admission.
const RouterPatience = 5 * time.Second

// verdicts returns the entries of the routers that have seen the present host of a Route.
func verdicts(route kube.Object) []kube.Object {
	host := route.Text("spec.host")
	return providers.Filter(route.Items("status.ingress"), func(router kube.Object) bool {
		return kindOf(route) == routeKind && (host == "" || router.Text("host") == host)
	})
}

func admitted(router kube.Object) kube.Object {
	return kube.Object{"status": router}.Condition("Admitted")
}

// Rejection says why a router doesn't serve one of the Routes among some objects, "" if none says so.
func Rejection(objects ...kube.Object) string {
	for _, o := range objects {
		for _, router := range verdicts(o) {
			if c := admitted(router); c["status"] == "False" {
				return fmt.Sprintf("the router %s rejects the %s: %s", router.Text("routerName"), o.Ref(),
					cmp.Or(c.Text("message"), c.Text("reason")))
			}
		}
	}
	return ""
}

// Admission waits for the routers. A status has no generation, so it may be that of the Route's earlier state.
func Admission(t steps.Turn, objects ...kube.Object) steps.Move {
	isRoute := func(o kube.Object) bool { return kindOf(o) == routeKind }
	if slices.ContainsFunc(objects, isRoute) && !t.Stalled {
		return steps.Move{State: "waiting for the routers"}
	}
	why := Rejection(objects...)
	return steps.Move{Done: why == "", Fail: why}
}

// inheritsHost reports whether a Route only lacks the host of another one, which the run deletes later.
func (o object) inheritsHost(f plan.Facts, route kube.Object) bool {
	for _, router := range verdicts(route) {
		if c := admitted(router); c["status"] == "False" && c["reason"] != "HostAlreadyClaimed" {
			return false
		}
	}
	found, _ := o.list().In(f)
	declared := o.clusters.of(found.Lane).declaredOf(routeKind)
	return slices.ContainsFunc(found.All(), func(old kube.Object) bool {
		same := old.Text("spec.host") == route.Text("spec.host") && old.Text("spec.path") == route.Text("spec.path")
		stays := Foreign(old) || toolOf(old) != "" || keptBy(old) != "" || withRef(declared, old.Ref()) != nil
		return same && !stays
	})
}
