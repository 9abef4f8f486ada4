package plantest

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// agent restarts for a new value. The tasks that it has at that time are moved first, or killed
// if nobody can move them.
type agent struct{ Value, Moves string }

func (a agent) Queries() []plan.Query { return []plan.Query{Get{"agent"}, Get{"tasks"}} }

func (a agent) Claim() plan.Claim { return plan.Claim{Kind: "agent", ID: "agent"} }

func (a agent) Diff(in plan.Input) plan.Change {
	if in.Facts["agent"] == a.Value {
		return plan.NoChange()
	}
	c := plan.Change{Action: plan.Update, Risk: plan.Risk{Level: plan.Restart}}
	if text, _ := in.Facts["tasks"].(string); text != "" {
		n, _ := strconv.Atoi(text)
		c.Risk = plan.Risk{Level: plan.Kills, Tasks: n}
		moves := in.Lanes["m"]["moves"]
		if moves == nil {
			moves = in.Lanes["n"]["moves"]
		}
		if moves == a.Moves {
			c.Risk.Level = plan.Drains
			c.Ops = append(c.Ops, Set{Name: "tasks"})
		}
	}
	c.Ops = append(c.Ops, Set{Name: "agent", Value: a.Value})
	return c
}

// Agents returns three agents behind a master, which is the one that moves tasks.
func Agents(value string) *plan.Desired {
	master := NewThing("m", "moves", "yes")
	rs := []*plan.Resource{master}
	for i := range 3 {
		r := NewThing(fmt.Sprint("a", i+1), "agent", "")
		r.Spec, r.Group = agent{value, "yes"}, "agents"
		rs = append(rs, r)
	}
	d := Declare(rs...)
	d.Groups = []*plan.Group{{Name: "agents", Size: 3, What: "agents", Shared: []*plan.Resource{master},
		Decide: FixedRule(2, OneByOne), Health: plan.ServesIf(func(f plan.Facts) bool { return f["agent"] != nil })}}
	return d
}

// Order divides the members of a group into batches.
type Order = func([]plan.Member) [][]string

// Quorum is a group of n lanes with a file, a service that restarts with it,
// and a gate.
func Quorum(n int, value string, order Order) (*plan.Desired, []string) {
	var rs []*plan.Resource
	var lanes []string
	for i := range n {
		l := fmt.Sprint("m", i+1)
		lanes = append(lanes, l)
		file, svc, gate := NewThing(l, "file"+l, value), NewThing(l, "svc"+l, "on"), NewThing(l, "gate"+l, "")
		svc.Spec = Thing{Name: "svc" + l, Value: "on", OnTrigger: true, Risk: plan.Restart}
		svc.Triggers = []string{file.Key()}
		gate.Spec, gate.Gate, gate.Triggers = Thing{Name: l, Gate: true}, true, []string{svc.Key()}
		for _, r := range []*plan.Resource{file, svc, gate} {
			r.Group = "g"
			rs = append(rs, r)
		}
	}
	d := Declare(rs...)
	d.Groups = []*plan.Group{{Name: "g", Size: n, What: "quorum", Decide: FixedRule(n/2+1, order),
		Health: plan.ServesIf(func(f plan.Facts) bool {
			for k, v := range f {
				if strings.HasPrefix(k, "svc") && v == "on" {
					return true
				}
			}
			return false
		})}}
	return d, lanes
}

// FixedRule decides on a fixed need and on an order.
func FixedRule(need int, order Order) func([]plan.Member, map[string]plan.Facts) plan.Decision {
	return func(ms []plan.Member, _ map[string]plan.Facts) plan.Decision {
		return plan.Decision{Need: need, Batches: order(ms)}
	}
}

// OneByOne orders members singly, or all at once if none of them serves.
func OneByOne(ms []plan.Member) [][]string {
	none := true
	for _, m := range ms {
		none = none && !m.Serving
	}
	var out [][]string
	for _, m := range ms {
		if none && len(out) == 1 {
			out[0] = append(out[0], m.Lane)
		} else {
			out = append(out, []string{m.Lane})
		}
	}
	return out
}
