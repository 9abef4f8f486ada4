package adopt

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/hcl/write"
	"github.com/clusterform/clusterform/plan/planner"
)

// NoteUndeclared writes above each block the settings that it lacks, and reports whether there are
// any. p is the plan of the configuration: it compares what the blocks render with what runs.
func NoteUndeclared(c *write.Configuration, p *planner.Plan) bool {
	hosts := map[string]map[string][]string{} // by block and note
	for _, it := range p.Items {
		block := it.Addr.Block()
		for _, note := range planner.UndeclaredNotes(it.Undeclared) {
			if hosts[block] == nil {
				hosts[block] = map[string][]string{}
			}
			hosts[block][note] = append(hosts[block][note], it.Lane)
		}
	}
	for i := range c.Blocks {
		b := &c.Blocks[i]
		notes := hosts[b.Address()]
		for _, note := range slices.Sorted(maps.Keys(notes)) {
			on := slices.Compact(slices.Sorted(slices.Values(notes[note])))
			b.Notes = append(b.Notes, fmt.Sprintf("On %s, %s.", strings.Join(on, ", "), note))
		}
		if len(notes) > 0 {
			b.Notes = append(b.Notes, "A change that would drop these settings needs -allow=drops.")
		}
	}
	return len(hosts) > 0
}
