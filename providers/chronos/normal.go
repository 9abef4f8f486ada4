package chronos

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/definition"
)

type object = definition.JSON

func text(v any) string { s, _ := v.(string); return s }

func texts(v any) []string {
	list, _ := v.([]any)
	return providers.Map(list, text)
}

// state are the fields that Chronos changes as a job runs.
var state = []string{"successCount", "errorCount", "errorsSinceLastSuccess", "lastSuccess", "lastError"}

// defaults are those of JobDeserializer.scala, with the defaults of Chronos' flags.
var defaults = object{"cpus": 0.1, "mem": 128.0, "disk": 256.0, "retries": 2.0, "shell": true, "runAsUser": "root"}

// Chronos also takes these in quotes.
var (
	numbers  = []string{"cpus", "mem", "disk", "retries", "maxCompletionTime"}
	switches = []string{"shell", "disabled", "concurrent", "softError", "highPriority", "async",
		"dataProcessingJobType"}
)

// normal returns a form that is the same for definitions with one meaning, apart from the text of the schedule. Its
// variables are an object, env.
func normal(def object) object {
	o := definition.Copied(def)
	for _, name := range state {
		delete(o, name)
	}
	for _, name := range numbers {
		if n, err := strconv.ParseFloat(text(o[name]), 64); err == nil && n >= 0 && n < 1e15 {
			o[name] = n
		}
		if o[name] == 0.0 && name != "retries" {
			delete(o, name)
		}
	}
	for _, name := range switches {
		if on, err := strconv.ParseBool(text(o[name])); err == nil {
			o[name] = on
		}
	}
	for name, v := range defaults {
		if o[name] == nil || o[name] == "" {
			o[name] = v
		}
	}
	normalFiles(o)
	env := object{}
	for _, v := range definition.Objects(definition.Take(o, "environmentVariables")) {
		if name := text(v["name"]); env[name] == nil { // the first counts
			env[name] = cmp.Or(text(v["value"]), plain(v["value"]))
		}
	}
	o["env"] = env
	if c := definition.Member(o, "container"); c != nil {
		c["type"] = strings.ToUpper(cmp.Or(text(c["type"]), "DOCKER"))
		c["network"] = strings.ToUpper(cmp.Or(text(c["network"]), "HOST"))
	}
	if parents := texts(o["parents"]); len(parents) > 0 {
		o["parents"] = providers.Map(slices.Sorted(slices.Values(parents)), func(name string) any { return name })
		delete(o, "schedule")
	}
	definition.Tidy(o)
	return o
}

// plain returns a number or a switch as text.
func plain(v any) string {
	if _, isText := v.(string); isText || v == nil {
		return ""
	}
	return string(definition.Encoded(v))
}

// normalFiles replaces uris, which answers have beside fetch.
func normalFiles(o object) {
	uris := texts(definition.Take(o, "uris"))
	if definition.Len(o["fetch"]) == 0 {
		o["fetch"] = providers.Map(uris, func(uri string) any { return object{"uri": uri} })
	}
	for _, f := range definition.Objects(o["fetch"]) {
		f["extract"] = f["extract"] != false
		definition.Place(f, "destPath", definition.Take(f, "output_file"))
	}
}

// differing returns the names of the fields in which two definitions differ.
func differing(a, b object) (names []string) {
	a, b = normal(a), normal(b)
	if phaseOf(a) == phaseOf(b) {
		a["schedule"] = b["schedule"]
	}
	if a["epsilon"] == nil || b["epsilon"] == nil { // only some versions have it
		a["epsilon"] = b["epsilon"]
	}
	all := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	return providers.Filter(providers.SortedSet(all), func(name string) bool {
		return len(definition.Differences(a[name], b[name], name)) > 0
	})
}
