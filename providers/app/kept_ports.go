package app

import (
	"slices"

	"github.com/clusterform/clusterform/plan"
)

// keptPorts returns the keys of the ports on proxies that outlive the move of their apps.
func keptPorts(rs []*plan.Resource) map[string]bool {
	kept := map[string]bool{}
	for _, c := range Callees(rs) {
		for _, p := range c.Ports {
			if WrittenOf(c.Resources[0]).keepsPort(p.Service.V) {
				kept[PortKey(p.Service.V)] = true
			}
			for _, r := range p.Routes {
				kept[PortKey(r.Listen.V)] = true
			}
		}
	}
	return kept
}

// isKept reports whether a finding only mentions such ports. The report drops it too.
func (d *Declaration) isKept(f Finding, t Translation) bool {
	if !f.mention || d.keptPorts == nil {
		return false
	}
	var keys []string
	for _, k := range d.Kinds {
		for _, m := range k.Mentions {
			if m.Keys != nil && m.Pattern.String() == f.Key {
				keys = append(keys, d.keysIn(f.Name, m, t)...)
			}
		}
	}
	return keys != nil && !slices.ContainsFunc(keys, func(key string) bool { return !d.keptPorts()[key] })
}

// keysIn returns the keys of the addresses in a field.
func (d *Declaration) keysIn(field string, m Mention, t Translation) (keys []string) {
	for _, text := range d.Texts(t) {
		if text.Name != field {
			continue
		}
		_, rest := d.LookUp(text)
		for _, match := range m.Pattern.FindAllStringSubmatch(rest, -1) {
			keys = append(keys, m.Keys(match)...)
		}
	}
	return keys
}
