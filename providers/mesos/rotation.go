package mesos

import (
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/agent"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/steps"
)

// Masters know one secret of each principal and read it when they start. Agents that have
// the new secret on disk reconnect by themselves. Frameworks are not ours to change, and the
// masters reject them until they have it: the run stops once before that. A file on a
// master's host records which frameworks the run named; it holds no secret.

// secretsInForce reads the credentials file on a master's host if it differs from the declared one.
func (c *deployment) secretsInForce() steps.File {
	declared := plan.Hash([]byte(c.Masters.File("credentials").Secret.Reveal()))
	return steps.File{Path: cluster.CredentialsPath, Content: 1 << 20, Unless: declared}
}

// announcement is the file that records which frameworks the last run named.
func announcement(in *providers.Instance) steps.File {
	return steps.File{Path: path.Join("/var/lib/clusterform", in.World.Name, "new-secrets"), Content: 64 << 10}
}

// askSecrets is what a rotation needs to know of the host through which masters are asked.
func (c *deployment) askSecrets() []plan.Query {
	if c.Masters.File("credentials").Path == "" {
		return nil
	}
	return []plan.Query{c.secretsInForce(), announcement(c.in)}
}

// needNewSecrets are the connected frameworks whose secret the masters no longer accept
// after their next start. One without a principal may use any that neither an agent nor the
// operator has. Where the masters name none, those that are connected are counted.
func (c *deployment) needNewSecrets(o observed, facts map[string]plan.Facts) []string {
	if c.view == nil {
		return nil
	}
	q := agent.AskFrameworks(c.view.Masters)
	f := c.view.Facts(facts, q)
	have, _ := c.secretsInForce().In(f)
	changed := c.ChangedPrincipals(have.Content)
	others := slices.DeleteFunc(slices.Clone(changed), func(p string) bool {
		return p == c.KnownAs() || slices.ContainsFunc(c.Groups, func(g *cluster.Group) bool { return g.Principal == p })
	})
	if why, _ := operator.Read(f, q, &struct{}{}); why != "" && len(others) > 0 {
		if count := c.unnamed(o); count != "" {
			return []string{count + " that the masters don't name"}
		}
	}
	list := slices.DeleteFunc(agent.ReadRegistered(f, q), func(x message.Registered) bool {
		return x.Principal == "" && len(others) == 0 || x.Principal != "" && !slices.Contains(changed, x.Principal)
	})
	return agent.ConnectedNames(list)
}

// rotation gives new secrets to agents that run with older ones, without restarting them. Then the
// masters get the new secrets, the leader last. Agents authenticate when they meet a new leader. It
// rejects the old secret that they have in memory, so they exit, and their service manager starts
// them with the new one. Executors keep running.
func (c *deployment) rotation(o observed, facts map[string]plan.Facts, declared []*plan.Resource) *plan.Pass {
	knows := func(s seen) bool { return s.has("credentials") }
	if !slices.ContainsFunc(o.masters, knows) {
		return nil
	}
	byHost := map[string][]*plan.Resource{}
	for _, r := range declared {
		byHost[r.Lane] = append(byHost[r.Lane], r)
	}
	changes := func(s seen, path string) *plan.Resource {
		for _, r := range byHost[s.n.Host.Name] {
			claim := r.Spec.Claim()
			if claim.Kind != "file" || claim.ID != path {
				continue
			}
			if r.Spec.Diff(plan.Input{Facts: s.f, Owned: &claim}).Action == plan.Update {
				return r
			}
		}
		return nil
	}
	if !slices.ContainsFunc(o.masters, func(s seen) bool { return changes(s, cluster.CredentialsPath) != nil }) {
		return nil
	}
	p := plan.Pass{Title: "new secrets distributed to the agents", Why: "Agents read their secret when they start and authenticate with each new leader: every agent gets the new secret on disk before a master requires it."}
	for _, s := range o.agents {
		if !s.has("credential") {
			continue
		}
		if r := changes(s, cluster.CredentialPath); r != nil {
			p.Resources = append(p.Resources, r)
		}
	}
	// If a master has the new secrets, the run after the announcement has already begun.
	begun := slices.ContainsFunc(o.masters, func(s seen) bool { return knows(s) && changes(s, cluster.CredentialsPath) == nil })
	if names := c.needNewSecrets(o, facts); len(names) > 0 && !begun {
		list, file := strings.Join(names, ", "), announcement(c.in)
		text := "The next run gives the masters new secrets. Give them to these frameworks first: " + list + "\n"
		if was, _ := file.In(c.view.Facts(facts, file)); string(was.Content) != text {
			if len(p.Resources) == 0 {
				p.Title, p.Why = "frameworks need new secrets", "Masters accept one secret per principal."
			}
			p.Resources = append(p.Resources, c.kept("new_secrets", linux.File{Path: file.Path, Content: []byte(text), Mode: 0o600, Parents: true}))
			p.Stop = true
			p.Why += " The next pass disconnects frameworks that don't have the new secret of their principal yet. Connected now: " + list + ". Give it to them before you continue."
		}
	}
	if len(p.Resources) == 0 {
		return nil
	}
	return &p
}
