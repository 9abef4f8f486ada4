package planner

import "github.com/clusterform/clusterform/plan"

// clusters returns the identities of the lanes that have one, nil for none.
func (p *Plan) clusters() (out map[string]plan.Identity) {
	if p.Read == nil {
		return nil
	}
	for lane, facts := range p.Read.Facts {
		if identity, has := (plan.Identity{}).In(facts); has {
			if out == nil {
				out = map[string]plan.Identity{}
			}
			out[lane] = identity
		}
	}
	return out
}

var copiedLedger = plan.Rule{Kind: plan.TakesOver, Needs: plan.AllowTakeover,
	When: "An object is removed because of a ledger that somebody has copied from another cluster."}

// doubtCopiedLedger asks for consent to a removal that rests on the ledger of another cluster. Tools that copy
// namespaces also copy ledgers.
func (p *draft) doubtCopiedLedger(it *Item) {
	l := p.Read.Ledgers[it.Lane]
	if it.Change.Action != plan.Delete || l == nil || l.Cluster == "" {
		return
	}
	if now, _ := (plan.Identity{}).In(p.Read.Facts[it.Lane]); now.ID != "" && now.ID != l.Cluster {
		it.Change.Effects = append(it.Change.Effects, copiedLedger.On("the ledger of the cluster "+l.Cluster,
			"somebody has copied it to "+now.String(), "Check that "+it.Lane+" names the right cluster."))
	}
}
