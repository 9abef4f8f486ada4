package plan

import (
	"slices"
	"strings"
)

// MemberRef is how to reach a member without its block.
type MemberRef struct {
	Address string `json:"address"`
	Port    int    `json:"port,omitempty"`
	User    string `json:"user,omitempty"`
	Sudo    bool   `json:"sudo,omitempty"`
	// Groups are the names of the groups that it is a member of, sorted and separated by
	// commas. They tell which group a host left while it was unreachable.
	Groups string `json:"groups,omitempty"`
	// From is the variable whose from block gave the host; "" if the configuration itself names it.
	From string `json:"from,omitempty"`
}

// In returns the member with further groups.
func (m MemberRef) In(groups ...string) MemberRef {
	all := append(m.GroupNames(), groups...)
	slices.Sort(all)
	m.Groups = strings.Join(slices.Compact(all), ",")
	return m
}

func (m MemberRef) GroupNames() []string {
	return strings.FieldsFunc(m.Groups, func(r rune) bool { return r == ',' })
}

// Endpoint is where a member is reached.
func (m MemberRef) Endpoint() MemberRef { return MemberRef{Address: m.Address, Port: m.Port} }
