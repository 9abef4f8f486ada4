package definition

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// Describer takes a definition apart into the settings that other platforms judge; see app.Kind.Describe. Its methods
// remove from the definition what they describe.
type Describer struct {
	*Writer
	Settings []app.Setting
}

// Add adds the field at a path as a feature.
func (d *Describer) Add(path string, f app.Feature, key string, value any) {
	d.Settings = append(d.Settings, app.Setting{Name: strings.TrimPrefix(path, d.Root+"."), At: d.At(path),
		Feature: f, Key: key, Value: value})
}

// Common adds a setting that all platforms have an argument or a block for.
func (d *Describer) Common(path string, write func(b *providers.Body, at string)) {
	var b providers.Body
	write(&b, "")
	if setPlace(&b, d.At(path)); len(b.Attrs)+len(b.Blocks) > 0 {
		d.Add(path, "", "", nil)
		d.Settings[len(d.Settings)-1].Common = b
	}
}

func setPlace(b *providers.Body, at diag.Range) {
	b.Range = at
	for name, a := range b.Attrs {
		b.Attrs[name] = providers.Value{Value: a.Value, At: at}
	}
	for i := range b.Blocks {
		setPlace(&b.Blocks[i].Body, at)
	}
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
		if d.Root != "" && field != "labels" {
			path = d.Root + "." + field
		}
		d.Common(path, func(b *providers.Body, at string) {
			own := JSON{field: Take(d.Def, path)}
			(&Reader{Def: own, Body: b, At: at}).Task()
			Place(d.Def, path, own["env"])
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
	for i, v := range Objects(Take(d.Def, list)) {
		host, _ := v["hostPath"].(string)
		switch path := fmt.Sprintf("%s[%d]", list, i); {
		case v["persistent"] != nil:
			d.Add(path, app.Persistent, "", nil)
		case v["external"] != nil:
			d.Add(path, app.ExternalVolume, "", nil)
		case v["secret"] != nil:
			d.Add(path, app.StoredSecret, "", nil)
		case !strings.HasPrefix(host, "/"): // in the sandbox
			d.Add(path, "", "", nil)
		default:
			d.Common(path, func(b *providers.Body, at string) {
				var volume providers.Body
				if volume.SetText("host", host, at); v["mode"] == "RO" {
					volume.Set("read_only", cty.True, at)
				}
				inside, _ := v["containerPath"].(string)
				b.Block("volume", volume, inside)
			})
		}
	}
}

// Networks describes the list of networks at a path. Other modes than container are a matter of ports.
func (d *Describer) Networks(list string) {
	for i, n := range Objects(Take(d.Def, list)) {
		if name, _ := n["name"].(string); n["mode"] == nil || n["mode"] == "container" {
			d.Add(fmt.Sprintf("%s[%d]", list, i), app.Network, "", name)
		}
	}
}

// options are the parameters of docker run that are features.
var options = map[string]app.Feature{"user": app.User, "cap-add": app.Capability}

// Parameters describes the list of Docker's parameters at a path.
func (d *Describer) Parameters(list string) {
	for i, p := range Objects(Take(d.Def, list)) {
		key, _ := p["key"].(string)
		d.Add(fmt.Sprintf("%s[%d]", list, i), cmp.Or(options[key], app.EngineOption), key, p["value"])
	}
}

// operators has the features of constraints: for an attribute, and for the host name.
var operators = map[string][2]app.Feature{
	"UNIQUE":   {app.PerAttribute, app.PerHost},
	"MAX_PER":  {app.PerAttribute, app.PerHost},
	"IS":       {app.AttributeIs, app.OnHost},
	"EQ":       {app.AttributeIs, app.OnHost},
	"CLUSTER":  {app.AttributeIs, app.OnHost},
	"LIKE":     {app.AttributeIs, app.OnHost},
	"UNLIKE":   {app.AttributeIsNot, app.NotOnHost},
	"GROUP_BY": {app.Spread, app.SpreadHosts},
}

var plainName = regexp.MustCompile(`^[\w.-]+$`)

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
