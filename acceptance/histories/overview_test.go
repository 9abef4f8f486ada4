package histories

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
)

// overviewIsComplete finds each change of a plan or an apply in an edit, and each member that got a new process in
// the order.
func overviewIsComplete(t *trial, o *outcome) string {
	if o.Args[0] != "plan" && o.Args[0] != "apply" {
		return ""
	}
	type resource struct{ Addr, Host string }
	var changed, edited []resource
	turns := map[string][]string{} // hosts by group
	for text := range strings.Lines(o.said.json()) {
		var line struct {
			Type   string
			Change struct {
				Resource resource
				Action   plan.Action
			}
			Edit struct{ Resources []resource }
			Turn struct{ Names, Hosts []string }
		}
		if json.Unmarshal([]byte(text), &line) != nil {
			continue
		}
		if line.Type == "planned_change" && line.Change.Action.IsChange() {
			changed = append(changed, line.Change.Resource)
		}
		edited = append(edited, line.Edit.Resources...)
		for _, name := range line.Turn.Names {
			system, _, _ := strings.Cut(name, ".")
			turns[system+"."] = append(turns[system+"."], line.Turn.Hosts...)
		}
	}
	for _, r := range changed {
		if !slices.Contains(edited, r) {
			return fmt.Sprintf("%s on %s changes, and belongs to no edit", r.Addr, r.Host)
		}
	}
	for _, k := range differences(o.before.where(kind(pidOf)), o.after.where(kind(pidOf))) {
		group, member := simulatedGroups[k.name]
		if member && !t.unfinished && o.before[k] != "" && o.after[k] != "" && !slices.Contains(turns[group], k.of) {
			return fmt.Sprintf("%s on %s was restarted, and the order doesn't name that host", k.name, k.of)
		}
	}
	return ""
}
