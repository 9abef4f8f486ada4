package acl

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// Need is a right that a client of the masters needs.
type Need struct {
	Principal string // "" for a client that hasn't authenticated
	Action    string
	Object    string // "" for all
	To        string // what the client does with it: "drain agents"
	// Optional rights are needed only for some changes or checks, so a cluster runs without them.
	Optional bool
}

// Remedy is a sentence with the rule that grants the right.
func (n Need) Remedy() string {
	return fmt.Sprintf("Add a block acl %q with principals = %s and %s = %s, before other rules of that action.",
		n.Action, entity([]string{n.Principal}), Object(n.Action), entity([]string{n.Object}))
}

// Rules are those of a cluster's masters. The zero value allows everything.
type Rules struct {
	Blocks     []Block
	Permissive providers.Attr[bool]
	Version    *version.Version
}

// Allow reports whether the rules grant a right.
func (r Rules) Allow(n Need) bool {
	return Allows(r.Blocks, r.Permissive.Or(true), r.Version, n.Action, n.Principal, n.Object)
}

// AllowAny reports whether the rules let a principal do something to at least one object.
func (r Rules) AllowAny(principal, action string) bool {
	objects := []string{""} // one that no rule names
	for _, b := range r.Blocks {
		objects = append(objects, b.objects()[Object(action)].V.Values...)
	}
	return slices.ContainsFunc(objects, func(object string) bool {
		return r.Allow(Need{Principal: principal, Action: action, Object: object})
	})
}

// place returns where the configuration forbids an action.
func (r Rules) place(action string) diag.Range {
	if i := slices.IndexFunc(r.Blocks, func(b Block) bool { return b.Action == action }); i >= 0 {
		return r.Blocks[i].Range
	}
	return r.Permissive.At
}

// Check returns an error with the blocks that grant the missing rights of a client, and a warning
// with those for optional ones.
func (r Rules) Check(summary, client string, needs []Need) (ds diag.List) {
	var required, optional []Need
	for _, n := range needs {
		switch {
		case r.Allow(n):
		case n.Optional:
			optional = append(optional, n)
		default:
			required = append(required, n)
		}
	}
	const remedy = "Add these blocks, before other rules of the same action:\n\n%s"
	if len(required) > 0 {
		ds = diag.Errorf(r.place(required[0].Action), summary,
			"With these access rules, the masters would reject %s. "+remedy, client, blocks(required))
	}
	if len(optional) > 0 {
		ds = append(ds, diag.Warnf(r.place(optional[0].Action), summary,
			"These access rules deny rights that %s needs at times. "+remedy, client, blocks(optional))...)
	}
	return ds
}

// blocks writes one acl block for each action and principal.
func blocks(needs []Need) string {
	var out strings.Builder
	for len(needs) > 0 {
		first := needs[0]
		same := func(n Need) bool { return n.Action == first.Action && n.Principal == first.Principal }
		group := providers.Filter(needs, same)
		needs = slices.DeleteFunc(slices.Clone(needs), same)
		for _, to := range providers.SortedSet(providers.Map(group, func(n Need) string { return n.To })) {
			fmt.Fprintf(&out, "  # to %s\n", to)
		}
		object := Object(first.Action)
		width := max(len(object), len("principals"))
		fmt.Fprintf(&out, "  acl %q {\n", first.Action)
		fmt.Fprintf(&out, "    %-*s = %s\n", width, "principals", entity([]string{first.Principal}))
		fmt.Fprintf(&out, "    %-*s = %s\n  }\n", width, object,
			entity(providers.Map(group, func(n Need) string { return n.Object })))
	}
	return strings.TrimSuffix(out.String(), "\n")
}

// entity writes the values of a rule, of which "" stands for all.
func entity(values []string) string {
	if slices.Contains(values, "") {
		return `"ANY"`
	}
	return "[" + strings.Join(providers.Map(providers.SortedSet(values), strconv.Quote), ", ") + "]"
}
