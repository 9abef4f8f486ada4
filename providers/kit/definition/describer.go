package definition

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// Describer takes a definition apart into the settings that other platforms judge; see app.Kind.Describe. Its methods
// remove from the definition what they describe.
type Describer struct {
	*Writer
	// Own is the block of the app, the job or the container. What it says replaces the fields of the definition.
	Own      providers.Body
	Settings []app.Setting
	// Whole is a copy of the definition from before it is taken apart.
	Whole JSON
	// Below is the path of that definition in a larger one, with a dot after it.
	Below string
	// Spellings has, for the beginnings of paths, the others that the attribute json may have instead.
	Spellings map[string][]string
}

// Placed returns a setting with the name, the place and the value of the field at a path.
func (d *Describer) Placed(path string, s app.Setting) app.Setting {
	given, at := d.written(path)
	s.Name, s.At = strings.TrimPrefix(path, d.Root+"."), cmp.Or(s.At, at)
	if s.Given == nil {
		s.Given = given
	}
	return s
}

// AddAs adds the field at a path as a setting.
func (d *Describer) AddAs(path string, s app.Setting) {
	d.Settings = append(d.Settings, d.Placed(path, s))
}

// Work adds the field at a path as one that no other platform takes.
func (d *Describer) Work(path, says string, a app.Advice) {
	d.AddAs(path, app.Setting{}.Judged(app.Work(says, a)))
}

// Suspect is Work for something that is only guessed, so that plans and exports go on.
func (d *Describer) Suspect(path, says string, a app.Advice) {
	d.AddAs(path, app.Setting{Guess: true}.Judged(app.Work(says, a)))
}

// Add adds the field at a path as a feature.
func (d *Describer) Add(path string, f app.Feature, key string, value any) {
	d.AddAs(path, app.Setting{Feature: f, Key: key, Value: value})
}

// Common adds a setting that all platforms have an argument or a block for.
func (d *Describer) Common(path string, write func(b *providers.Body, at string)) {
	var s app.Setting
	if write(&s.Common, ""); len(s.Common.Attrs)+len(s.Common.Blocks) > 0 {
		d.AddAs(path, s)
	}
}

// Blocks returns those of a type in Own.
func (d *Describer) Blocks(typ string) []providers.NestedBlock {
	return providers.Filter(d.Own.Blocks, func(n providers.NestedBlock) bool { return n.Type == typ })
}

func (d *Describer) inRoot(field string) string { return strings.TrimPrefix(d.Root+"."+field, ".") }

// CommandLine returns the line for a shell, "" if the task has none.
func (d *Describer) CommandLine() string {
	own, _ := d.Own.Attrs["command"].Value.Unmark()
	if own.IsNull() {
		line, _ := Member(d.Def, strings.Fields(d.Root)...)["cmd"].(string)
		return line
	} else if own.Type() == cty.String {
		return own.AsString()
	}
	return ""
}

// Texts returns the command and the values of the variables, as one text.
func (d *Describer) Texts() string {
	command := Member(d.Def, strings.Fields(d.Root)...)["args"]
	if own := d.Own.Attrs["command"].Value; !own.IsNull() {
		command = decoded(own)
	}
	all := []string{d.CommandLine(), fmt.Sprint(command)}
	return strings.Join(append(all, slices.Sorted(maps.Values(d.Strings("env")))...), "\n")
}

// FieldWith returns the path of the variable that a pattern matches, unless it matches the command too.
func (d *Describer) FieldWith(pattern *lazy.Regexp) string {
	env := d.Strings("env")
	name, found := providers.First(slices.Sorted(maps.Keys(env)), func(name string) bool {
		return pattern.MatchString(env[name])
	})
	switch {
	case found && !pattern.MatchString(d.CommandLine()):
		return d.inRoot("env." + name)
	case d.CommandLine() == "" && !app.Sets(d.Own, "command"):
		return d.inRoot("args")
	}
	return d.inRoot("cmd")
}

// Strings returns the variables or the labels of the definition and of Own.
func (d *Describer) Strings(field string) map[string]string {
	all, out := JSON{}, map[string]string{}
	maps.Copy(all, Member(d.Def, strings.Split(d.inRoot(field), ".")...))
	if own := d.Own.Attrs[field].Value; !own.IsNull() {
		given, _ := decoded(own).(JSON)
		maps.Copy(all, given)
	}
	for name, v := range all {
		if _, refers := v.(JSON); !refers && v != nil {
			out[name] = fmt.Sprint(v)
		}
	}
	return out
}

// Argument describes a field that is an argument of all platforms.
func (d *Describer) Argument(path, name string) {
	if v := Take(d.Def, path); v != nil {
		d.Common(path, func(b *providers.Body, at string) { b.Set(name, ToCty(v), at) })
	}
}

// Task describes what Reader.Task reads. Variables that refer to secrets stay.
func (d *Describer) Task() {
	for _, field := range []string{"cmd", "args", "cpus", "mem", "env", "labels"} {
		path := field
		if field != "labels" {
			path = d.inRoot(field)
		}
		d.Common(path, func(b *providers.Body, at string) {
			own := JSON{field: Take(d.Def, path)}
			(&Reader{Def: own, Body: b, At: at}).Task()
			Place(d.Def, path, own["env"])
			d.placeEntries(b, field, path)
		})
	}
}

// Plain is a field that is one feature. Usual are the values, as JSON, that ask for nothing.
type Plain struct {
	Path    string
	Feature app.Feature
	Usual   string
}

// Plain describes the fields of a table.
func (d *Describer) Plain(rows []Plain) {
	for _, row := range rows {
		if v := Take(d.Def, row.Path); v != nil && !slices.Contains(strings.Fields(row.Usual), string(Encoded(v))) {
			if row.Feature == app.StopGrace {
				v = fmt.Sprint(v, "s")
			}
			d.Add(row.Path, row.Feature, "", v)
		}
	}
}

// Rest adds the fields of an object as settings that no other platform has.
func (d *Describer) Rest(name string) {
	rest, _ := Take(d.Def, name).(JSON)
	for _, field := range slices.Sorted(maps.Keys(rest)) {
		d.Add(name+"."+field, "", "", nil)
	}
}

// Volumes describes the list of volumes at a path.
func (d *Describer) Volumes(list string) {
	all := Objects(Take(d.Def, list))
	for i, v := range all {
		at := fmt.Sprintf("%s[%d]", list, i)
		host, _ := v["hostPath"].(string)
		inside, _ := v["containerPath"].(string)
		isSource := func(o JSON) bool { return o["persistent"] != nil && mounts(v, o) }
		switch {
		case v["external"] != nil:
			d.Add(at, app.ExternalVolume, "", nil)
		case v["secret"] != nil:
			d.Add(at, app.StoredSecret, "", nil)
		case v["persistent"] != nil:
			paths := PersistentPaths(all, v)
			d.Volume(at, paths[0], "", Member(v, "persistent"), v["mode"] == "RO", paths[1:]...)
		case path.IsAbs(host):
			d.Volume(at, inside, host, nil, v["mode"] == "RO")
		case !slices.ContainsFunc(all, isSource):
			d.Work(at, "It mounts a path of the sandbox, which no other platform does.",
				app.Advise("Remove the volume, and let the command use or link its path below $MESOS_SANDBOX."))
		case v["mode"] == "RO":
			d.AddAs(at, app.Setting{Fit: app.Differs, Says: "The task can write to the volume at each of its paths."})
		}
	}
}

// mounts reports whether an entry in a list of volumes mounts another one in the container.
func mounts(entry, source JSON) bool {
	name, _ := entry["hostPath"].(string)
	return name != "" && source["containerPath"] == name
}

// PersistentPaths returns the absolute paths at which a task has a persistent volume: those of the other entries
// that mount it, then its own in the sandbox.
func PersistentPaths(all []JSON, volume JSON) (paths []string) {
	entries := providers.Filter(all, func(entry JSON) bool { return mounts(entry, volume) })
	for _, entry := range append(entries, volume) {
		if inside, _ := entry["containerPath"].(string); !slices.Contains(paths, app.InTask(inside)) {
			paths = append(paths, app.InTask(inside))
		}
	}
	return paths
}

// Volume describes a volume that a task has at the path inside. It is a directory of the host, a persistent volume,
// or otherwise one that ends with the task.
func (d *Describer) Volume(at, inside, host string, persistent JSON, readOnly bool, aliases ...string) {
	if !path.IsAbs(inside) {
		inside = path.Join(app.Sandbox, inside)
	}
	var s app.Setting
	volume := hostVolume(host, readOnly)
	if megabytes, sized := persistent["size"].(float64); sized {
		volume.SetText("size", providers.Megabytes(megabytes), "")
		volume.SetList("aliases", aliases, "")
		if len(persistent) > 2 || persistent["type"] != "root" {
			s.Fit, s.Says = app.Differs, "Only the size of the volume counts there, not the kind of its disk."
		}
	}
	s.Common.Block("volume", volume, inside)
	d.AddAs(at, s)
}

func hostVolume(host string, readOnly bool) (b providers.Body) {
	if b.SetText("host", host, ""); readOnly {
		b.Set("read_only", cty.True, "")
	}
	return b
}

// Networks describes the list of networks at a path. Other modes than container are a matter of ports.
func (d *Describer) Networks(list string) {
	for i, n := range Objects(Take(d.Def, list)) {
		if name, _ := n["name"].(string); n["mode"] == nil || n["mode"] == "container" {
			d.Add(fmt.Sprintf("%s[%d]", list, i), app.Network, "", name)
		}
		if len(Member(n, "labels")) > 0 {
			d.Add(fmt.Sprintf("%s[%d].labels", list, i), "", "", nil)
		}
	}
}

// operators has the features of constraints: for an attribute, and for the host name.
var operators = map[string][2]app.Feature{
	"UNIQUE":   {app.PerAttribute, app.PerHost},
	"MAX_PER":  {app.PerAttribute, app.PerHost},
	"IS":       {app.AttributeIs, app.OnHost},
	"EQ":       {app.AttributeIs, app.OnHost},
	"EQUALS":   {app.AttributeIs, app.OnHost},
	"CLUSTER":  {app.AttributeIs, app.OnHost},
	"LIKE":     {app.AttributeIs, app.OnHost},
	"UNLIKE":   {app.AttributeIsNot, app.NotOnHost},
	"GROUP_BY": {app.Spread, app.SpreadHosts},
}

var plainName = lazy.Compile(`^[\w.-]+$`)

// Constraint adds a condition on agents.
func (d *Describer) Constraint(path, field, operator, operand string) {
	key, operator, value := strings.TrimPrefix(field, "@"), strings.ToUpper(operator), any(operand)
	f := operators[operator][0]
	if key == "hostname" {
		f = operators[operator][1]
	}
	switch {
	case f == app.PerHost || f == app.PerAttribute:
		n, _ := strconv.Atoi(operand)
		value = float64(max(1, n))
	case operator == "CLUSTER" && operand == "":
		f = app.Together
	case strings.HasSuffix(operator, "LIKE") && !plainName.MatchString(operand):
		f = app.HostPattern
	}
	d.Add(path, f, key, value)
}
