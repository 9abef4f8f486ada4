package adopt

import (
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/write"
	"github.com/clusterform/clusterform/plan"
)

// DeclareOpen sets open in the blocks whose daemons let strangers in, and reports whether that changed any. d is what
// the configuration declares.
func DeclareOpen(c *write.Configuration, d *plan.Desired) (changed bool) {
	for i := range c.Blocks {
		b := &c.Blocks[i]
		isOpen := func(r *plan.Resource) bool {
			access, is := r.Spec.(interface{ Ways() []string })
			return is && r.Addr.Block() == b.Address() && access.Ways() != nil
		}
		if _, declared := b.Body.Attrs["open"]; !declared && slices.ContainsFunc(d.Reporters, isOpen) {
			b.Body.Set("open", cty.True, "")
			changed = true
		}
	}
	return changed
}
