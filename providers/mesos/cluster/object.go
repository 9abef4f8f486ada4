package cluster

import (
	"encoding/json"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers/mesos/operator"
)

// parseObject reads a JSON object, and writes it anew with its members in order.
func parseObject(text []byte, at diag.Range) (map[string]any, []byte, diag.List) {
	var m map[string]any
	if err := json.Unmarshal(text, &m); err != nil {
		return nil, nil, diag.Errorf(at, "Not a JSON object", "Mesos requires strict JSON here, without comments or trailing commas: %s.", err)
	}
	return m, []byte(operator.Indented(m)), nil
}
