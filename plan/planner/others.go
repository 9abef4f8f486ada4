package planner

import (
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/ledger"
)

// others is what the ledgers of other configurations say. Its zero value stands for none.
type others struct {
	owners map[claimKey][]foreignEntry
	// parts has what they list as parts of members, by host.
	parts map[string][]memberPart
	// secrets has the fields that they list as sensitive; see secretKey.
	secrets map[claimKey]ledger.Fields
	// damaged has the hosts on which one of them can't be read.
	damaged map[string]bool
}

type foreignEntry struct {
	plan.Entry
	by string // the configuration
}

// readOthers parses the ledgers of each lane, except for those of the configuration with a name.
func readOthers(name string, texts map[string][]byte) (o others, ds diag.List) {
	o = others{owners: map[claimKey][]foreignEntry{}, parts: map[string][]memberPart{},
		secrets: map[claimKey]ledger.Fields{}, damaged: map[string]bool{}}
	for _, lane := range slices.Sorted(maps.Keys(texts)) {
		ledgers, err := ledger.ParseAll(texts[lane])
		if err != nil {
			o.damaged[lane] = true
			ds = append(ds, diag.Warnf(diag.Range{}, "Ledger of another configuration is damaged",
				"It is unknown whether another configuration owns resources on %s that this one declares: %v.",
				lane, err)...)
		}
		for _, l := range ledgers {
			if l.Name != name {
				o.add(lane, l)
			}
		}
	}
	return o, ds
}

func (o others) add(lane string, l ledger.Ledger) {
	for _, addr := range slices.Sorted(maps.Keys(l.Owned)) {
		e := l.Owned[addr]
		key := claimKey{lane, e.Kind, e.ID}
		o.owners[key] = append(o.owners[key], foreignEntry{e, l.Name})
		if e.Group != "" && !e.Shared {
			o.parts[lane] = append(o.parts[lane], memberPart{Claim: e.Claim, group: e.Group, owner: l.Name})
		}
		o.addSecrets(lane, &e)
	}
	if l.Unsettled && l.Last != nil {
		for _, past := range l.Last.Changed {
			o.addSecrets(lane, past.Entry)
		}
	}
}

func (o others) addSecrets(lane string, e *plan.Entry) {
	if fields := ledger.Sensitive(e); len(fields) > 0 {
		key := secretKey(lane, e.Claim)
		o.secrets[key] = append(o.secrets[key], fields...)
	}
}

// declarer returns another configuration that declares an object on a host, "" for none.
func (o others) declarer(key claimKey) (name string) {
	for _, e := range o.owners[key] {
		if !e.Shared && e.Data["absent"] != "true" {
			name = e.by
		}
	}
	return name
}
