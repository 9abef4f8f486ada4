package config

import (
	"bytes"

	"github.com/hashicorp/hcl/v2/hclwrite"

	"github.com/clusterform/clusterform/hcl/guard"
	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/plan/diag"
)

// Format returns a file of the native syntax in its usual layout. Formatting the
// result again gives the same bytes. A file that does not parse is returned
// unchanged, with its errors.
func Format(src []byte, name string) ([]byte, diag.List) {
	text, ds := Text(src, name)
	if ds.HasErrors() {
		return src, ds
	}
	if _, ds := guard.Config(text, name); ds.HasErrors() {
		return src, Diags(ds)
	}
	out := hclwrite.Format(text)
	// One pass may leave spaces that the next one aligns differently.
	for range 4 {
		again := hclwrite.Format(out)
		if bytes.Equal(again, out) {
			break
		}
		out = again
	}
	return codec.EndingAs(src, out), nil
}
