package state

import (
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/amount"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// resizes compares existing volumes with the declared ones. Volumes that shrink come first, because
// others may grow by the disk that they release.
func (s reservation) resizes(in plan.Input, at held) (shrunk, grown []volume, problem string) {
	for _, v := range s.Volumes {
		have, there := at.volumes[v.ID]
		switch {
		case !there || have.Path == v.Path && sameScalar(have.Size, v.Size):
		case s.inUse(in, at, v.ID) != "":
			return nil, nil, s.inUse(in, at, v.ID)
		case have.Path != v.Path:
			return nil, nil, fmt.Sprintf("The persistent volume %q on the agent of %s is %s, but is declared as %s. A volume with data can't be moved: declare a second one with another id, move the data, and remove this one.", v.ID, s.Host, have, v)
		case s.Version == nil || !release.ResizedVolumes.In(s.Version):
			return nil, nil, fmt.Sprintf("The persistent volume %q on the agent of %s is %s, but is declared as %s. Resizing a volume needs Mesos %s; this cluster is declared with %s. Upgrade it first, or declare a second volume with another id, move the data, and remove this one.", v.ID, s.Host, have, v, release.ResizedVolumes, s.Version)
		case have.Size > v.Size:
			shrunk = append(shrunk, v)
		default:
			grown = append(grown, v)
		}
	}
	return shrunk, grown, ""
}

// resized returns what is held once a volume has another size. The disk that it releases stays
// reserved.
func (h held) resized(v volume) held {
	out := h.without(h.volumes[v.ID])
	out.free["disk"] = amount.Minus(out.free["disk"], amount.Value{Kind: amount.Scalar, Scalar: v.Size})
	out.volumes[v.ID] = v
	return out
}

// resize changes a volume by the difference to the size that it has when the call is made. If an
// interrupted run is repeated, nothing is left to do.
func (s reservation) resize(v volume, verb string) plan.Operation {
	done := func(f plan.Facts) (bool, string) {
		at, why, _ := s.have(f)
		have, there := at.volumes[v.ID]
		switch {
		case why != "":
			return false, why
		case !there:
			return false, "there is no volume " + v.ID
		}
		return sameScalar(have.Size, v.Size), "it is " + have.String()
	}
	what := fmt.Sprintf("%s the volume %s on %s to %s MB", verb, v.ID, s.Host, amount.Number(v.Size))
	return s.Call(what, s.Queries(), done, func(f plan.Facts) (steps.Ask, string) {
		at, why, _ := s.have(f)
		have, there := at.volumes[v.ID]
		switch {
		case why != "":
			return steps.Ask{}, why
		case !there:
			return steps.Ask{}, "a volume " + v.ID
		}
		s := s.as(at)
		change := map[string]any{"agent_id": message.ID{Value: at.id}, "volume": s.volumeResource(have)}
		if verb == "grow" {
			change["addition"] = s.resource("disk", amount.Value{Kind: amount.Scalar, Scalar: v.Size - have.Size})
		} else {
			change["subtract"] = message.Scalar{Value: amount.Rounded(have.Size - v.Size)}
		}
		body := map[string]any{"type": strings.ToUpper(verb) + "_VOLUME", verb + "_volume": change}
		return s.Request("POST", "/api/v1", operator.JSON, operator.Compact(body)), ""
	})
}

// resizeNote is what a smaller volume may mean for who uses it.
const resizeNote = "a volume shrinks regardless of its contents: where disk quotas are enforced, a task that has written more is ended"
