package conformance

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/steps"
)

func (h *Host) search(q steps.Search) (found steps.SearchFact) {
	mark, limited := h.Files[q.After]
	for _, p := range slices.Sorted(maps.Keys(h.Files)) {
		n := h.Files[p]
		rest, below := strings.CutPrefix(p, q.Dir+"/")
		deep := below && strings.Count(rest, "/")+1 >= q.Depth
		if deep && n.Kind == steps.Regular && (!limited || n.ModTime.After(mark.ModTime)) {
			found.Files = append(found.Files, p)
		}
	}
	return found
}

func (h *Host) setAside(o steps.SetAside) error {
	if h.Files[o.Path].Kind != steps.Absent && h.Files[o.To].Kind != steps.Absent {
		return fmt.Errorf("%s cannot be set aside: %s exists", o.Path, o.To)
	}
	for p, n := range maps.Clone(h.Files) {
		if p == o.Path || strings.HasPrefix(p, o.Path+"/") {
			h.Files[o.To+strings.TrimPrefix(p, o.Path)] = n
			delete(h.Files, p)
		}
	}
	return nil
}
