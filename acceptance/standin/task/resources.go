package task

import (
	"encoding/json"
	"math"
	"reflect"
	"slices"

	"github.com/clusterform/clusterform/acceptance/standin/info"
)

// Resource is a resource in an offer or of a task. Role is the role for which it is reserved;
// frameworks that support Reservations get these instead. Allocation is the role that it was
// given to.
type Resource struct {
	Name string `json:"name"`
	info.Value
	Role         string          `json:"role,omitempty"`
	Allocation   *Allocation     `json:"allocation_info,omitempty"`
	Reservation  *Reserved       `json:"reservation,omitempty"`
	Reservations []Reserved      `json:"reservations,omitempty"`
	Disk         json.RawMessage `json:"disk,omitempty"`
}

// Allocation names a role.
type Allocation struct {
	Role string `json:"role"`
}

// Reserved is one level of reservation.
type Reserved struct {
	Type      string          `json:"type,omitempty"`
	Role      string          `json:"role,omitempty"`
	Principal string          `json:"principal,omitempty"`
	Labels    json.RawMessage `json:"labels,omitempty"`
}

// For is the role for which a resource is reserved, "" for none.
func (r Resource) For() string {
	if n := len(r.Reservations); n > 0 {
		return r.Reservations[n-1].Role
	}
	if r.Role == "*" {
		return ""
	}
	return r.Role
}

// Dynamic reports whether a resource was reserved while its agent ran.
func (r Resource) Dynamic() bool {
	return len(r.Reservations) > 0 && r.Reservations[0].Type == "DYNAMIC"
}

// Volume is the id of a persistent volume, "" for none.
func (r Resource) Volume() string {
	var disk struct {
		Persistence struct {
			ID string `json:"id"`
		} `json:"persistence"`
	}
	_ = json.Unmarshal(r.Disk, &disk) // no disk info is no volume
	return disk.Persistence.ID
}

// same reports whether two resources add up. Labels are compared as they were written.
func (r Resource) same(o Resource) bool {
	if len(r.Reservations) > 0 && len(o.Reservations) > 0 && !reflect.DeepEqual(r.Reservations, o.Reservations) {
		return false
	}
	return r.Name == o.Name && r.Kind == o.Kind && r.For() == o.For() && r.Volume() == o.Volume()
}

// Subtract takes resources out of a list; false means that the list does not
// hold them.
func Subtract(list, minus []Resource) ([]Resource, bool) {
	out := slices.Clone(list)
	for _, m := range minus {
		if !m.Readable() {
			return list, false
		}
		if m.None() {
			continue
		}
		at := slices.IndexFunc(out, func(r Resource) bool {
			_, ok := r.Minus(m.Value)
			return ok && r.same(m)
		})
		if at < 0 {
			return list, false
		}
		left, _ := out[at].Minus(m.Value)
		if left.Kind == info.Scalar {
			// Mesos counts scalars in thousandths.
			left.Scalar = &info.ScalarOf{Value: info.Number(math.Round(float64(left.Scalar.Value)*1000) / 1000)}
		}
		if out[at].Value = left; left.None() {
			out = slices.Delete(out, at, at+1)
		}
	}
	return out, true
}

// Sum adds up resources of the same kind.
func Sum(lists ...[]Resource) []Resource {
	out := []Resource{}
	for _, list := range lists {
		for _, r := range list {
			if at := slices.IndexFunc(out, r.same); at >= 0 && r.Readable() {
				out[at].Value = out[at].Plus(r.Value)
				continue
			}
			out = append(out, r)
		}
	}
	return out
}

// Scalar is the sum of one resource.
func Scalar(list []Resource, name string) float64 { return info.Total(Plain(list), name) }

// Plain drops everything but name, value and role.
func Plain(list []Resource) []info.Resource {
	out := []info.Resource{}
	for _, r := range list {
		if r.Readable() {
			out = append(out, info.Resource{Name: r.Name, Value: r.Value, Role: r.For()})
		}
	}
	return out
}
