package state

import (
	"fmt"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/amount"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/release"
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
	member := map[string]string{"grow": "grow_volume", "shrink": "shrink_volume"}[verb]
	by := map[string]string{"grow": `"addition":{by}`, "shrink": `"subtract":{"value":{by}}`}[verb]
	typ := map[string]string{"grow": "GROW_VOLUME", "shrink": "SHRINK_VOLUME"}[verb]
	op := s.Call(fmt.Sprintf("%s the volume %s on %s to %s MB", verb, v.ID, s.Host, amount.Number(v.Size)), "POST", "/api/v1", operator.JSON,
		`{"type":"`+typ+`","`+member+`":{"agent_id":{"value":"{agent}"},"volume":{volume},`+by+`}}`)
	op.Queries = s.Queries()
	op.Done = func(f plan.Facts) (bool, string) {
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
	op.Fill = func(f plan.Facts) (map[string]string, string) {
		at, why, _ := s.have(f)
		have, there := at.volumes[v.ID]
		switch {
		case why != "":
			return nil, why
		case !there:
			return nil, "a volume " + v.ID
		}
		s := s.as(at)
		by := amount.Number(amount.Rounded(have.Size - v.Size))
		if verb == "grow" {
			by = operator.Compact(s.resource("disk", amount.Value{Kind: amount.Scalar, Scalar: v.Size - have.Size}))
		}
		return map[string]string{"{agent}": at.id, "{volume}": operator.Compact(s.volumeResource(have)), "{by}": by}, ""
	}
	return op
}

// resizeNote is what a smaller volume may mean for who uses it.
const resizeNote = "a volume shrinks regardless of its contents: where disk quotas are enforced, a task that has written more is ended"
