package swarm

import (
	"cmp"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// prerequisites finds the services that a drain sends to nodes where they can't start. Swarm places a task without
// checking that the node can get its image, or has the sources of its bind mounts and the settings of its networks.
// It also stops the old task without checking that its host ports are free elsewhere.
type prerequisites struct {
	operator
	id string
}

// Effects implements plan.EffectFinder.
func (p prerequisites) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	w, all := p.survey(q, lane)
	leaving := p.leaving(q.Known)
	others := p.planned(all).where(func(n node) bool {
		return n.ID != p.id && n.Spec.Availability == active && !slices.Contains(leaving, n.ID)
	})
	for _, x := range w.stranded(p.id, leaving...) {
		if reasons := p.obstacles(q, x.Spec, lane, others); reasons != "" {
			effects = append(effects, plan.Effect{Kind: plan.Breaks, Object: "the service " + x.Spec.Name,
				Detail: "it can't start on another node, so the drain fails: " + reasons,
				Needs:  plan.AllowInUse, Remedy: "First correct that on another node, or give the " +
					"service a constraint that only this node meets."})
		}
	}
	for _, x := range w.services {
		if w.placed(x, p.id) && x.Spec.Mode.Global == nil {
			effects = append(effects, p.otherImages(q, x.Spec, lane, others)...)
		}
	}
	return effects
}

// otherImages names the nodes on which the tag of a local image means another one. Each node may have built its own
// from the same files, so this needs no consent.
func (s *Swarm) otherImages(q *plan.Inquiry, spec ServiceSpec, from string, others nodes) []plan.Effect {
	image := spec.TaskTemplate.ContainerSpec.Image
	own := s.localImage(q, image, from)
	var hosts []string
	for _, n := range others.where(spec.admits) {
		host, declared := s.hostOf(n)
		if !declared || own == "" {
			continue
		}
		f, _ := q.FactsBeyond(host, s.askImage(image))
		if there, err := Read[storedImage](f, s.askImage(image)); err == nil && there.ID != own {
			hosts = append(hosts, host)
		}
	}
	if hosts == nil {
		return nil
	}
	return []plan.Effect{{Kind: plan.LeavesBehind, Object: "the local image " + image + " of the service " + spec.Name,
		Detail: "that tag is another image on " + diag.Listed(providers.SortedSet(hosts), 5), FollowsTask: true}}
}

// obstacles says why a task can start on none of the nodes that meet its constraints; "" if it may, or if none does.
func (s *Swarm) obstacles(q *plan.Inquiry, spec ServiceSpec, from string, others nodes) string {
	var reasons []string
	for _, n := range others.where(spec.admits) {
		reason := ""
		if host, declared := s.hostOf(n); declared {
			reason = s.obstacle(q, spec, from, host)
		}
		reasons = append(reasons, reason)
	}
	if reasons == nil || slices.Contains(reasons, "") {
		return ""
	}
	slices.Sort(reasons)
	return diag.Listed(reasons, 3)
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
	return cmp.Or(s.missingNetwork(q, spec, from, to), s.takenPort(q, spec, to))
}

// missingNetwork describes a network of --config-from that the host to lacks. Each node needs its own.
func (s *Swarm) missingNetwork(q *plan.Inquiry, spec ServiceSpec, from, to string) string {
	for _, joined := range spec.TaskTemplate.Networks {
		ask := s.local("/networks/" + joined.Target)
		f, _ := q.Facts(from, ask)
		network, _ := Read[struct{ ConfigFrom struct{ Network string } }](f, ask)
		if name := network.ConfigFrom.Network; name != "" {
			ask = s.local("/networks/" + name)
			f, _ = q.FactsBeyond(to, ask)
			if answer, _ := ask.In(f); answer.Status == http.StatusNotFound {
				return to + " lacks the config-only network " + name
			}
		}
	}
	return ""
}

// takenPort describes a fixed host port of a service that another container publishes on a host.
func (s *Swarm) takenPort(q *plan.Inquiry, spec ServiceSpec, host string) string {
	type port struct {
		PublicPort int
		Type       string
	}
	type container struct {
		Names  []string
		Labels map[string]string
		Ports  []port
	}
	for _, p := range spec.EndpointSpec.Ports {
		if p.PublishMode != "host" || p.PublishedPort == 0 {
			continue
		}
		ask := s.local("/containers/json")
		f, _ := q.FactsBeyond(host, ask)
		containers, _ := Read[[]container](f, ask)
		for _, c := range containers {
			service := c.Labels[serviceLabel]
			// Swarm knows the ports of services, and leaves the task pending. allow_kills accepts that.
			accepted := service != "" && s.rules.mayKill
			if !accepted && service != spec.Name && slices.Contains(c.Ports, port{p.PublishedPort, p.Protocol}) {
				name := cmp.Or(service, strings.TrimPrefix(cmp.Or(c.Names...), "/"))
				return fmt.Sprintf("%s uses port %d on %s", name, p.PublishedPort, host)
			}
		}
	}
	return ""
}

type storedImage struct {
	ID          string
	RepoDigests []string
	Config      struct {
		Volumes map[string]struct{}
		Env     []variable
	}
}

func (s *Swarm) askImage(image string) steps.Ask { return s.local("/images/" + image + "/json") }

// localImage returns the id of an image that a host has neither pulled nor pushed, "" for any other.
func (s *Swarm) localImage(q *plan.Inquiry, image, host string) string {
	if image == "" || strings.Contains(image, "@") {
		return ""
	}
	f, _ := q.Facts(host, s.askImage(image))
	if have, err := Read[storedImage](f, s.askImage(image)); err == nil && len(have.RepoDigests) == 0 {
		return have.ID
	}
	return ""
}

// lacksImage reports whether the host to lacks a local image of the host from.
func (s *Swarm) lacksImage(q *plan.Inquiry, image, from, to string) bool {
	if s.localImage(q, image, from) == "" {
		return false
	}
	f, _ := q.FactsBeyond(to, s.askImage(image))
	answer, _ := s.askImage(image).In(f)
	return answer.Status == http.StatusNotFound
}
