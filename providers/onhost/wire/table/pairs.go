package table

import (
	"reflect"
	"strings"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
)

// The two apps of a blue-green deployment share their routes (get_apps in marathon_lb.py).

const (
	// PairLabel has the same value in both apps.
	PairLabel    = LabelPrefix + "DEPLOYMENT_GROUP"
	startedLabel = LabelPrefix + "DEPLOYMENT_STARTED_AT" // ISO 8601, so the texts sort by time
	partialLabel = LabelPrefix + "DEPLOYMENT_NEW_INSTANCES"
	targetLabel  = LabelPrefix + "DEPLOYMENT_TARGET_INSTANCES"
)

func pairOf(a feed.App) string { return strings.TrimPrefix(a.Labels[PairLabel], "/") }

// pair adds the port of an app to the route of its other colour, and reports whether it could. Both must ask for the
// same route, so that neither is served without one of its protections.
func (c *Compiler) pair(r Route, a feed.App) bool {
	if pairOf(a) == "" || r.Closed {
		return false
	}
	own := r.Backends[0]
	for i, x := range c.claims {
		other := x.Backends[0]
		partner := c.App(other)
		if x.rank != ofLabels || other.Platform != own.Platform || other.Index != own.Index ||
			pairOf(partner) != pairOf(a) {
			continue
		}
		r.Backends = x.Backends
		if len(x.Backends) > 1 || !reflect.DeepEqual(r, x.Route) {
			c.problem(own, "doesn't share its port %d with %s: %s needs two apps with the same route",
				own.Index, other, PairLabel)
			return false
		}
		if partner.Labels[startedLabel] < a.Labels[startedLabel] {
			other.Share, own.Share = shares(partner, a, own.Index)
		} else {
			own.Share, other.Share = shares(a, partner, own.Index)
		}
		c.claims[i].Backends = []Backend{other, own}
		return true
	}
	return false
}

// shares gives each ready task of the newer app the place of an older one, as long as the target number remains.
func shares(older, newer feed.App, port int) (ofOlder, ofNewer float64) {
	target := 1
	if _, partial := newer.Labels[partialLabel]; partial {
		target = number(newer.Labels[targetLabel])
	}
	arrived := readyTasks(newer, port)
	replaced := min(arrived, max(0, arrived+older.Wanted-target))
	staying := max(0, readyTasks(older, port)-replaced)
	ofNewer = 100 * float64(arrived) / float64(max(1, arrived+staying))
	return 100 - ofNewer, ofNewer
}

func readyTasks(a feed.App, port int) (n int) {
	for _, e := range a.Endpoints {
		if e.Port == port && e.Ready {
			n++
		}
	}
	return n
}
