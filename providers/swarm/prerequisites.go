package swarm

import (
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/steps"
)

// prerequisites finds the services that a drain sends to nodes where they can't start. Swarm places a task without
// checking that the node can get its image, or has the sources of its bind mounts.
type prerequisites struct {
	operator
	id string
}

// Effects implements plan.EffectFinder.
func (p prerequisites) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	w, all := p.survey(q, lane)
	others := p.planned(all).where(func(n node) bool { return n.ID != p.id && n.Spec.Availability == active })
	for _, x := range w.stranded(p.id) {
		var reasons []string
		for _, n := range others.where(x.Spec.admits) {
			reason := ""
			if host, declared := p.hostOf(n); declared {
				reason = p.obstacle(q, x.Spec, lane, host)
			}
			reasons = append(reasons, reason)
		}
		if reasons != nil && !slices.Contains(reasons, "") {
			slices.Sort(reasons)
			effects = append(effects, plan.Effect{Kind: plan.Breaks, Object: "the service " + x.Spec.Name,
				Detail: "it can't start on another node, so the drain fails: " + diag.Listed(reasons, 3),
				Needs:  plan.AllowInUse, Remedy: "First copy the image or path to the other nodes, or give the " +
					"service a constraint that only this node meets."})
		}
	}
	return effects
}

// obstacle says why a task can't move between two hosts; "" if it can, or if that is unknown.
func (s *Swarm) obstacle(q *plan.Inquiry, spec ServiceSpec, from, to string) string {
	creates := func(c plan.Planned) bool { return c.Lane == to && c.Change.Action == plan.Create }
	if slices.ContainsFunc(q.Planned, creates) { // the plan may bring what the host lacks
		return ""
	}
	for _, m := range spec.mounts() {
		if m.Type != "bind" || !path.IsAbs(m.Source) || strings.Contains(m.Source, "{{") {
			continue
		}
		ask := steps.File{Path: m.Source}
		f, _ := q.FactsBeyond(to, ask)
		if have, read := ask.In(f); read && have.Error == "" && have.Kind == steps.Absent {
			return to + " lacks " + m.Source
		}
	}
	if image := spec.TaskTemplate.ContainerSpec.Image; s.lacksImage(q, image, from, to) {
		return to + " lacks the local image " + image
	}
	return ""
}

// lacksImage reports whether the host to lacks an image that the host from has neither pulled nor pushed.
func (s *Swarm) lacksImage(q *plan.Inquiry, image, from, to string) bool {
	if image == "" || strings.Contains(image, "@") {
		return false
	}
	ask := s.local("/images/" + image + "/json")
	f, _ := q.Facts(from, ask)
	if have, err := Read[struct{ RepoDigests []string }](f, ask); err != nil || len(have.RepoDigests) > 0 {
		return false
	}
	f, _ = q.FactsBeyond(to, ask)
	answer, _ := ask.In(f)
	return answer.Status == http.StatusNotFound
}
