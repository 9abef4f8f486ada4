package eval

import (
	"slices"

	"github.com/clusterform/clusterform/providers"
)

// Placement moves a configuration to the machines of a test.
type Placement struct {
	// Address returns that of the machine which stands for a declared host, and SSH says how to log in there.
	Address func(declared *providers.Host) string
	SSH     providers.SSH
	// Absent are hosts without a machine. No plan reads them, so Adapt must take them out of all blocks.
	Absent map[string]bool
	// Adapt may replace the Body and the hosts of an instance before it is expanded. With false, its block is left
	// out, and so is everything that refers to it. May be nil.
	Adapt func(*providers.Instance) (keep bool)
}

func (p *Placement) lacks(host string) bool { return p != nil && p.Absent[host] }

func (p *Placement) adapt(in *providers.Instance) bool {
	return p == nil || p.Adapt == nil || p.Adapt(in)
}

// LeftOut returns the addresses of the blocks that weren't expanded. In a configuration without errors, these are the
// ones that its Placement left out.
func (res *Result) LeftOut() []string {
	if res.run.root == nil {
		return nil
	}
	return slices.Sorted(slices.Values(res.run.root.leftOut()))
}

func (s *scope) leftOut() (addrs []string) {
	for name, n := range s.nodes {
		if n.state == broken && (n.it.kind == blockItem || name[0] == '*') {
			addrs = append(addrs, s.address(name))
		}
		for _, c := range n.children {
			if name[0] == '*' {
				addrs = append(addrs, c.leftOut()...)
			}
		}
	}
	return addrs
}

// Configurations returns the directories that its configuration blocks name.
func (res *Result) Configurations() []string { return providers.Map(res.run.externals, (*scope).dir) }
