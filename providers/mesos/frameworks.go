package mesos

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/reach"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/workload"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/providers/tls"
	"github.com/clusterform/clusterform/providers/zookeeper"
	"github.com/clusterform/clusterform/steps"
)

// This file has what blocks of frameworks need to know of the cluster that they register with.

// Secret returns the secret of a declared principal.
func (h *Handle) Secret(principal providers.Attr[string]) (secret.Text, diag.List) {
	return h.cluster.Secret(principal, h.Name)
}

// Derives reports whether the secret closes the cluster, and gives a principal a credential.
func (h *Handle) Derives(principal string) bool {
	_, unknown := h.Secret(providers.Attr[string]{V: principal})
	return h.cluster.Key != nil && unknown == nil
}

// Authority lets certificate blocks name the cluster in signed_by.
func (h *Handle) Authority() *tls.Authority { return h.cluster.Authority() }

// Ensemble returns the masters' ZooKeeper, nil if it isn't declared here.
func (h *Handle) Ensemble() *zookeeper.Handle { return h.cluster.Election.Ensemble }

// Authenticates says that frameworks without a credential are rejected.
func (h *Handle) Authenticates() bool {
	return h.cluster.Masters.On("authenticate_frameworks", "authenticate")
}

// HasOwnRules reports whether the masters may have access rules that no acl block declares.
func (h *Handle) HasOwnRules() bool { return h.cluster.HasOwnRules() }

// TestsTasks reports whether rollouts start test tasks.
func (h *Handle) TestsTasks() bool { return !h.cluster.Rollout.Untested }

// On returns Mesos on a host; nil if that is neither master nor agent.
func (h *Handle) On(host string) *Installation { return h.installations[host] }

// Source is where masters get Mesos from, nil for the hosts' own repositories, and
// the version that they have.
func (h *Handle) Source() (src *source.Source, version string) {
	return h.cluster.Masters.From.Source, h.cluster.Version.Original()
}

// Servers lists what a framework must be able to reach: the masters, and the ZooKeeper ensemble
// that elects them.
func (h *Handle) Servers() []reach.Server { return h.cluster.Servers() }

// Summary asks the leading master which frameworks are connected.
func (h *Handle) Summary() steps.Ask { return h.cluster.RunningLeader().Ask("/master/state-summary") }

// Agents asks the leading master for its agents, with all that each has.
func (h *Handle) Agents() steps.Ask { return h.cluster.RunningLeader().Ask("/slaves") }

// AskFrameworks is the query for Removed.
func (h *Handle) AskFrameworks() steps.Ask { return agent.AskFrameworks(h.cluster.RunningLeader()) }

// Removed returns the frameworks that the masters have removed, unless another one has registered with the same name.
func (h *Handle) Removed(f plan.Facts) []message.Registered {
	var answer message.Frameworks
	if why, _ := operator.Read(f, h.AskFrameworks(), &answer); why != "" || answer.Get == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(answer.Get.Completed), func(gone message.Registered) bool {
		return slices.ContainsFunc(answer.Get.Frameworks, func(r message.Registered) bool { return r.Name == gone.Name })
	})
}

// TLS are the variables with which a framework speaks TLS with the cluster, and the files
// that they name. These lie in a directory of the framework's and belong to its user.
func (h *Handle) TLS(dir, user string) (variables map[string]string, files map[string]linux.File) {
	return h.cluster.TLSFor(dir, user)
}

// Certificate returns the one that those variables name for an instance, if the hosts have their own.
func (h *Handle) Certificate(dir, user, host string, names ...string) (c tls.Certificate, signed bool) {
	if !h.cluster.TLS.Signed() {
		return c, false
	}
	c = h.cluster.Certificate(dir, host, names...)
	c.Owner, c.Group = user, user
	return c, true
}

// Library returns the resources that install a package with libmesos on a host without a daemon. bring
// makes them, for the first framework there with that source.
func (h *Handle) Library(host string, from *source.Source, bring func() []*plan.Resource) []*plan.Resource {
	if h.libraries == nil {
		h.libraries = map[libraryKey][]*plan.Resource{}
	}
	key := libraryKey{host, from}
	if h.libraries[key] == nil {
		h.libraries[key] = bring()
	}
	return h.libraries[key]
}

type libraryKey struct {
	host string
	from *source.Source
}

// Register adds a declared framework to what rollouts take into account, or replaces the one with
// the same address.
func (h *Handle) Register(f workload.Framework) {
	same := func(x workload.Framework) bool { return x.Addr == f.Addr }
	h.apps.Frameworks = append(slices.DeleteFunc(h.apps.Frameworks, same), f)
}

// ZooKeeperClients returns the clients of the masters' ensemble, nil if it isn't declared here.
func (h *Handle) ZooKeeperClients() *rolling.Clients { return h.cluster.Election.Clients }

// RejectsPods reports whether there are agents, and all of them reject the executors of pods.
func (h *Handle) RejectsPods() bool {
	accepts := func(g *cluster.Group) bool { return !agent.ClosesAPI(g.Values()) }
	return len(h.cluster.Groups) > 0 && !slices.ContainsFunc(h.cluster.Groups, accepts)
}

// DeactivatesAgents reports whether the masters can withhold the offers of an agent.
func (h *Handle) DeactivatesAgents() bool { return release.Draining.In(h.cluster.Version) }

// HostOf returns the name of the declared host whose agent has an address or a hostname, and any other as it is.
func (h *Handle) HostOf(alias string) string {
	if h == nil {
		return alias
	}
	for host, aliases := range h.cluster.Aliases() {
		if slices.Contains(aliases, alias) {
			return host
		}
	}
	return alias
}
