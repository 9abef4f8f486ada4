package apps

import (
	"fmt"
	"maps"

	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/marathon"
)

// Marathon before 1.5 answers with definitions in their old form (api/v2/json/Formats.scala). They are read
// like current ones, so that such apps can be adopted, scaled, restarted, moved away and removed. They are never
// written: these versions would silently ignore newer fields, and keep those that a definition leaves out.

// upgradeAnswer rewrites a definition that such a Marathon has sent. Only those have storeUrls and no networks.
func upgradeAnswer(def object) {
	if _, old := def["storeUrls"]; !old || def["networks"] != nil {
		return
	}
	dropNulls(def)
	delete(def, "uris") // they repeat fetch
	delete(def, "ports")
	if size(def["storeUrls"]) == 0 {
		delete(def, "storeUrls")
	}
	w := writer{Def: def, s: &app.Spec{}, p: Platform{Handle: &marathon.Handle{}}}
	w.moderniseNetwork()
	if hostNetwork(def) {
		delete(member(def, "container"), "portMappings")
		return
	}
	delete(def, "portDefinitions") // they repeat the service ports
	if c := member(def, "container"); c["portMappings"] == nil {
		c["portMappings"] = []any{} // later versions have a default port
	}
}

func dropNulls(v any) {
	switch v := v.(type) {
	case object:
		maps.DeleteFunc(v, func(_ string, member any) bool { return member == nil })
		for _, member := range v {
			dropNulls(member)
		}
	case []any:
		for _, item := range v {
			dropNulls(item)
		}
	}
}

// unwritable says why the app can't get a new definition, "" if it can.
func (a App) unwritable() string {
	if minimum.WriteApps.Met(a.Version) {
		return ""
	}
	return fmt.Sprintf("clusterform can scale, restart, move and remove the apps of Marathon %s, but it creates and "+
		"changes apps only from Marathon %s on. Make this change through Marathon itself and update the block of %s, "+
		"or upgrade Marathon.", a.Version, minimum.WriteApps.From, a.id)
}
