package apps

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// samples has a value for each type of the tables that is nowhere a default.
var samples = map[string]any{"text": "x", "<filled>": "/x", "<path>": "/x", "<uri>": "http://a/b.zip", "<id>": "/x",
	"<label>": "x", "<name>": "x", "part": 0.5, "port": 1.0, "dvdi": "dvdi", "disabled": "disabled"}

// unusual returns a value of a type that isn't the default.
func unusual(kind, usual string) any {
	words := strings.Split(strings.TrimSuffix(kind, "!"), "|")
	last := words[len(words)-1]
	switch {
	case last == "RW":
		return words[0]
	case last == "switch":
		return usual != "true"
	case strings.Contains(last, ">="):
		return 777.0
	case samples[last] != nil:
		return samples[last]
	}
	return last
}

// write sets the field with a path of the tables. It uses the first item of a list, and the entry x of a map.
func write(into any, path string, v any) any {
	switch {
	case path == "":
		return v
	case strings.HasPrefix(path, "[]"):
		list, _ := into.([]any)
		if len(list) == 0 {
			list = []any{nil}
		}
		if v == nil && !strings.Contains(path, ".") {
			return nil
		}
		list[0] = write(list[0], path[2:], v)
		return list
	}
	path = strings.TrimPrefix(path, ".")
	if rest, entry := strings.CutPrefix(path, "{}"); entry {
		path = "x" + rest
	}
	o, _ := into.(object)
	if o == nil {
		o = object{}
	}
	end := strings.IndexAny(path+".", ".[{")
	o[path[:end]] = write(o[path[:end]], path[end:], v)
	return o
}

func described(t *testing.T, def object) []app.Setting {
	t.Helper()
	settings, ds := describe(&providers.Instance{Body: fromJSON(string(encoded(def))), World: &providers.World{}})
	if ds != nil {
		t.Fatalf("%s: %v", encoded(def), ds)
	}
	for i := range settings {
		settings[i].Given = nil // it repeats every field, also one that has no effect
	}
	return settings
}

// withoutMeaning are the fields that change nothing in what a task does, or that count as a part of a named one.
var withoutMeaning = []string{"fetch[].cache", "artifacts[].cache", "readinessChecks[].name",
	"readinessChecks[].preserveLastResponse", "httpStatusCodesForReady[]", "executorResources", "image.kind",
	"check.", "volumeMounts[].name", "volumes[].name"}

// Each field of the tables is carried over, or is named.
func TestEveryFieldIsDescribed(t *testing.T) {
	const (
		check = `"healthChecks": [{"protocol": "MESOS_HTTP", "gracePeriodSeconds": 1}],
			"fetch": [{"uri": "http://a/a.tgz"}], "instances": 4`
		host = `{"cmd": "a", "portDefinitions": [{"port": 80}, {"port": 81}], "readinessChecks": [{}], ` + check + `}`
		pod  = `{"instances": 4, "volumes": [{"name": "v"}],
			"containers": {"x": {"image": {"id": "a"}, "artifacts": [{"uri": "/a.tgz"}],
			"endpoints": [{"name": "a"}, {"name": "x"}], "volumeMounts": [{"name": "v", "mountPath": "/v"}], %s}}, %s}`
		bridge = `"networks": [{"mode": "container/bridge"}]`
	)
	apps := []string{host, `{"healthChecks": [{"protocol": "COMMAND"}], "networks": [{"mode": "container"}]}`,
		`{"container": {"docker": {"image": "a", "parameters": [{"key": "user", "value": "a"}]}, "portMappings": [{}],
			"volumes": [{"containerPath": "/a", "hostPath": "/a"}]}, ` + bridge + `}`,
		`{"container": {"volumes": [{"containerPath": "a", "persistent": {"size": 1}}]}}`}
	pods := []string{fmt.Sprintf(pod, `"healthCheck": {"gracePeriodSeconds": 1, "http": {"endpoint": "a"}}`, bridge),
		fmt.Sprintf(pod, `"exec": {"command": {"argv": ["a"]}}, "healthCheck": {"tcp": {"endpoint": "a"}}`, bridge),
		strings.Replace(fmt.Sprintf(pod, `"tty": true`, bridge), `"v"}]`, `"v", "persistent": {"size": 1}}]`, 1)}
	for table, bases := range map[string][]string{fieldsText: apps, podFieldsText: pods} {
		for line := range strings.Lines(table) {
			cols := append(strings.Fields(line), "", "", "")
			path := cols[0]
			if path == "#" || cols[1] == "-" ||
				slices.ContainsFunc(withoutMeaning, func(part string) bool { return strings.Contains(path, part) }) {
				continue
			}
			if !slices.ContainsFunc(bases, func(base string) bool {
				var def object
				if err := json.Unmarshal([]byte(base), &def); err != nil {
					t.Fatal(err)
				}
				write(def, path, nil) // it makes the objects around the field
				before := fmt.Sprintf("%#v", described(t, def))
				write(def, path, unusual(cols[1], cols[2]))
				return fmt.Sprintf("%#v", described(t, def)) != before
			}) {
				t.Errorf("%s makes no difference", path)
			}
		}
	}
}
