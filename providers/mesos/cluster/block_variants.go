package cluster

import (
	"slices"

	"github.com/clusterform/clusterform/providers"
)

// WithoutLastMaster is the block without the last of its masters.
func (b *Block) WithoutLastMaster() *Block {
	out, m := *b, *b.Masters
	m.Hosts.V = m.Hosts.V[:len(m.Hosts.V)-1]
	m.Quorum = providers.Attr[int]{}
	out.Masters = &m
	return &out
}

// BesidePlain returns the block with daemons that accept both TLS and plain connections.
func (b *Block) BesidePlain() *Block {
	out, ssl := *b, *b.SSL
	ssl.Enabled = providers.Attr[bool]{}
	ssl.SupportDowngrade.V, ssl.SupportDowngrade.Set = true, true
	out.SSL = &ssl
	return &out
}

// Unverified returns the block with daemons that verify no certificates. Its agents keep their tasks where they can:
// no task starts on an agent that rejects the certificate of its executors.
func (b *Block) Unverified() *Block {
	out, ssl, rollout := *b, *b.SSL, rolloutBlock{}
	ssl.VerifyCertificate.V, ssl.VerifyCertificate.Set, ssl.RequireClient.V = false, true, false
	if b.Rollout != nil {
		rollout = *b.Rollout
	}
	rollout.Drain.V, rollout.Drain.Set = "needed", true
	out.SSL, out.Rollout = &ssl, &rollout
	return &out
}

// WithoutTokens returns the block with agents that issue tokens to executors, but require none.
func (b *Block) WithoutTokens() *Block {
	out, a := *b, *b.Authentication
	a.HTTPExecutors, out.Authentication = providers.Attr[bool]{}, &a
	return &out
}

// Demand is an attribute that makes masters require a credential, with the names of its flags.
type Demand struct {
	From  string
	Flags []string
	attr  func(*authenticationBlock) *providers.Attr[bool]
}

// These clients can be required to authenticate.
const (
	FromAgents     = "agents"
	FromFrameworks = "frameworks"
	fromOperators  = "operators"
)

// Demands returns the demands that the block makes.
func (b *Block) Demands() []Demand {
	if b.Authentication == nil {
		return nil
	}
	type block = authenticationBlock
	return slices.DeleteFunc([]Demand{
		{FromAgents, []string{"authenticate_agents", "authenticate_slaves"}, func(a *block) *providers.Attr[bool] { return &a.Agents }},
		{FromFrameworks, []string{"authenticate_frameworks", "authenticate"}, func(a *block) *providers.Attr[bool] { return &a.Frameworks }},
		{FromFrameworks, []string{"authenticate_http_frameworks"}, func(a *block) *providers.Attr[bool] { return &a.HTTPFrameworks }},
		{fromOperators, []string{"authenticate_http_readonly", "authenticate_http"}, func(a *block) *providers.Attr[bool] { return &a.HTTPReadonly }},
		{fromOperators, []string{"authenticate_http_readwrite", "authenticate_http"}, func(a *block) *providers.Attr[bool] { return &a.HTTPReadwrite }},
	}, func(d Demand) bool { return !d.attr(b.Authentication).V })
}

// Without returns the block without some demands, and with rules also without its access rules.
func (b *Block) Without(list []Demand, rules bool) *Block {
	out, a := *b, *b.Authentication
	for _, d := range list {
		*d.attr(&a) = providers.Attr[bool]{}
	}
	out.Authentication = &a
	if rules {
		out.ACLs, out.Permissive = nil, providers.Attr[bool]{}
	}
	return &out
}
