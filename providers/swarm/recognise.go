package swarm

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/docker"
	"github.com/clusterform/clusterform/steps"
)

var recognise = &providers.Recognise{Ask: askHost, Find: findSwarms}

// surveyed reaches the engine of a host that nobody has declared.
func surveyed(host string) *Swarm {
	return &Swarm{Managers: []string{host}, socket: docker.DefaultAPI()}
}

// packages are those of engines. The first is the default.
var packages = []string{"docker.io", "docker-ce", "moby-engine", "docker"}

func askHost(survey *providers.Survey, host string) []plan.Query {
	s, f := surveyed(host), survey.Facts[host]
	own, _ := s.engine(host, f)
	if own.state() == inactive {
		return []plan.Query{joined}
	}
	qs := s.ask(own.Swarm.ControlAvailable)
	for _, name := range packages {
		qs = append(qs, steps.Package{Name: name})
	}
	if own.Swarm.ControlAvailable {
		qs = append(qs, s.List(Network))
	}
	return qs
}

// On returns the swarm that a host manages, for one manager of each swarm: the first by name that has
// a quorum. That host's name is the Handle of the block that is found.
func On(survey *providers.Survey, host string) (*Swarm, bool) {
	s := surveyed(host)
	id := func(host string) string {
		own, _ := Read[info](survey.Facts[host], s.local("/info"))
		return own.Swarm.Cluster.ID
	}
	if id(host) == "" {
		return nil, false
	}
	for other := range survey.Facts {
		if other < host && id(other) == id(host) {
			return nil, false
		}
	}
	return s, true
}

func findSwarms(survey *providers.Survey) (out []providers.Found) {
	hosts := slices.Sorted(maps.Keys(survey.Facts))
	placed := map[string]bool{}
	for _, host := range hosts {
		if s, manages := On(survey, host); manages {
			all, _ := Read[nodes](survey.Facts[host], s.local("/nodes"))
			label := "main"
			if len(out) > 0 {
				label = fmt.Sprintf("swarm%d", len(out)+1)
			}
			out = append(out, s.found(survey, label, all, placed))
		}
	}
	for _, host := range hosts {
		if own, _ := surveyed(host).engine(host, survey.Facts[host]); own.state() != inactive && !placed[host] {
			survey.Unclear[host] = cmp.Or(survey.Unclear[host], fmt.Sprintf("its Docker engine is a node of a swarm "+
				"(%s), but no manager among the hosts lists it", own.state()))
		}
	}
	return out
}

// found makes the block of a swarm whose first manager lists these nodes, and adds its hosts to placed.
func (s *Swarm) found(survey *providers.Survey, label string, all nodes, placed map[string]bool) providers.Found {
	out := providers.Found{Labels: []string{label}, Handle: s.Managers[0]}
	b, first := &out.Body, s.Managers[0]
	at := first + ": docker node inspect"
	hosts, addresses, labels := map[string][]string{}, map[string]string{}, providers.Body{}
	seen := map[string]bool{}
	for _, host := range slices.Sorted(maps.Keys(survey.Facts)) {
		own, _ := s.engine(host, survey.Facts[host])
		me, listed := all.of(Node{Name: host, Address: survey.Hosts[host].Address}, own)
		if !listed || own.state() == inactive {
			continue
		}
		placed[host], seen[me.ID] = true, true
		hosts[me.Spec.Role] = append(hosts[me.Spec.Role], host)
		if me.Spec.Availability != active {
			hosts[drained] = append(hosts[drained], host)
		}
		if address := cmp.Or(own.Swarm.NodeAddr, me.address()); address != survey.Hosts[host].Address {
			addresses[host] = address
		}
		delete(me.Spec.Labels, hostLabel)
		labels.SetMap(host, me.Spec.Labels, at)
	}
	for role, name := range map[string]string{roleManager: "managers", roleWorker: "workers", drained: "drained"} {
		if len(hosts[role]) > 0 {
			b.Set(name, providers.HostsNamed(hosts[role]), at)
		}
	}
	byHost := map[string]cty.Value{}
	for host, v := range labels.Attrs {
		byHost[host] = v.Value
	}
	if b.SetMap("addresses", addresses, at); len(byHost) > 0 {
		b.Set("labels", cty.ObjectVal(byHost), at)
	}
	for _, n := range all {
		if !seen[n.ID] {
			out.Notes = append(out.Notes, fmt.Sprintf("The %s %s (%s) isn't among the hosts, and stays as it is.",
				n.Spec.Role, n.name(), n.address()))
		}
	}
	s.foundSettings(b, survey.Facts[first])
	out.Notes = append(out.Notes, s.undeclaredOfNetworks(survey.Facts[first])...)
	foundEngine(&out, survey, slices.Concat(hosts[roleManager], hosts[roleWorker]))
	out.Notes = append(out.Notes, "Secrets and configs stay as they are, and apps can refer to them by name.")
	return out
}

// foundSettings adds the settings and the networks of a swarm.
func (s *Swarm) foundSettings(b *providers.Body, f plan.Facts) {
	own, _ := s.engine(s.Managers[0], f)
	c, at := own.Swarm.Cluster, s.Managers[0]+": docker info"
	if c.Spec.EncryptionConfig.AutoLockManagers {
		b.Set("autolock", cty.True, at)
	}
	if len(c.DefaultAddrPool) > 0 && (strings.Join(c.DefaultAddrPool, ",") != "10.0.0.0/8" || c.SubnetSize != 24) {
		b.SetList("address_pool", c.DefaultAddrPool, at)
		b.Set("subnet_size", cty.NumberIntVal(int64(c.SubnetSize)), at)
	}
	list, _ := s.stored(f, Network)
	slices.SortFunc(list, func(a, b stored) int { return strings.Compare(a.Name, b.Name) })
	for _, x := range list {
		// Those with an owner but no declared name are made for apps.
		if x.Ingress || x.Driver != "overlay" || !objectName.MatchString(x.Name) ||
			x.Labels[OwnerLabel] != "" && x.Labels[nameLabel] == "" {
			continue
		}
		var network providers.Body
		at := s.Managers[0] + ": docker network inspect"
		switches := map[string]bool{"encrypted": x.encrypted(), "attachable": x.Attachable, "internal": x.Internal}
		for name, on := range switches {
			if on {
				network.Set(name, cty.True, at)
			}
		}
		if len(x.IPAM.Config) == 1 {
			network.SetText("subnet", x.IPAM.Config[0].Subnet, at)
		}
		b.Block("network", network, x.Name)
	}
}

// undeclaredOfNetworks names the settings of overlay networks that no argument has.
func (s *Swarm) undeclaredOfNetworks(f plan.Facts) (notes []string) {
	type network struct {
		Name, Driver        string
		Ingress, EnableIPv6 bool
		Labels, Options     map[string]string
		IPAM                struct{ Config []struct{ IPRange string } }
	}
	list, _ := Read[[]network](f, s.List(Network))
	for _, n := range list {
		names := slices.AppendSeq(slices.Collect(maps.Keys(n.Options)), maps.Keys(n.Labels))
		names = slices.DeleteFunc(names, usualOfNetwork.MatchString)
		if ranges := n.IPAM.Config; len(ranges) > 1 || len(ranges) == 1 && ranges[0].IPRange != "" {
			names = append(names, "ranges of addresses")
		}
		if n.EnableIPv6 {
			names = append(names, "IPv6")
		}
		if n.Driver == "overlay" && !n.Ingress && len(names) > 0 {
			listed := diag.Listed(providers.SortedSet(names), 8)
			notes = append(notes, fmt.Sprintf("The network %s has settings without an argument: %s. They stay, but "+
				"if somebody deletes it, apply creates it without them.", n.Name, listed))
		}
	}
	return providers.SortedSet(notes)
}

// usualOfNetwork matches the options and labels that an argument, Docker or clusterform sets.
var usualOfNetwork = regexp.MustCompile(`^encrypted$|\.vxlanid_list$|^com\.docker\.stack\.|^clusterform\.`)

// foundEngine declares the engines if all hosts have the same package, and no Mesos cluster may
// declare them too.
func foundEngine(out *providers.Found, survey *providers.Survey, hosts []string) {
	common := slices.IndexFunc(packages, func(name string) bool {
		return !slices.ContainsFunc(hosts, func(host string) bool {
			have, _ := steps.Package{Name: name}.In(survey.Facts[host])
			return have.Version == ""
		})
	})
	var engine providers.Body
	switch {
	case common < 0 || len(survey.Found("mesos")) > 0:
		engine.Set("external", cty.True, "")
		out.Notes = append(out.Notes, "To let clusterform upgrade and restart the engines, declare them in docker.")
	case common == 0:
		return
	default:
		engine.SetText("package", packages[common], hosts[0]+": installed packages")
	}
	out.Body.Block("docker", engine)
}
