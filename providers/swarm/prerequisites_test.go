package swarm

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestDrainNamesMissingBindSource(tt *testing.T) {
	t := newTrial(tt)
	t.apply(swarmOf("m1", "w1"))
	t.objects["/containers/json"] = []fields{{}}
	t.serve("web", "w1").mounts = []mount{{Type: "bind", Source: "/srv/conf", ReadOnly: true}}
	t.refuses("m1 lacks /srv/conf", swarmOf("m1", "w1", "drained = [host.w1]"))
}

func TestOnlyLocalImagesAreMissed(t *testing.T) {
	s := &Swarm{}
	key := s.local("/images/web/json").Key()
	for _, c := range []struct {
		image  string
		status int
		want   bool
	}{{`{}`, 404, true}, {`{}`, 200, false}, {`{"RepoDigests":["web@sha256:0"]}`, 404, false}} {
		q := &plan.Inquiry{Known: map[string]plan.Facts{
			"a": {key: steps.HTTPFact{Status: 200, Body: []byte(c.image)}},
			"b": {key: steps.HTTPFact{Status: c.status}},
		}}
		if got := s.lacksImage(q, "web", "a", "b"); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
