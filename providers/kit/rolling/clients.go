package rolling

import "github.com/clusterform/clusterform/plan"

// Client is a program that the restart of a member disturbs, because it loses its connection.
type Client interface {
	// Queries are asked from the hosts of the members.
	Queries() []plan.Query
	// Restarts returns its name if it runs and would exit, "" otherwise.
	Restarts(before plan.Facts) string
	// Back waits until it works as it did before. in is the input of the member's gate.
	Back(before plan.Facts, in plan.Input) []plan.Operation
}

// Clients are those of one group. Blocks that refer to the group add themselves. As a plan.Spec it
// only has queries, and is among the group's Shared resources.
type Clients struct {
	Group string   // its name
	Lanes []string // of the members
	list  []Client
}

func (c *Clients) Add(x Client) { c.list = append(c.list, x) }

// Queries implements plan.Spec.
func (c *Clients) Queries() (qs []plan.Query) {
	for _, x := range c.list {
		qs = append(qs, x.Queries()...)
	}
	return qs
}

// Claim implements plan.Spec: nothing is owned.
func (c *Clients) Claim() plan.Claim { return plan.Claim{} }

// Diff implements plan.Spec: nothing changes.
func (c *Clients) Diff(plan.Input) plan.Change { return plan.NoChange() }

// Restarts names the clients that exit when a serving member restarts.
func (c *Clients) Restarts(m plan.Member, lanes map[string]plan.Facts) (names []string) {
	for _, x := range c.list {
		if name := x.Restarts(c.facts(x, lanes)); name != "" && m.Serving {
			names = append(names, name)
		}
	}
	return names
}

// Back waits for the clients that worked when the lanes were read.
func (c *Clients) Back(in plan.Input) (ops []plan.Operation) {
	for _, x := range c.list {
		ops = append(ops, x.Back(c.facts(x, in.Lanes), in)...)
	}
	return ops
}

// facts returns those of the lane that asked about a client, nil for none.
func (c *Clients) facts(x Client, lanes map[string]plan.Facts) plan.Facts {
	for _, lane := range c.Lanes {
		asked := true
		for _, q := range x.Queries() {
			asked = asked && lanes[lane][q.Key()] != nil
		}
		if asked {
			return lanes[lane]
		}
	}
	return nil
}
