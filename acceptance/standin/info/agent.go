package info

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"sort"
	"strings"
)

// Resource is one entry of --resources. Role is empty for the default role.
type Resource struct {
	Name string `json:"name"`
	Value
	Role string `json:"role,omitempty"`
	Disk *Disk  `json:"-"` // of the agent alone
}

// Attribute is one entry of --attributes.
type Attribute struct {
	Name string `json:"name"`
	Value
}

// ID is how messages wrap an identifier.
type ID struct {
	Value string `json:"value"`
}

// Agent is what an agent keeps in slave.info and sends to the master, in the
// field order of the operator API.
type Agent struct {
	Hostname   string          `json:"hostname"`
	Port       int             `json:"port"`
	Resources  []Resource      `json:"resources,omitempty"`
	Attributes []Attribute     `json:"attributes,omitempty"`
	Domain     json.RawMessage `json:"domain,omitempty"`
	ID         *ID             `json:"id,omitempty"`
	Checkpoint bool            `json:"checkpoint,omitempty"`
}

// ParseAttributes reads name:value;name:value. The error is the text with which
// the agent aborts.
func ParseAttributes(s string) ([]Attribute, error) {
	var out []Attribute
	for _, token := range strings.FieldsFunc(s, func(r rune) bool { return r == ';' || r == '\n' }) {
		name, value, ok := strings.Cut(token, ":")
		v, err := parseValue(value)
		if !ok || name == "" || value == "" || err != nil {
			return nil, Says("Invalid attribute key:value pair '%s'", token)
		}
		out = append(out, Attribute{strings.TrimSpace(name), v})
	}
	return out, nil
}

// ParseResources reads name(role):value;… or a JSON array of resources; role is
// the --default_role of entries without one.
func ParseResources(s, role string) ([]Resource, error) {
	if strings.HasPrefix(strings.TrimSpace(s), "[") {
		return parseJSONResources(s, role)
	}
	var out []Resource
	for _, token := range strings.FieldsFunc(s, func(r rune) bool { return r == ';' }) {
		pair := strings.FieldsFunc(token, func(r rune) bool { return r == ':' })
		if len(pair) != 2 {
			return nil, Says("Bad value for resources, missing or extra ':' in %s", token)
		}
		name, in := pair[0], role
		if i := strings.IndexByte(name, '('); i >= 0 {
			j := strings.IndexByte(name, ')')
			if j < i {
				return nil, Says("Bad value for resources, mismatched parentheses in %s", token)
			}
			name, in = strings.TrimSpace(name[:i]), strings.TrimSpace(name[i+1:j])
		}
		v, err := parseValue(pair[1])
		if err == nil && v.Kind == Text {
			err = Says("Bad type for resource %s value %s type TEXT", name, strings.TrimSpace(pair[1]))
		}
		if err != nil {
			return nil, err
		}
		out = add(out, Resource{Name: strings.TrimSpace(name), Value: v, Role: unstar(in)})
	}
	return out, nil
}

func parseJSONResources(s, role string) ([]Resource, error) {
	var in []struct {
		Resource
		Reservations []struct{ Role string }
		Disk         *Disk
	}
	if err := json.Unmarshal([]byte(s), &in); err != nil {
		return nil, Says("Some JSON resources were not formatted properly: %s", err)
	}
	var out []Resource
	for _, r := range in {
		if n := len(r.Reservations); n > 0 && r.Role == "" {
			r.Role = r.Reservations[n-1].Role
		}
		if r.Role == "" {
			r.Role = role
		}
		r.Role, r.Resource.Disk = unstar(r.Role), r.Disk
		out = add(out, r.Resource)
	}
	return out, nil
}

func unstar(role string) string {
	if role == "*" {
		return ""
	}
	return role
}

// addsTo reports whether two resources differ in their amounts alone.
func (r Resource) addsTo(o Resource) bool {
	return r.Name == o.Name && r.Role == o.Role && r.Kind == o.Kind && r.Disk.root() == o.Disk.root()
}

// add sums up scalars and joins ranges of one name and role.
func add(list []Resource, r Resource) []Resource {
	for i := range list {
		if !r.addsTo(list[i]) {
			continue
		}
		switch r.Kind {
		case Scalar:
			list[i].Scalar = &ScalarOf{list[i].Scalar.Value + r.Scalar.Value}
		case Ranges:
			list[i].Ranges = &RangesOf{merge(append(append([]Range(nil), list[i].Ranges.Range...), r.Ranges.Range...))}
		case SetOf:
			list[i].Set = &Items{append(append([]string(nil), list[i].Set.Item...), r.Set.Item...)}
		}
		return list
	}
	return append(list, r)
}

// Field is one member of a JSON object whose order matters.
type Field struct {
	Name  string
	Value any
}

// Object is a JSON object that keeps the order of its members.
type Object []Field

func (o Object) MarshalJSON() ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b) // its newlines mean nothing in JSON
	enc.SetEscapeHTML(false)
	b.WriteByte('{')
	for i, f := range o {
		if i > 0 {
			b.WriteByte(',')
		}
		if err := enc.Encode(f.Name); err != nil {
			return nil, err
		}
		b.WriteByte(':')
		if err := enc.Encode(f.Value); err != nil {
			return nil, err
		}
	}
	b.WriteByte('}')
	return b.Bytes(), nil
}

// Summary is the short form of resources in /state: the four well-known scalars
// always, the others when there are any.
func Summary(rs []Resource) Object {
	sum := map[string]Number{}
	other := Object{}
	for _, r := range rs {
		switch {
		case r.Kind == Scalar:
			sum[r.Name] += r.Scalar.Value
		default:
			other = append(other, Field{r.Name, r.Value.String()})
		}
	}
	out := Object{}
	for _, n := range []string{"disk", "mem", "gpus", "cpus"} {
		out = append(out, Field{n, sum[n]})
		delete(sum, n)
	}
	for _, n := range slices.Sorted(maps.Keys(sum)) {
		out = append(out, Field{n, sum[n]})
	}
	return append(out, other...)
}

// Total returns the sum of a scalar over all roles.
func Total(rs []Resource, name string) float64 {
	var t float64
	for _, r := range rs {
		if r.Name == name && r.Kind == Scalar {
			t += float64(r.Scalar.Value)
		}
	}
	return t
}

// AttributeMap is the form of attributes in /state.
func AttributeMap(as []Attribute) Object {
	out := Object{}
	for _, a := range as {
		if a.Kind == Scalar {
			out = append(out, Field{a.Name, a.Scalar.Value})
			continue
		}
		out = append(out, Field{a.Name, a.Value.String()})
	}
	return out
}

// same compares without regard to order, as Mesos compares resources and
// attributes.
func same[T any](a, b []T, key func(T) string) bool {
	if len(a) != len(b) {
		return false
	}
	x, y := append([]T(nil), a...), append([]T(nil), b...)
	sort.Slice(x, func(i, j int) bool { return key(x[i]) < key(x[j]) })
	sort.Slice(y, func(i, j int) bool { return key(y[i]) < key(y[j]) })
	return reflect.DeepEqual(x, y)
}
