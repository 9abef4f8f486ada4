// Package message has the messages of Mesos (include/mesos/mesos.proto and v1/), as flags, requests
// and answers have them in JSON, with the fields that are used here. It sends nothing: masters are
// asked through package operator, and offers come to package scheduler. It must not import other
// packages of providers/mesos than amount. Start reading at Resource.
package message

import (
	"encoding/json"
	"strings"

	"github.com/clusterform/clusterform/providers/mesos/amount"
)

// Resource is a resource of an agent, an offer or a task. Versions before 1.4 use Reservation and
// Role, later ones Reservations. A task must name a resource as the offer did.
type Resource struct {
	Name         string          `json:"name"`
	Type         string          `json:"type"`
	Role         string          `json:"role,omitempty"`
	Scalar       *Scalar         `json:"scalar,omitempty"`
	Ranges       *ranges         `json:"ranges,omitempty"`
	Set          *set            `json:"set,omitempty"`
	Disk         *Disk           `json:"disk,omitempty"`
	Reservation  *Reservation    `json:"reservation,omitempty"`
	Reservations []Reservation   `json:"reservations,omitempty"`
	Allocation   json.RawMessage `json:"allocation_info,omitempty"`
	Revocable    json.RawMessage `json:"revocable,omitempty"`
}

type (
	Scalar struct {
		Value float64 `json:"value"`
	}
	ranges struct {
		Range []span `json:"range"`
	}
	span struct {
		Begin uint64 `json:"begin"`
		End   uint64 `json:"end"`
	}
	set struct {
		Item []string `json:"item"`
	}
	Disk struct {
		Persistence *Persistence `json:"persistence,omitempty"`
		Volume      *Volume      `json:"volume,omitempty"`
		Source      *Source      `json:"source,omitempty"`
	}
	Persistence struct {
		ID        string `json:"id"`
		Principal string `json:"principal,omitempty"`
	}
	Volume struct {
		ContainerPath string `json:"container_path"`
		Mode          string `json:"mode"`
	}
	Source struct {
		Type  string `json:"type"`
		Mount *Root  `json:"mount,omitempty"`
		Path  *Root  `json:"path,omitempty"`
	}
	Root struct {
		Root string `json:"root"`
	}
	// Reservation has Type and Role in Reservations only.
	Reservation struct {
		Type      string  `json:"type,omitempty"`
		Role      string  `json:"role,omitempty"`
		Principal string  `json:"principal,omitempty"`
		Labels    *Labels `json:"labels,omitempty"`
	}
	Labels struct {
		Labels []Label `json:"labels,omitempty"`
	}
	Label struct {
		Key   string `json:"key"`
		Value string `json:"value"`
	}
)

// Put sets the amount of the resource.
func (r *Resource) Put(v amount.Value) {
	switch v.Kind {
	case amount.Scalar:
		r.Type, r.Scalar = "SCALAR", &Scalar{v.Scalar}
	case amount.Ranges:
		r.Type, r.Ranges = "RANGES", &ranges{}
		for _, x := range v.Ranges {
			r.Ranges.Range = append(r.Ranges.Range, span{x[0], x[1]})
		}
	case amount.Set:
		r.Type, r.Set = "SET", &set{v.Set}
	}
}

// Amount returns the amount of the resource; none if its type and its fields don't match.
func (r *Resource) Amount() amount.Value {
	switch {
	case r.Type == "SCALAR" && r.Scalar != nil:
		return amount.Value{Kind: amount.Scalar, Scalar: r.Scalar.Value}
	case r.Type == "RANGES" && r.Ranges != nil:
		v := amount.Value{Kind: amount.Ranges}
		for _, x := range r.Ranges.Range {
			v.Ranges = append(v.Ranges, [2]uint64{x.Begin, x.End})
		}
		v.Ranges = amount.Joined(v.Ranges)
		return v
	case r.Type == "SET" && r.Set != nil:
		return amount.SetOf(r.Set.Item)
	}
	return amount.Value{}
}

// Volume returns the id of the persistent volume that the resource is, "" for others.
func (r *Resource) Volume() string {
	if r.Disk == nil || r.Disk.Persistence == nil {
		return ""
	}
	return r.Disk.Persistence.ID
}

// reservedFor returns the role for which the resource is reserved, "" for none.
func (r *Resource) reservedFor() string {
	role := r.Role
	if n := len(r.Reservations); n > 0 {
		role = r.Reservations[n-1].Role
	}
	if role == "*" {
		return ""
	}
	return role
}

// Key tells resources apart that an agent does not add up: by name, role and disk,
// as in disk(prod) at /data/1.
func (r *Resource) Key() string {
	var key strings.Builder
	key.WriteString(r.Name)
	if role := r.reservedFor(); role != "" {
		key.WriteString("(" + role + ")")
	}
	if r.Disk != nil && r.Disk.Source != nil {
		for _, root := range []*Root{r.Disk.Source.Mount, r.Disk.Source.Path} {
			if root != nil {
				key.WriteString(" at " + root.Root)
			}
		}
	}
	return key.String()
}

// ParseResources reads the flag resources.
func ParseResources(s string) map[string]amount.Value {
	out := ParsePairs(s)
	for name, v := range out { // "cpus(*)" is "cpus"
		if bare, ok := strings.CutSuffix(name, "(*)"); ok {
			delete(out, name)
			out[bare] = v
		}
	}
	return out
}

// ParsePairs reads name:value;name:value, the form of both flags. The flag resources may also be
// JSON; if that can't be read, it counts as one value.
func ParsePairs(s string) map[string]amount.Value {
	out := map[string]amount.Value{}
	if strings.HasPrefix(strings.TrimSpace(s), "[") {
		if read := fromJSON(s); read != nil {
			return read
		}
		out["resources"] = amount.Value{Kind: amount.Text, Text: strings.TrimSpace(s)}
		return out
	}
	for pair := range strings.SplitSeq(s, ";") {
		name, value, ok := strings.Cut(strings.TrimSpace(pair), ":")
		if ok {
			out[strings.TrimSpace(name)] = amount.Parse(strings.TrimSpace(value))
		}
	}
	return out
}

// fromJSON reads resources that are written as JSON; nil if text isn't that.
func fromJSON(text string) map[string]amount.Value {
	var list []Resource
	if json.Unmarshal([]byte(text), &list) != nil {
		return nil
	}
	out := map[string]amount.Value{}
	for _, r := range list {
		v := r.Amount()
		if v.Kind == 0 {
			return nil
		}
		v = amount.Plus(out[r.Key()], v)
		v.Text = v.Show()
		out[r.Key()] = v
	}
	return out
}

// BareName is the name of a resource without its role and its disk.
func BareName(key string) string {
	name, _, _ := strings.Cut(key, " at ")
	name, _, _ = strings.Cut(name, "(")
	return name
}

// LastPort returns the highest port among some resources, 0 if there is none.
func LastPort(list []Resource) (port uint64) {
	for _, r := range list {
		if r.Name == "ports" && r.Ranges != nil {
			for _, s := range r.Ranges.Range {
				port = max(port, s.End)
			}
		}
	}
	return port
}
