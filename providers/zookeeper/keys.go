package zookeeper

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

//go:embed keys.json
var keysJSON []byte

// keyTable is keys.json: the keys of zoo.cfg that have no attribute of their own.
type keyTable struct {
	Number, Boolean, Text, Secret, Families []string
	WithoutEffect                           map[string]string `json:"without_effect"`
	Needs                                   map[string][]string
}

var keys = sync.OnceValue(func() keyTable {
	var t keyTable
	if err := json.Unmarshal(keysJSON, &t); err != nil {
		panic("zookeeper: keys.json: " + err.Error())
	}
	return t
})

func (t keyTable) all() []string { return slices.Concat(t.Number, t.Boolean, t.Text, t.Secret) }

func (t keyTable) has(key string) bool {
	return slices.Contains(t.all(), key) || slices.ContainsFunc(t.Families, func(f string) bool { return strings.HasPrefix(key, f) && key != f })
}

// hides reports whether a zoo.cfg with these keys has a secret in it.
func (t keyTable) hides(config map[string]string) bool {
	return slices.ContainsFunc(t.Secret, func(k string) bool { _, set := config[k]; return set })
}

// checkExtra checks config against the keys that ZooKeeper knows: it silently ignores others.
func checkExtra(config providers.Attr[providers.StringMap]) diag.List {
	var ds diag.List
	table := keys()
	for _, k := range slices.Sorted(maps.Keys(config.V.Values)) {
		at, attr := config.Item(k), typedAs(k)
		why, ineffective := table.WithoutEffect[k]
		switch {
		case strings.HasPrefix(k, "server.") || strings.HasPrefix(k, "group.") || strings.HasPrefix(k, "weight.") || k == "dynamicConfigFile":
			ds = append(ds, diag.Errorf(at, "Key is set by hosts",
				"The servers come from hosts. Remove %s.", k)...)
		case attr != "":
			ds = append(ds, diag.Errorf(at, "Key has its own attribute",
				"%s is set by the attribute %s. Use that.", k, attr)...)
		case ineffective:
			ds = append(ds, diag.Advisef(at, "Key without effect", "ZooKeeper doesn't read %s from zoo.cfg. %s", k, why)...)
		case !table.has(k):
			ds = append(ds, diag.Errorf(at, "Unknown key of zoo.cfg",
				"ZooKeeper has no setting %q and would silently ignore it.%s", k, nearestKey(k))...)
		default:
			ds = append(ds, table.checkValue(at, k, config.V)...)
		}
	}
	return ds
}

func (t keyTable) checkValue(at diag.Range, key string, config providers.StringMap) diag.List {
	value := config.Values[key]
	shown := fmt.Sprintf(", not %q", value)
	if config.Sensitive {
		shown = ""
	}
	switch {
	case strings.ContainsAny(value, "\n\r"):
		return diag.Errorf(at, "Value of several lines", "The value of %s must not contain a line break.", key)
	case slices.Contains(t.Number, key):
		if _, err := strconv.ParseInt(value, 10, 64); err != nil {
			return diag.Errorf(at, "Wrong value for a key of zoo.cfg", "%s must be a whole number%s: the server would fail to start.", key, shown)
		}
	case slices.Contains(t.Boolean, key) && value != "true" && value != "false":
		return diag.Errorf(at, "Wrong value for a key of zoo.cfg", "%s must be true or false%s.", key, shown)
	}
	for _, other := range t.Needs[key] {
		if value == "true" && config.Values[other] != "true" {
			return diag.Errorf(at, "Key needs another one", "%s needs %s = true: the server would fail to start without it.", key, other)
		}
	}
	return nil
}

func nearestKey(k string) string {
	isTyped := func(key string) bool { return typedAs(key) != "" }
	typed := providers.Filter(slices.Collect(maps.Keys(ofAttributes())), isTyped)
	known := slices.Sorted(slices.Values(slices.Concat(keys().all(), typed)))
	s := diag.Suggest(k, known)
	if a := typedAs(s); a != "" {
		return fmt.Sprintf(" Did you mean %s, which is the attribute %s?", s, a)
	}
	return diag.DidYouMean(k, known)
}
