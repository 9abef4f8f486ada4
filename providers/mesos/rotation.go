package mesos

import (
	"maps"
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
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/steps"
)

// Masters know one secret of each principal and read it when they start. Agents and declared
// frameworks that have the new secret on disk reconnect by themselves. The masters reject undeclared
// frameworks until somebody gives it to them: the run stops once before that. A file on a master's
// host records which frameworks the run named; it holds no secret.

// secretsInForce reads the credentials file on a master's host if it differs from the declared one.
func secretsInForce(c *cluster.Cluster) steps.File {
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
	return []plan.Query{secretsInForce(c.Cluster), announcement(c.in)}
}

// changedPrincipals returns the principals whose secret on a master's host isn't the declared one.
func (c *deployment) changedPrincipals(facts map[string]plan.Facts) []string {
	if c.view == nil {
		return nil
	}
	q := secretsInForce(c.Cluster)
	have, _ := q.In(c.view.Facts(facts, q))
	return c.ChangedPrincipals(have.Content)
}

// rotated says why a master with these facts can't go back to the secrets that it has now, "" if it can.
// A rollback undoes one pass, so agents and frameworks would keep their new ones.
func (c *deployment) rotated(f plan.Facts) string {
	have, _ := secretsInForce(c.Cluster).In(f)
	changed := c.ChangedPrincipals(have.Content)
	agents := slices.ContainsFunc(c.Groups, func(g *cluster.Group) bool { return slices.Contains(changed, g.Principal) })
	frameworks := slices.ContainsFunc(c.found(nil), func(f foundFramework) bool {
		return slices.Contains(changed, f.Principal)
	})
	if !agents && !frameworks {
		return ""
	}
	return "The last rollout gave the masters new secrets. With the old ones, they would refuse the agents or " +
		"frameworks that have the new ones. Undo the change in the configuration, and apply."
}

// needNewSecrets are the connected, undeclared frameworks whose secret the masters no longer accept
// after their next start. One without a principal may use any that neither an agent nor the
// operator has. Where the masters name none, those that are connected are counted.
func (c *deployment) needNewSecrets(o observed, facts map[string]plan.Facts) []string {
	if c.view == nil {
		return nil
	}
	q := agent.AskFrameworks(c.view.Masters)
	f := c.view.Facts(facts, q)
	changed := c.changedPrincipals(facts)
	others := slices.DeleteFunc(slices.Clone(changed), func(p string) bool {
		return p == c.KnownAs() || slices.ContainsFunc(c.Groups, func(g *cluster.Group) bool { return g.Principal == p })
	})
	if why, _ := operator.Read(f, q, &struct{}{}); why != "" && len(others) > 0 {
		if count := c.unnamed(o); count != "" {
			return []string{count + " that the masters don't name"}
		}
	}
	list := slices.DeleteFunc(c.undeclared(facts), func(x message.Registered) bool {
		return x.Principal == "" && len(others) == 0 || x.Principal != "" && !slices.Contains(changed, x.Principal)
	})
	return agent.ConnectedNames(list)
}

// rotation returns the passes that give new secrets to agents and frameworks that run with older ones,
// without restarting them. Then the masters get the new secrets, the leader last. Agents authenticate
// when they meet a new leader. It rejects the old secret that they have in memory, so they exit, and
// their service manager starts them with the new one. Executors keep running.
func (c *deployment) rotation(o observed, facts map[string]plan.Facts, declared []*plan.Resource) []plan.Pass {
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
	var files []*plan.Resource
	for _, s := range o.agents {
		if r := changes(s, cluster.CredentialPath); r != nil && s.has("credential") {
			files = append(files, r)
			if r := changes(s, process.DockerConfigPath); r != nil { // the first drain needs it on the other agents
				files = append(files, r)
			}
		}
	}
	changed := c.changedPrincipals(facts)
	frameworks := providers.Filter(o.frameworks, func(f foundFramework) bool {
		return f.Planned && f.Runs && slices.Contains(changed, f.Principal)
	})
	// If a master has the new secrets, the run after the announcement has already begun.
	begun := slices.ContainsFunc(o.masters, func(s seen) bool { return knows(s) && changes(s, cluster.CredentialsPath) == nil })
	var passes []plan.Pass
	var record []*plan.Resource
	if names := c.needNewSecrets(o, facts); len(names) > 0 && !begun {
		list, file := strings.Join(names, ", "), announcement(c.in)
		text := "The next run gives the masters new secrets. Give them to these frameworks first: " + list + "\n"
		told := linux.File{Path: file.Path, Content: []byte(text), Mode: 0o600, Parents: true}
		record = append(record, c.kept("new_secrets", told))
		if was, _ := file.In(c.view.Facts(facts, file)); string(was.Content) != text {
			// Declared frameworks keep their old secret during the stop: a restart would lock them out.
			p, distributes := distribution(files, frameworks, facts, false)
			if !distributes {
				p.Title, p.Why = "frameworks need new secrets", "Masters accept one secret per principal."
			}
			p.Resources, p.Stop = append(p.Resources, record...), true
			p.Why += " The masters will disconnect frameworks that don't have the new secret of their principal yet. " +
				"Connected now: " + list + ". Give it to them before you continue."
			passes, files = append(passes, p), nil
		}
	}
	if p, distributes := distribution(files, frameworks, facts, true); distributes {
		p.Resources = append(p.Resources, record...)
		passes = append(passes, p)
	}
	return passes
}

// switchesSecrets reports whether a master runs with former secrets, in a cluster whose ZooKeeper needs several passes
// for a new secret too. Frameworks exit when a server restarts, and would start with a secret that masters reject.
func (c *deployment) switchesSecrets(o observed) bool {
	hasNext := func(f foundFramework) bool { return f.Planned && f.Principal != "" }
	return c.Election.Tenant != nil && slices.ContainsFunc(o.frameworks, hasNext) &&
		slices.ContainsFunc(o.masters, func(s seen) bool {
			have, _ := secretsInForce(c.Cluster).In(s.f)
			unit, _ := steps.Service{Name: c.Masters.Service}.In(s.f)
			return s.has("zk") && strings.HasSuffix(s.flags["zk"], cluster.ZooKeeperLoginPath) &&
				(len(c.ChangedPrincipals(have.Content)) > 0 || linux.Later(have.ModTime, unit.StartedAt))
		})
}

// distribution returns a pass that writes the files of agents, and with toFrameworks the new secrets of
// frameworks. distributes is false if it writes nothing.
func distribution(files []*plan.Resource, frameworks []foundFramework, facts map[string]plan.Facts,
	toFrameworks bool) (p plan.Pass, distributes bool) {
	var clients []string
	if len(files) > 0 {
		clients = append(clients, "the agents")
	}
	p = plan.Pass{Resources: files, Others: map[string]*plan.Resource{}}
	for _, f := range frameworks {
		maps.Copy(p.Others, f.KeepSecret(facts, toFrameworks))
		if toFrameworks && f.Secret == plan.Update {
			clients = append(clients, f.Addr)
		}
	}
	p.Title = "new secrets distributed to " + strings.Join(clients, " and ")
	p.Why = "Agents and frameworks authenticate with each new leading master, so they get the new secret on disk " +
		"before a master requires it."
	if len(files) > 0 {
		p.Why += " When the leader changes, all these agents exit at once, and start again with it. " +
			"Their tasks keep running."
	}
	return p, len(clients) > 0
}
