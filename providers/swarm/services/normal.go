package services

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/clusterform/clusterform/plan/codec"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/swarm"
	paths "github.com/clusterform/clusterform/steps/object"
)

// Specs are plain JSON, so that fields of newer engines are compared and restored too. A path names a
// field, with dots between the names of its objects.

type object = map[string]any

// as converts a value through JSON. What doesn't fit T is left out.
func as[T any](v any) (out T) {
	_ = json.Unmarshal([]byte(codec.JSON(v)), &out)
	return out
}

func get(o object, path string) any { return paths.Get(o, path) }

func text(o object, path string) string { s, _ := get(o, path).(string); return s }

func amount(o object, path string) float64 { n, _ := get(o, path).(float64); return n }

func member(o object, path string) object { m, _ := get(o, path).(object); return m }

func list(o object, path string) []any { l, _ := get(o, path).([]any); return l }

// items returns the objects of a list.
func items(o object, path string) []object { return paths.Items[object](get(o, path)) }

// has reports whether an item of a list has a value in a field.
func has(o object, path, field, value string) bool {
	return slices.ContainsFunc(items(o, path), func(item object) bool { return item[field] == value })
}

// made returns the object at a path, and makes what is missing of it.
func made(o object, path string) object { return paths.Make(o, path) }

// set writes a copy of a value; nil deletes the field.
func set(o object, path string, v any) {
	if copied := as[any](v); copied != nil {
		paths.Set(o, path, copied)
	} else {
		paths.Delete(o, path)
	}
}

func add(o object, path string, v any) { paths.Set(o, path, append(list(o, path), as[any](v))) }

func nano(cpus float64) float64 { return math.Round(cpus * 1e9) }

// Paths that several files use.
const (
	replicas    = "Mode.Replicated.Replicas"
	global      = "Mode.Global"
	forceUpdate = template + "ForceUpdate"
	networks    = template + "Networks"
	oldNetworks = "Networks" // before API 1.25, and in docker-py; they count only if the tasks have none
	reserved    = template + "Resources.Reservations."
	maxPerNode  = template + "Placement.MaxReplicas"
	health      = container + "Healthcheck."
	mounts      = container + "Mounts"
	variables   = container + "Env"
	ports       = "EndpointSpec.Ports"
	updateOrder = "UpdateConfig.Order"
)

// defaults are the values of missing fields, if they aren't zero or empty. A name after [] is a field of
// each item of a list. Sources: api/defaults/service.go of SwarmKit, daemon/health.go of Docker.
var defaults = as[object](object{
	template + "Runtime": "container", container + "Isolation": "default",
	container + "StopGracePeriod": 10 * time.Second,
	health + "Interval":           30 * time.Second, health + "Timeout": 30 * time.Second, health + "Retries": 3,
	template + "RestartPolicy.Condition": "any", template + "RestartPolicy.Delay": 5 * time.Second,
	"UpdateConfig.Parallelism": 1, "UpdateConfig.Order": "stop-first",
	"UpdateConfig.FailureAction": "pause", "UpdateConfig.Monitor": 5 * time.Second,
	"RollbackConfig.Parallelism": 1, "RollbackConfig.Order": "stop-first",
	"RollbackConfig.FailureAction": "pause", "RollbackConfig.Monitor": 5 * time.Second,
	"EndpointSpec.Mode": "vip", ports + "[]Protocol": "tcp", ports + "[]PublishMode": "ingress",
	mounts + "[]Type": "bind", mounts + "[]Consistency": "default",
})

// unordered are the lists whose order means nothing.
var unordered = []string{ports, mounts, networks, container + "Secrets", container + "Configs",
	template + "Placement.Constraints", container + "CapabilityAdd", container + "CapabilityDrop"}

// pruned returns a copy of a value without the fields that have their default; nil if nothing remains.
// The values of variables, labels and options are kept even if they are empty.
func pruned(v any, path string) any {
	switch x := v.(type) {
	case object:
		out, free := object{}, strings.HasSuffix(path, "Labels.") || strings.HasSuffix(path, ".Options.")
		for name, inner := range x {
			if _, isText := inner.(string); !free || !isText {
				inner = pruned(inner, path+name+".")
			}
			if inner != nil {
				out[name] = inner
			}
		}
		if len(out) > 0 || path == global+"." {
			return out
		}
	case []any:
		out, path := slices.Clone(x), strings.TrimSuffix(path, ".")
		for i, item := range out {
			if _, ok := item.(object); ok {
				out[i] = pruned(item, path+"[]")
			}
		}
		if len(out) > 0 {
			return out
		}
	case nil:
	default:
		usual, known := defaults[strings.TrimSuffix(path, ".")]
		if known && v != usual && v != "" || !known && !reflect.ValueOf(v).IsZero() {
			return v
		}
	}
	return nil
}

// platforms is where Docker's client lists the architectures of the image, to keep tasks off other nodes.
const platforms = template + "Placement.Platforms"

// essential returns a copy of a spec without defaults, and without the fields that no declaration
// decides.
func essential(spec object) object {
	out := as[object](spec)
	for _, path := range []string{"Name", replicas, forceUpdate, platforms} {
		set(out, path, nil)
	}
	for _, label := range []string{swarm.OwnerLabel, healthyLabel, previousLabel, deployedLabel} {
		delete(member(out, "Labels"), label)
	}
	for _, kind := range []string{"Secret", "Config"} {
		for _, ref := range items(out, container+kind+"s") {
			delete(ref, kind+"ID")
		}
	}
	out, _ = pruned(out, "").(object)
	if published := list(out, ports); len(published) > 1 { // see view.renewPorts
		set(out, ports, distinct(published))
	}
	return out
}

// distinct returns a list without its repeated items.
func distinct(all []any) (out []any) {
	for _, item := range all {
		if !slices.ContainsFunc(out, func(other any) bool { return reflect.DeepEqual(item, other) }) {
			out = append(out, item)
		}
	}
	return out
}

// normal returns the essential fields of a spec by their paths. Two specs run the same tasks in the same
// way if their normal forms are equal.
func normal(spec object) map[string]any {
	out := map[string]any{}
	var walk func(v any, path string)
	walk = func(v any, path string) {
		inner, _ := v.(object)
		for name, x := range inner {
			walk(x, strings.TrimPrefix(path+"."+name, "."))
		}
		switch l, _ := v.([]any); {
		case len(inner) > 0 || path == "":
		case path == variables:
			for _, pair := range as[[]string](l) {
				name, value, _ := strings.Cut(pair, "=")
				out[path+"."+name] = value
			}
		case slices.Contains(unordered, path):
			slices.SortFunc(l, func(a, b any) int { return cmp.Compare(codec.JSON(a), codec.JSON(b)) })
			fallthrough
		default:
			out[path] = v
		}
	}
	walk(essential(spec), "")
	return out
}

// different returns the paths at which two normal forms differ, in order.
func different(have, want map[string]any) []string {
	all := providers.SortedSet(slices.AppendSeq(slices.Collect(maps.Keys(have)), maps.Keys(want)))
	return slices.DeleteFunc(all, func(path string) bool { return reflect.DeepEqual(have[path], want[path]) })
}

// within returns the paths that start with a prefix.
func within(paths []string, prefix string) []string {
	return slices.DeleteFunc(slices.Clone(paths), func(path string) bool { return !strings.HasPrefix(path, prefix) })
}

// common names the fields that aren't arguments of Block, with the type of their argument.
var common = map[string]struct {
	name string
	like any
}{
	container + "Image": {name: "image"}, container + "Args": {name: "command"}, variables: {name: "env"},
	"Labels": {name: "labels"}, ports: {name: "ports"}, mounts: {name: "volumes"},
	reserved + "NanoCPUs": {"cpus", cores{}}, reserved + "MemoryBytes": {"memory", size{}},
	health + "Test": {name: "health"}, health + "Retries": {name: "health.failures"},
	health + "Interval": {"health.interval", duration{}}, health + "Timeout": {"health.timeout", duration{}},
	health + "StartPeriod": {"health.grace", duration{}}, global: {name: "swarm.global"},
	networks: {name: "swarm.networks"}, template + "Placement.Preferences": {name: "swarm.spread"},
	container + "Secrets": {name: "swarm.secret"}, container + "Configs": {name: "swarm.config"},
}

// shown returns a field of a normal form under the name of its argument, and its value as text.
func shown(path string, v any) (field, value string) {
	if v == nil {
		v = defaults[path]
	}
	field, w := "swarm.spec."+path, written(nil, v)
	under := func(prefix string) bool { return path == prefix || strings.HasPrefix(path, prefix+".") }
	for prefix, c := range common {
		if under(prefix) {
			field, w = c.name+path[len(prefix):], written(c.like, v)
		}
	}
	for _, a := range arguments() {
		if a.path != "" && under(a.path) {
			field, w = "swarm."+a.name+path[len(a.path):], a.written(v)
		}
	}
	switch {
	case v == nil:
		return field, ""
	case path == global:
		return field, "true"
	case w.Type() == cty.String:
		return field, w.AsString()
	case w.Type() == cty.Number:
		return field, w.AsBigFloat().Text('f', -1)
	}
	return field, listed(v, itemFields[path])
}

// itemFields are the fields that a plan shows of the items of a list, in the order of Docker's flags.
var itemFields = map[string][]string{ports: {"PublishedPort", "TargetPort", "Protocol"}, networks: {"Target"},
	mounts: {"Source", "Target"}, container + "Secrets": {"SecretName", "File.Name"},
	container + "Configs": {"ConfigName", "File.Name"}}

// listed returns a list as in 8080:80, 53:udp; without fields, as JSON.
func listed(v any, fields []string) string {
	if fields == nil {
		return codec.JSON(v)
	}
	return strings.Join(providers.Map(as[[]object](v), func(item object) (out string) {
		for _, field := range fields {
			if part := get(item, field); part != nil {
				out += fmt.Sprint(":", part)
			}
		}
		return strings.TrimPrefix(out, ":")
	}), ", ")
}

// twin returns the item of a list that has the place of another one.
func twin(item object, list any, fields []string) (object, bool) {
	place := func(item object) string {
		if slices.Equal(fields, itemFields[ports]) {
			return listed([]object{item}, fields)
		}
		return text(item, fields[len(fields)-1])
	}
	return providers.First(as[[]object](list), func(x object) bool { return place(x) == place(item) })
}

// detailed is listed, with the remaining fields of each item that differs in these from its twin in another list.
func detailed(list, other any, fields []string) string {
	return strings.Join(providers.Map(as[[]object](list), func(item object) string {
		summary := listed([]object{item}, fields)
		if x, found := twin(item, other, fields); found && details(item, fields) != details(x, fields) {
			summary += " " + details(item, fields)
		}
		return summary
	}), ", ")
}

// usualDetails are those of a port, a volume, or a file whose block has no further attributes.
var usualDetails = map[string][]string{ports: {`{"PublishMode":"host"}`}, networks: {`{}`},
	mounts: {`{}`, `{"Type":"volume"}`}, container + "Secrets": {usualFile}, container + "Configs": {usualFile}}

const usualFile = `{"File":{"GID":"0","Mode":"0444","UID":"0"}}`

// unusual is what detailed leaves out: the items without a twin, with their details, unless these are the usual ones.
func unusual(path string, list, other any) string {
	var out []string
	for _, item := range as[[]object](list) {
		fields := itemFields[path]
		if _, found := twin(item, other, fields); found || slices.Contains(usualDetails[path], details(item, fields)) {
			continue
		}
		if item = maps.Clone(item); path == ports && item["PublishMode"] == nil { // normal forms lack it
			item["PublishMode"] = defaults[ports+"[]PublishMode"]
		}
		out = append(out, listed([]object{item}, fields)+" "+details(item, fields))
	}
	return strings.Join(out, ", ")
}

// details returns an item as JSON, without some fields.
func details(item object, without []string) string {
	rest := as[object](item)
	for _, field := range without {
		set(rest, field, nil)
	}
	if get(rest, "File.Mode") != nil {
		set(rest, "File.Mode", fmt.Sprintf("%04o", int(amount(rest, "File.Mode"))))
	}
	return codec.JSON(rest)
}

// written returns a value of the API as it is written in an argument of the type of like.
func written(like, v any) cty.Value {
	n, _ := v.(float64)
	switch like.(type) {
	case duration:
		return cty.StringVal(time.Duration(n).String())
	case size:
		return cty.StringVal(providers.Megabytes(n / (1 << 20)))
	case cores:
		return cty.MustParseNumberVal(strconv.FormatFloat(n/1e9, 'f', -1, 64))
	}
	var out ctyjson.SimpleJSONValue
	_ = out.UnmarshalJSON([]byte(codec.JSON(v))) // it takes all JSON
	return out.Value
}
