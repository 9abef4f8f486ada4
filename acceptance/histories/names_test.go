package histories

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/acceptance/world"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// keepsAName reports whether a rollback was refused because a name would lead to an app that has moved away.
func (o *outcome) keepsAName() bool {
	return strings.Contains(o.said.String(), "proxy.edge.names would point at the app")
}

func namesHold(t *trial, o *outcome) string {
	if !o.complete || !t.declared.proxy || !t.declared.names {
		return ""
	}
	files, _ := t.w.Inspect("m1", world.NamesPath)
	var all []table.Name
	if err := json.Unmarshal([]byte(files[world.NamesPath]), &all); err != nil {
		return "the table is unreadable: " + err.Error()
	}
	for name, a := range t.declared.apps {
		right := func(n table.Name) bool {
			return n.Name == name+".marathon.mesos" && n.Backends[0].String() == "/"+name+" on marathon."+a.platform
		}
		if !slices.ContainsFunc(all, right) {
			return fmt.Sprintf("%s is on %s, and the names are %v", name, a.platform, all)
		}
	}
	return ""
}
