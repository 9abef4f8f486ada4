package table

import (
	"bytes"
	"encoding/json"
	"slices"
)

// Table has the routes of route blocks.
type Table []Route

// row is a route in a file. Earlier followers know neither labels of back ends nor guards, and skip
// unknown fields. So a route that depends on them is in Limited, and the row itself admits no client.
type row struct {
	Route
	Limited *Route `json:"limited,omitempty"`
}

// nobody is a network without clients.
const nobody = "0.0.0.0/32"

func rowOf(r Route) row {
	if r.Login == nil && !slices.ContainsFunc(r.Backends, func(b Backend) bool { return b.Labels != nil }) {
		return row{Route: r}
	}
	closed := Route{Hosts: r.Hosts, Paths: r.Paths, Listen: r.Listen, TCP: r.TCP, Allow: []string{nobody},
		Backends: WithoutLabels(r.Backends)}
	return row{closed, &r}
}

// Text has one route a line.
func (t Table) Text() []byte {
	var lines [][]byte
	for _, r := range t {
		text, _ := json.Marshal(rowOf(r)) // strings and numbers only
		lines = append(lines, append([]byte("\n"), text...))
	}
	return slices.Concat([]byte("["), bytes.Join(lines, []byte(",")), []byte("\n]\n"))
}

// Sensitive reports whether it has logins, or labels, which may have some.
func (t Table) Sensitive() bool {
	return slices.ContainsFunc(t, func(r Route) bool { return rowOf(r).Limited != nil })
}

func (t Table) MarshalJSON() ([]byte, error) { return t.Text(), nil }

func (t *Table) UnmarshalJSON(text []byte) error {
	var rows []row
	if err := json.Unmarshal(text, &rows); err != nil {
		return err
	}
	*t = nil
	for _, r := range rows {
		if r.Limited != nil {
			r.Route = *r.Limited
		}
		*t = append(*t, r.Route)
	}
	return nil
}

// WithoutLabels returns back ends as everybody may see them.
func WithoutLabels(backends []Backend) []Backend {
	backends = slices.Clone(backends)
	for i := range backends {
		backends[i].Labels = nil
	}
	return backends
}

// Protections returns the addresses of the protected routes, with nothing but their protections.
func (t Table) Protections() (out Table) {
	for _, r := range t {
		if r.Protections() != nil {
			out = append(out, Route{Hosts: r.Hosts, Paths: r.Paths, Listen: r.Listen, TCP: r.TCP, OpenPort: r.OpenPort,
				Login: r.Login, Allow: r.Allow, HTTPSOnly: r.HTTPSOnly})
		}
	}
	return out
}

// Protected returns the table with the protections of the coming routes that share an address with its own.
func (t Table) Protected(coming Table) Table {
	byAddress := map[string]Route{}
	for _, r := range coming {
		for _, address := range r.Addresses() {
			byAddress[address] = r
		}
	}
	t = slices.Clone(t)
	for i := range t {
		r := &t[i]
		for _, address := range r.Addresses() {
			next := byAddress[address]
			if len(next.Allow) > 0 {
				r.Allow = next.Allow
			}
			if next.Login != nil && !r.TCP {
				r.Login, r.OpenPort = next.Login, next.OpenPort
			}
			r.HTTPSOnly = r.HTTPSOnly || next.HTTPSOnly && len(r.Hosts) > 0
		}
	}
	return t
}
