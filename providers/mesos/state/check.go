package state

import (
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/amount"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// check checks what the masters would refuse.
func (c Cluster) check(b Parts) diag.List {
	var ds diag.List
	errorf := func(at diag.Range, summary, detail string, args ...any) {
		ds = append(ds, diag.Errorf(at, summary, detail, args...)...)
	}
	if len(b.Roles)+len(b.Reservations) == 0 {
		return nil
	}
	first := diag.Range{}
	if len(b.Roles) > 0 {
		first = b.Roles[0].Range
	} else {
		first = b.Reservations[0].Range
	}
	if c.Closed && c.Operator == "" {
		errorf(first, "Operator credential is missing", "The masters accept changes only from authenticated clients (authenticate_http_readwrite). Set the credential that clusterform uses: authentication { operator = \"…\" }.")
	}
	seen := map[string]bool{}
	for _, r := range b.Roles {
		if seen[r.Role] {
			errorf(r.Range, "Role declared twice", "There is another role %q in this block; a role has one weight and one quota.", r.Role)
		}
		seen[r.Role] = true
		ds = append(ds, c.checkRole(r.Role, r.Range)...)
		if !r.Weight.Set && r.Quota == nil {
			errorf(r.Range, "Role without anything", "A role block needs a weight, a quota, or both. Roles themselves need no declaration.")
		}
		if r.Weight.Set {
			ds = append(ds, c.checkWeight(r)...)
		}
	}
	names := map[string]bool{}
	for _, r := range b.Reservations {
		if names[r.Name] {
			errorf(r.Range, "Reservation declared twice", "There is another reservation %q in this block; give the second another name.", r.Name)
		}
		names[r.Name] = true
	}
	return ds
}

func (c Cluster) checkRole(role string, at diag.Range) diag.List {
	if !amount.IsRole(role) {
		return diag.Errorf(at, "Invalid role name", "%s", amount.RoleProblem(role))
	}
	if strings.Contains(role, "/") && !release.NestedRoles.In(c.Version) {
		return diag.Errorf(at, "Role of a later version", "Hierarchical roles need Mesos 1.4.0; %s doesn't accept the slash in %q.", c.Version, role)
	}
	if list, ok := c.Flags["roles"]; ok {
		return CheckListed(role, list, at)
	}
	return nil
}

// CheckListed refuses a role that isn't in list, the value of the masters' flag roles.
func CheckListed(role, list string, at diag.Range) diag.List {
	known := providers.Map(strings.Split(list, ","), strings.TrimSpace)
	if role == "*" || slices.Contains(known, role) {
		return nil
	}
	return diag.Errorf(at, "Role isn't allowed by the masters", "The masters accept only the roles in their flag "+
		"roles, which doesn't include %q. Add it there, or remove the flag to allow all roles.%s",
		role, diag.DidYouMean(role, known))
}
