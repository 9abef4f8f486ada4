package cluster

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/amount"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// diskBlock is a disk that an agent offers beside that of its work_dir (Mesos
// docs/multiple-disk.md).
type diskBlock struct {
	Path  string                         `cf:",label"`
	Range diag.Range                     `cf:",range"`
	Kind  providers.Attr[string]         `cf:"kind" doc:"mount (default): its own file system, used by one volume as a whole; path: a directory that several volumes share"`
	Size  providers.Attr[providers.Size] `cf:"size,required" doc:"disk space to offer"`
	Role  providers.Attr[string]         `cf:"role" doc:"role that the disk is reserved for; default: all"`
}

// setAside splits the key of a declared resource, such as cpus(web), into its name and the role
// that it is reserved for, if any.
func setAside(key string) (name, role string) {
	name, role, _ = strings.Cut(strings.TrimSuffix(key, ")"), "(")
	return name, role
}

// ToAll returns the declared resources that aren't reserved for a role.
func (g *Group) ToAll() map[string]string {
	out := map[string]string{}
	for key, v := range g.resources {
		name, role := setAside(key)
		if role = cmp.Or(role, g.Flags["default_role"].Value); role == "" || role == "*" {
			out[name] = v
		} else if out[name] == "" {
			out[name] = "0"
		}
	}
	return out
}

// roles returns the roles of all resources of the agents, including those that they measure.
func (g *Group) roles() []string {
	usual := cmp.Or(g.Flags["default_role"].Value, "*")
	roles := providers.Map(g.disks, func(d diskBlock) string { return cmp.Or(d.Role.V, usual) })
	measured := map[string]bool{"cpus": true, "mem": true, "disk": len(g.disks) == 0, "ports": true}
	for key := range g.resources {
		name, role := setAside(key)
		roles, measured[name] = append(roles, cmp.Or(role, usual)), false
	}
	if slices.Contains(slices.Collect(maps.Values(measured)), true) {
		roles = append(roles, usual)
	}
	return providers.SortedSet(roles)
}

// checkOffer checks the disks of a group of agents, and whose their resources are.
func (c *Cluster) checkOffer(a *agentsBlock) diag.List {
	var ds diag.List
	errorf := func(at diag.Range, summary, detail string, args ...any) {
		ds = append(ds, diag.Errorf(at, summary, detail, args...)...)
	}
	seen := map[string]bool{}
	for _, d := range a.Disks {
		switch {
		case !release.SeveralDisks.In(c.Version):
			errorf(d.Range, "Disk of a later version", "Agents offer several disks since Mesos 0.27.0; these run %s.", c.Version)
		case !plainPath(d.Path) || d.Path == "/":
			errorf(d.Range, "Path is not absolute", "The label of a disk must be the directory where it is mounted, such as disk \"/data/1\"; this is %q.", d.Path)
		case seen[d.Path]:
			errorf(d.Range, "Disk declared twice", "There is another disk %q in this block.", d.Path)
		case d.Kind.Set && d.Kind.V != "mount" && d.Kind.V != "path":
			errorf(d.Kind.At, "Unknown kind of disk", "kind must be \"mount\" (a file system used by one volume as a whole) or \"path\" (a directory that several volumes share); this is %q.", d.Kind.V)
		case d.Size.V < 1<<20:
			errorf(d.Size.At, "Invalid resource amount", "Disks are counted in megabytes; this is less than one.")
		case d.Role.Set && !amount.IsRole(d.Role.V):
			errorf(d.Role.At, "Invalid role name", "%s", amount.RoleProblem(d.Role.V))
		}
		seen[d.Path] = true
	}
	keys := slices.Sorted(maps.Keys(a.Resources.V))
	if i := slices.IndexFunc(keys, func(k string) bool { return strings.Contains(k, "/") }); i >= 0 && !release.NestedRoles.In(c.Version) {
		errorf(a.Resources.Item(keys[i]), "Role of a later version", "Hierarchical roles need Mesos 1.4.0; %s doesn't accept the slash in %q.", c.Version, keys[i])
	}
	if _, root := a.Resources.V["disk"]; len(a.Disks) > 0 && !root {
		ds = append(ds, diag.Warnf(a.Disks[0].Range, "No disk is offered for sandboxes", "An agent with declared disks doesn't measure the disk of its work_dir, so no task could request disk space for its sandbox. Declare it: resources = { disk = \"20GB\" }.")...)
	}
	return ds
}

// pairs is a flag that consists of many pairs, resources or attributes. It is written as files in a
// directory with its name, or as one text where files can't represent it.
type pairs struct {
	files map[string]string
	text  string
}

// inPairs uses files unless a name can't be a file name, such as one with a nested role, or some
// start wrappers of the packages would read it as a pattern.
func inPairs(m map[string]string) pairs {
	if !slices.ContainsFunc(slices.Sorted(maps.Keys(m)), func(k string) bool { return strings.ContainsAny(k, "/*") }) {
		return pairs{files: m}
	}
	return pairs{m, joined(m)}
}

// joined is what the start wrapper makes of such a directory.
func joined(m map[string]string) string {
	return strings.Join(providers.Map(slices.Sorted(maps.Keys(m)), func(k string) string { return k + ":" + m[k] }), ";")
}

// offered is the flag resources. Disks need JSON.
func (g *Group) offered() pairs {
	if len(g.disks) > 0 {
		return pairs{g.resources, g.offeredJSON()}
	}
	return inPairs(g.resources)
}

func (g *Group) offeredJSON() string {
	list := []message.Resource{}
	for _, k := range slices.Sorted(maps.Keys(g.resources)) {
		r := message.Resource{}
		r.Name, r.Role = setAside(k)
		r.Put(amount.Parse(g.resources[k]))
		list = append(list, r)
	}
	for _, d := range g.disks {
		r := message.Resource{Name: "disk", Role: d.Role.V}
		r.Put(amount.Value{Kind: amount.Scalar, Scalar: float64(int64(d.Size.V) >> 20)})
		source := &message.Source{Type: "MOUNT", Mount: &message.Root{Root: d.Path}}
		if d.Kind.V == "path" {
			source = &message.Source{Type: "PATH", Path: &message.Root{Root: d.Path}}
		}
		r.Disk = &message.Disk{Source: source}
		list = append(list, r)
	}
	return operator.Compact(list)
}

// OfferedTo returns a role whose frameworks get CPUs and memory of these agents: any role if some
// of both isn't reserved, otherwise one for which both are reserved.
func (g *Group) OfferedTo() string {
	const all = "*"
	of := func(name string) (roles []string) {
		for key := range g.resources {
			if bare, role := setAside(key); bare == name {
				roles = append(roles, cmp.Or(role, g.Flags["default_role"].Value, all))
			}
		}
		if roles == nil { // measured
			roles = []string{cmp.Or(g.Flags["default_role"].Value, all)}
		}
		slices.Sort(roles) // "*" comes first
		return roles
	}
	mem := of("mem")
	for _, role := range of("cpus") {
		if slices.Contains(mem, role) {
			return role
		}
	}
	return all
}
