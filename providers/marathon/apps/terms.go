package apps

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// terms name the attributes behind the fields of a definition; translate.go goes the other way.
var terms = []app.Term{
	app.Means(`cmd|args`, "command", nil),
	app.Means(`mem`, "memory", providers.InMegabytes),
	app.Means(`disk`, "disk", providers.InMegabytes),
	app.Means(`container\.docker\.image`, "image", nil),
	app.Means(`healthChecks`, "health", blocks),
	app.Means(`healthChecks\[0\]\.path`, "health.http", nil),
	app.Means(`healthChecks\[0\]\.command\.value`, "health.command", nil),
	app.Means(`healthChecks\[0\]\.(interval|timeout)Seconds`, "health.$1", app.Seconds),
	app.Means(`healthChecks\[0\]\.gracePeriodSeconds`, "health.grace", app.Seconds),
	app.Means(`healthChecks\[0\]\.maxConsecutiveFailures`, "health.failures", nil),
	app.Means(`healthChecks\[0\]\.protocol`, "health.protocol", nil),
	app.Means(`portDefinitions|container\.portMappings`, "port", blocks),
	app.Means(`portDefinitions(\[\d+\])\.port`, "port$1.host", nil).With("requirePorts"),
	app.Means(`container\.portMappings(\[\d+\])\.(host|container)Port`, "port$1.$2", nil),
	app.Means(`(?:portDefinitions|container\.portMappings)(\[\d+\])\.(name|protocol)`, "port$1.$2", nil).IfWritten(),
	app.Means(`container\.volumes`, "volume", blocks),
	app.Means(`upgradeStrategy\.(maximumOverCapacity|minimumHealthCapacity)`, "overlap", isPositive).IfWritten(),
	app.Means(`requirePorts`, app.Generated, nil),
	app.Means(`labels\.traefik\.(enable|http\.routers\.[^.]+\.(rule|service)|http\.services\.[^.]+\.loadbalancer\..*)`,
		app.Generated, nil),
}

func isPositive(share string) string { return strconv.FormatBool(share != "0") }

// keyTerms has the attributes behind the keys of checks, ports and volumes, and the values that Marathon fills in.
var keyTerms = map[string]struct{ attribute, unit, usual string }{
	"path": {attribute: "http"}, "command.value": {attribute: "command"},
	"maxConsecutiveFailures": {attribute: "failures"},
	"intervalSeconds":        {"interval", "s", ""}, "timeoutSeconds": {"timeout", "s", ""},
	"gracePeriodSeconds": {"grace", "s", ""}, "delaySeconds": {usual: "15"}, "portIndex": {usual: "0"},
	"ipProtocol": {usual: "IPv4"}, "protocol": {usual: "tcp MESOS_HTTP COMMAND"},
	"port": {usual: "0"}, "hostPort": {"host", "", "0"}, "containerPort": {attribute: "container"},
	"containerPath": {attribute: "path"}, "persistent.size": {"size", "MB", ""}, "mode": {usual: "RW"},
	"hostPath": {attribute: "host"}, "persistent.type": {usual: "root"}, "persistent.constraints": {usual: "[]"},
}

// blocks writes a list of objects in JSON like nested blocks. Keys without an attribute keep their names.
func blocks(text string) string {
	var list []map[string]any
	if json.Unmarshal([]byte(text), &list) != nil {
		return text
	}
	return strings.Join(providers.Map(list, func(object map[string]any) string {
		label := ""
		if name, named := object["name"].(string); named {
			label = name
			delete(object, "name")
		}
		if values := keysOf("", object); values != nil || label == "" {
			label += " { " + plan.Listed(values) + " }"
		}
		return strings.TrimSpace(label)
	}), ", ")
}

func keysOf(prefix string, object map[string]any) (out []plan.Delta) {
	for _, key := range slices.Sorted(maps.Keys(object)) {
		term, value := keyTerms[prefix+key], fmt.Sprint(object[key])
		if nested, isObject := object[key].(map[string]any); isObject {
			out = append(out, keysOf(prefix+key+".", nested)...)
		} else if !slices.Contains(strings.Fields(term.usual), value) {
			out = append(out, plan.Delta{Field: cmp.Or(term.attribute, prefix+key), After: value + term.unit})
		}
	}
	return out
}
