package eval

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/clusterform/clusterform/hcl/guard"
	"github.com/clusterform/clusterform/plan/diag"
)

// within is the heading of the block a place stands in, with those of the blocks
// in it: mesos "prod", in masters.
func (r *run) within(at diag.Range) string {
	for _, key := range slices.Sorted(maps.Keys(r.programs)) {
		for _, it := range r.programs[key].items {
			s := it.span
			if it.heading != "" && s.File == at.File && s.Start.Byte <= at.Start.Byte && at.Start.Byte <= s.End.Byte {
				return strings.Join(append([]string{it.heading}, r.inner(s, at)...), ", in ")
			}
		}
	}
	return ""
}

// inner are the headings of the blocks around a place inside of the outermost
// one. That block is parsed once more, since only messages want to know; JSON has
// no blocks to name.
func (r *run) inner(outermost, at diag.Range) []string {
	source := r.sources[at.File]
	if strings.HasSuffix(at.File, ".json") || outermost.End.Byte > len(source) {
		return nil
	}
	var out []string
	body, _ := guard.Config(source[outermost.Start.Byte:outermost.End.Byte], at.File)
	place := at.Start.Byte - outermost.Start.Byte
	for depth := 0; body != nil; depth++ {
		var next *hclsyntax.Body
		for _, b := range body.Blocks {
			open, end := b.OpenBraceRange.End.Byte, b.CloseBraceRange.Start.Byte
			if open > place || place > end {
				continue
			}
			next = b.Body
			if depth > 0 {
				out = append(out, blockHeading(b))
			}
		}
		body = next
	}
	return out
}

func blockHeading(b *hclsyntax.Block) string {
	var h strings.Builder
	h.WriteString(b.Type)
	for _, l := range b.Labels {
		h.WriteString(" " + strconv.Quote(l))
	}
	return h.String()
}
