package mesos

import (
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/steps"
)

// Framework is a declared framework as a client of the masters. Unlike an undeclared one, it gets
// new secrets and settings in the same run as they do, and a rollout must not lose it.
type Framework interface {
	State(lanes map[string]plan.Facts) FrameworkState
	// Watch returns the wait as operations on a host of the framework, which fail as soon as its
	// process shows why it won't come back. They are skipped if that host is unreachable.
	Watch(wait steps.WaitFor, lanes map[string]plan.Facts) []plan.Operation
	// Test returns the operations that have the framework start a task; nil if it has no test, or changes itself.
	Test(lanes map[string]plan.Facts) []plan.Operation
	// KeepSecret returns plan.Pass.Others for a pass in which the masters still have its old
	// secret. With write, the pass ends with the new one on disk, and no instance restarts for it.
	KeepSecret(lanes map[string]plan.Facts, write bool) map[string]*plan.Resource
}

// FrameworkState is what a plan has read of a declared framework.
type FrameworkState struct {
	Addr         string // of its block
	Name         string // under which it is registered now
	Principal    string // with which it must authenticate, "" if it has no credential
	StartTimeout time.Duration
	// Planned: the plan has read all its instances, so it also changes them.
	Planned bool
	// Runs: the service of an instance runs.
	Runs bool
	// Secret is Create or Update if the plan writes its secret to a file, "" otherwise.
	Secret plan.Action
	// Moves: it gets other masters or another role, so it may come back only after its own change.
	Moves bool
}

// RemovedFramework is the removal of a framework's block; see plan.Input.Removals.
type RemovedFramework interface{ FrameworkName() string }

// Declare adds a framework to the clients of the masters.
func (h *Handle) Declare(f Framework) { *h.declared = append(*h.declared, f) }

// blockOf implements agent.MastersView.BlockOf.
func (c *deployment) blockOf(name string, lanes map[string]plan.Facts) string {
	for _, f := range c.declared {
		if s := f.State(lanes); s.Name == name {
			return s.Addr
		}
	}
	return ""
}

// OldSecret returns the host of a master that has another secret for a principal than the declared one, "" for none.
func (h *Handle) OldSecret(principal string, in plan.Input) (host string) {
	q := secretsInForce(h.cluster)
	for _, n := range h.cluster.Masters.Nodes {
		f, _ := in.Ask(n.Host.Name, q)
		if have, _ := q.In(f); slices.Contains(h.cluster.ChangedPrincipals(have.Content), principal) {
			host = n.Host.Name
		}
	}
	return host
}

type foundFramework struct {
	Framework
	FrameworkState
}

// found returns the declared frameworks with their states.
func (c *deployment) found(lanes map[string]plan.Facts) []foundFramework {
	return providers.Map(c.declared, func(f Framework) foundFramework { return foundFramework{f, f.State(lanes)} })
}

// lacksSecret reports whether the masters refuse the framework's next registration, once they have new
// secrets for the changed principals.
func (f FrameworkState) lacksSecret(changed []string) bool {
	return f.Secret == plan.Update || slices.Contains(changed, f.Principal) && (!f.Planned || f.Secret == plan.Create)
}

// among splits connected frameworks into this one and the rest. If several have its name, none of
// them counts as declared.
func (f FrameworkState) among(connected []message.Registered) (own, rest []message.Registered) {
	own = providers.Filter(connected, func(r message.Registered) bool { return r.Name == f.Name })
	if len(own) != 1 {
		return nil, connected
	}
	return own, withoutNames(connected, []string{f.Name})
}

// undeclared returns the connected frameworks that this plan can't change.
func (c *deployment) undeclared(lanes map[string]plan.Facts) []message.Registered {
	list := providers.Filter(c.view.Frameworks(lanes), func(r message.Registered) bool { return r.Connected })
	for _, f := range c.found(lanes) {
		if f.Planned {
			_, list = f.among(list)
		}
	}
	return list
}
