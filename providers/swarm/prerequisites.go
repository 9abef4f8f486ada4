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
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/steps"
)

var taskCannotStart = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "A drain sends the last tasks of a service to nodes that have no room, or on which they can't start: the " +
		"source of a bind mount is missing or of another type, a local image or a `--config-from` network is " +
		"missing, or a container or a program has a fixed host port.",
	Unchecked: "registries, CSI volumes, new settings of the engine such as `log-driver`, undeclared nodes, and " +
		"hosts on which the run creates something"}

// prerequisites finds the services that a drain sends to nodes where they can't start. Swarm places a task without
// checking that the node can get its image, or has the sources of its bind mounts and the settings of its networks.
// It also stops the old task without checking that its host ports are free elsewhere.
func (v vacancy) prerequisites(q *plan.Inquiry, lane string, w workload, all nodes) (effects []plan.Effect) {
	after := v.operator.withJobs(q, lane, w).placeOn(v.operator.Swarm.changesIn(q).madeTo(all).inService().without(v.id))
	for _, x := range w.services {
		if !w.placed(x, v.id) {
			continue
		}
		if x.Spec.Mode.Global == nil {
			effects = append(effects, v.operator.Swarm.otherImages(q, x.Spec, lane, after.takers(x))...)
		}
		if here, _ := w.serving(x, v.id); here == 0 || x.isJob() || slices.Contains(v.endangered, x.Spec.Name) {
			continue
		}
		if reason := v.operator.Swarm.homeless(q, after, x, lane); reason != "" {
			effects = append(effects, taskCannotStart.On("the service "+x.Spec.Name,
				reason+"; either the drain fails, or the service stops",
				"First correct that on another node, or give the service a constraint that only this node meets."))
		}
	}
	return effects
}

var localImageDiffers = plan.Rule{Kind: plan.LeavesBehind,
	When: "A drain moves a task whose image was neither pulled nor pushed, and its tag means another image on " +
		"another node."}

// otherImages names the nodes on which the tag of a local image means another one. Each node may have built its own
// from the same files, so this needs no consent.
func (s *Swarm) otherImages(q *plan.Inquiry, spec ServiceSpec, from string, others nodes) []plan.Effect {
	image := spec.TaskTemplate.ContainerSpec.Image
	own := s.localImage(q, image, from)
	var hosts []string
	for _, n := range others {
		host, declared := s.hostOf(n)
		if !declared || own == "" {
			continue
		}
		f, _ := q.AskBeyond(host, s.askImage(image))
		if there, err := Read[storedImage](f, s.askImage(image)); err == nil && there.ID != own {
			hosts = append(hosts, host)
		}
	}
	if hosts == nil {
		return nil
	}
	e := localImageDiffers.On("the local image "+image+" of the service "+spec.Name,
		"that tag is another image on "+diag.Listed(providers.SortedSet(hosts), 5), "")
	e.FollowsTask = true
	return []plan.Effect{e}
}

// homeless says why no task of a service may be left when those on a host stop; "" if one is sure to run.
func (s *Swarm) homeless(q *plan.Inquiry, p schedule, x service, from string) string {
	if p.Fate(x.ID).Staying > 0 {
		return ""
	}
	var excluded, reasons []string
	for _, n := range p.takers(x) {
		if host, declared := s.hostOf(n); declared {
			if reason := s.obstacle(q, x.Spec, from, host); reason != "" {
				excluded, reasons = append(excluded, n.key()), append(reasons, reason)
			}
		}
	}
	slices.Sort(reasons)
	f := p.Fate(x.ID, excluded...)
	noRoom := "it may find no room on the other nodes (" + strings.Join(f.Scarce, ", ") + ")"
	switch {
	case !x.fits(p.nodes.where(node.unpaused)):
		return "no active node meets its constraints any more"
	case p.takers(x) == nil:
		return "the other nodes lack its platform or its plugins"
	case !f.Stops():
		return ""
	case reasons == nil:
		return noRoom
	case len(reasons) < len(p.takers(x)):
		return diag.Listed(reasons, 3) + ", and " + noRoom
	}
	return "it can't start on another node: " + diag.Listed(reasons, 3)
}

// obstacle says why a task can't move between two hosts; "" if it can, or if that is unknown.
func (s *Swarm) obstacle(q *plan.Inquiry, spec ServiceSpec, from, to string) string {
	creates := func(c plan.Planned) bool { return c.Change.Action == plan.Create }
	if slices.ContainsFunc(q.PlannedOn(to), creates) { // the plan may bring what the host lacks
		return ""
	}
	for _, m := range spec.mounts() {
		if m.Type != "bind" || !path.IsAbs(m.Source) || strings.Contains(m.Source, "{{") {
			continue
		}
		here, there := kindOf(q, from, m.Source), kindOf(q, to, m.Source)
		switch {
		case there == steps.Absent:
			return to + " lacks " + m.Source
		case here == steps.Regular && there == steps.Dir, here == steps.Dir && there == steps.Regular:
			return fmt.Sprintf("%s is a %s on %s", m.Source, there, to)
		}
	}
	if image := spec.TaskTemplate.ContainerSpec.Image; s.lacksImage(q, image, from, to) {
		return to + " lacks the local image " + image
	}
	return cmp.Or(s.missingNetwork(q, spec, from, to), s.takenPort(q, spec, to))
}

// kindOf says what a path is on a host. A dangling link is absent, and what can't be read is steps.Other.
func kindOf(q *plan.Inquiry, host, path string) steps.Kind {
	ask := steps.File{Path: path}
	f, _ := q.AskBeyond(host, ask)
	have, read := ask.In(f)
	if !read || have.Error != "" {
		return steps.Other
	}
	if have.Kind == steps.Symlink {
		exists := steps.Output{Script: "[ -e " + steps.Quote(path) + " ]"}
		f, _ = q.AskBeyond(host, exists)
		if answer, asked := exists.In(f); asked && !answer.Late && answer.Status != 0 {
			return steps.Absent
		}
	}
	return have.Kind
}

// missingNetwork describes a network of --config-from that the host to lacks. Each node needs its own.
func (s *Swarm) missingNetwork(q *plan.Inquiry, spec ServiceSpec, from, to string) string {
	for _, joined := range spec.TaskTemplate.Networks {
		ask := s.local("/networks/" + joined.Target)
		f, _ := q.Ask(from, ask)
		network, _ := Read[struct{ ConfigFrom struct{ Network string } }](f, ask)
		if name := network.ConfigFrom.Network; name != "" {
			ask = s.local("/networks/" + name)
			f, _ = q.AskBeyond(to, ask)
			if answer, _ := ask.In(f); answer.Status == http.StatusNotFound {
				return to + " lacks the config-only network " + name
			}
		}
	}
	return ""
}

// takenPort describes a fixed host port of a service that is in use on a host, although Swarm doesn't know that.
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
		ask, wanted := s.local("/containers/json"), daemon.Port{Number: p.PublishedPort, UDP: p.Protocol == "udp"}
		f, _ := q.AskBeyond(host, ask, wanted.Sockets())
		containers, _ := Read[[]container](f, ask)
		sockets, _ := wanted.Sockets().In(f)
		c, published := providers.First(containers, func(c container) bool {
			return slices.Contains(c.Ports, port{p.PublishedPort, p.Protocol})
		})
		switch {
		case published && c.Labels[serviceLabel] == "":
			return fmt.Sprintf("%s uses %s on %s", strings.TrimPrefix(cmp.Or(c.Names...), "/"), wanted, host)
		case !published && p.Protocol != "sctp" && daemon.ListeningOn(sockets, wanted.Number) != nil:
			return fmt.Sprintf("a program listens on %s on %s", wanted, host)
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
	f, _ := q.Ask(host, s.askImage(image))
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
	f, _ := q.AskBeyond(to, s.askImage(image))
	answer, _ := s.askImage(image).In(f)
	return answer.Status == http.StatusNotFound
}
