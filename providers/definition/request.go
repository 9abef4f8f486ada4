package definition

import (
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/secret"
)

// Revealed returns a value as JSON with its sensitive values, for the body of a request.
func Revealed(v any, hidden map[string]secret.Text) string {
	var pairs []string
	for withheld, value := range Reveal(hidden) {
		pairs = append(pairs, withheld, value)
	}
	return strings.NewReplacer(pairs...).Replace(string(Encoded(v)))
}

// Images returns the container images that a definition names.
func Images(v any) (refs []string) {
	switch v := v.(type) {
	case JSON:
		for _, k := range slices.Sorted(maps.Keys(v)) {
			if ref, ok := v[k].(string); ok && k == "image" {
				refs = append(refs, ref)
			}
			refs = append(refs, Images(v[k])...)
		}
	case []any:
		for _, x := range v {
			refs = append(refs, Images(x)...)
		}
	}
	return refs
}
