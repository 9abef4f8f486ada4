package scheduler

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/providers/mesos/message"
)

// needs are the resources that the task asks for.
func (t Task) needs() []message.Resource {
	out := []message.Resource{
		{Name: "cpus", Scalar: &message.Scalar{Value: cmp.Or(t.CPUs, 0.1)}},
		{Name: "mem", Scalar: &message.Scalar{Value: cmp.Or(t.Mem, 32)}},
	}
	if t.Disk > 0 {
		out = append(out, message.Resource{Name: "disk", Scalar: &message.Scalar{Value: t.Disk}})
	}
	return out
}

// choose takes what the task needs from an offer, with the offer's names: unreserved resources
// first, then those reserved for the role, but no volumes and nothing revocable. lacks says which
// resources are too small.
func (t Task) choose(offer []message.Resource) (chosen, rest []message.Resource, lacks string) {
	usable := slices.DeleteFunc(slices.Clone(offer), func(r message.Resource) bool { return r.Scalar == nil || r.Disk != nil || r.Revocable != nil })
	slices.SortStableFunc(usable, func(a, b message.Resource) int { return cmp.Compare(reserved(a), reserved(b)) })
	var missing []string
	for _, need := range t.needs() {
		// Mesos counts in thousandths.
		left, has := math.Round(need.Scalar.Value*1000), 0.0
		for i, r := range usable {
			if r.Name != need.Name {
				continue
			}
			have := math.Round(r.Scalar.Value * 1000)
			has += have
			if take := min(left, have); take > 0 {
				left -= take
				usable[i].Scalar = &message.Scalar{Value: (have - take) / 1000}
				r.Scalar, r.Type = &message.Scalar{Value: take / 1000}, "SCALAR"
				chosen = append(chosen, r)
			}
		}
		if left > 0 {
			missing = append(missing, fmt.Sprintf("%s %g of %g", need.Name, has/1000, need.Scalar.Value))
		}
	}
	return chosen, usable, strings.Join(missing, ", ")
}

// reserved is 1 for resources that are reserved, in the old form or the new.
func reserved(r message.Resource) int {
	if r.Role != "" && r.Role != "*" || len(r.Reservations) > 0 {
		return 1
	}
	return 0
}

// grace is the time between SIGTERM and SIGKILL.
func grace() *KillPolicy { return &KillPolicy{Span{int64(3 * time.Second)}} }

// info is TaskInfo.
func (t Task) info(id string, agent message.ID, resources []message.Resource) TaskInfo {
	out := TaskInfo{Name: cmp.Or(t.Name, "clusterform canary"), ID: message.ID{Value: id}, Agent: agent,
		Resources: resources, KillPolicy: grace(),
		Command: &Command{Shell: t.Args == nil, Value: t.Command, Arguments: t.Args, User: t.User, URIs: t.Fetch}}
	if t.Args != nil && t.Image == "" {
		out.Command.Value = t.Args[0]
	}
	for _, name := range slices.Sorted(maps.Keys(t.Env)) {
		out.Command.Environment.Variables = append(out.Command.Environment.Variables, Variable{name, t.Env[name]})
	}
	switch {
	case t.Image == "":
	case t.Docker:
		out.Container = &Container{Type: "DOCKER", Docker: &DockerImage{Image: t.Image, Pull: t.Pull,
			Network: cmp.Or(t.Mode, "HOST"), Parameters: t.Parameters, Privileged: t.Privileged}}
	default:
		out.Container = &Container{Type: "MESOS", Mesos: &MesosImage{Image{Type: "DOCKER", Docker: ImageName{t.Image}}}}
	}
	if t.Volumes != nil {
		out.Container = cmp.Or(out.Container, &Container{Type: "MESOS"})
		out.Container.Volumes = t.Volumes
	}
	if t.Network != "" {
		out.Container = cmp.Or(out.Container, &Container{Type: "MESOS"})
		out.Container.Networks = []message.Network{{Name: t.Network}}
	}
	return out
}
