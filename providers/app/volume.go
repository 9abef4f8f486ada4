package app

import (
	"maps"
	"path"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/transfer"
)

// The values of a volume's argument data.
const (
	CopyData       = "copy"
	SharedData     = "shared"
	DisposableData = "disposable"
)

// Mount is a persistent volume or a directory of the host, as a platform reports it.
type Mount struct {
	Path string // in the task; see InTask
	Host string // the directory of the host; "" for a persistent volume
	Name string // of the persistent volume
}

// InTask returns the absolute path of a volume in a task.
func InTask(dir string) string {
	if path.IsAbs(dir) {
		return path.Clean(dir)
	}
	return path.Join(Sandbox, dir)
}

// Movable reports whether tasks may start on any host, without the files that the volume has now.
func (v Volume) Movable() bool { return v.Data.Set && !v.Copied() }

// Annotates reports whether the block only describes the data of a volume that a platform's own block declares.
func (v Volume) Annotates() bool { return !v.Host.Set && !v.Size.Set && (v.Data.Set || v.Node.Set) }

// Unmatched is the error for a volume that annotates nothing.
func (v Volume) Unmatched() diag.List {
	return diag.Errorf(v.Range, "Unknown volume", "The app has no persistent volume or directory of the host at %s. "+
		"Use the path that clusterform app check-move shows, or set host or size.", v.Path)
}

// Copied reports whether a move takes the files along.
func (v Volume) Copied() bool { return v.Data.V == CopyData }

// Paths returns the absolute paths of the volume in a task. That of its label is the first.
func (v Volume) Paths() []string {
	return providers.Map(append([]string{v.Path}, v.Aliases.V...), InTask)
}

// Is reports whether a mount has one of its paths.
func (v Volume) Is(m Mount) bool { return slices.Contains(v.Paths(), m.Path) }

// Node returns the host that has the app's volumes, "" if the platform chooses.
func (s *Spec) Node() string {
	v, _ := providers.First(s.Volumes, func(v Volume) bool { return v.Node.Set })
	return v.Node.V
}

// namesNode reports whether the block of an app has a volume with a node.
func namesNode(b providers.Body) bool {
	return slices.ContainsFunc(b.Blocks, func(n providers.NestedBlock) bool {
		return n.Type == "volume" && Sets(n.Body, "node")
	})
}

// yieldsToNode reports whether the node of a volume overrides a setting of another platform.
func (s Setting) yieldsToNode() bool {
	return slices.Contains([]Feature{OnHost, StartFirst, StopFirst}, s.Feature) ||
		s.Feature == HostPattern && s.Key == "hostname"
}

func (s *Spec) checkVolume(v Volume) diag.List {
	switch single := v.Node.Set || v.Copied(); {
	case v.Host.Set && v.Size.Set, !v.Host.Set && !v.Size.Set && v.Annotates() == (len(s.Containers) > 0):
		return diag.Errorf(v.Range, "Unclear volume",
			"Set either host, a directory of the host, or size, the space to set aside.")
	case v.Data.Set && !slices.Contains([]string{CopyData, SharedData, DisposableData}, v.Data.V):
		return diag.Errorf(v.Data.At, "Invalid value", `data must be "copy", "shared" or "disposable".`)
	case v.Data.V == SharedData && v.Size.Set:
		return diag.Errorf(v.Data.At, "Invalid value", `Only one host has a persistent volume, so it can't be shared. `+
			`Set data to "copy" or "disposable".`)
	case v.Node.Set && v.Node.V != s.Node():
		return diag.Errorf(v.Node.At, "Volumes on different nodes", "A task runs on one host. Set node = %q.", s.Node())
	case single && s.Instances.V > 1:
		return diag.Errorf(v.Range, "Volume of several instances", `node and data = "copy" are for apps with one `+
			"instance, and this one has %d. Move its data with the app's own replication.", s.Instances.V)
	case single && (s.Overlap.V || s.Move != nil):
		return diag.Errorf(v.Range, "App must not run twice", `With node or data = "copy", only one task may have `+
			"the data. Remove overlap and the move block, and change platform to move the app.")
	}
	return s.checkAliases(v)
}

func (s *Spec) checkAliases(v Volume) diag.List {
	if !v.Aliases.Set {
		return nil
	}
	if !v.Size.Set || len(s.Containers) > 0 {
		return diag.Errorf(v.Aliases.At, "Volume can't have aliases", "aliases is for a volume with size, in an app "+
			"without container blocks. For a directory of the host, write another volume block.")
	}
	mounts := map[string]int{}
	for _, other := range s.Volumes {
		for _, dir := range other.Paths() {
			mounts[dir]++
		}
	}
	for _, alias := range v.Aliases.V {
		if !path.IsAbs(alias) {
			return diag.Errorf(v.Aliases.At, "Relative path of a volume", "An alias must be absolute. Write %q.",
				InTask(alias))
		}
		if mounts[InTask(alias)] > 1 {
			return diag.Errorf(v.Range, "Path is mounted twice", "%s is already a path of the volume %q. Remove "+
				"its other use.", alias, v.Path)
		}
	}
	return nil
}

// checkNodes checks the volumes of a Keeper.
func (s *Spec) checkNodes(hosts map[string]*providers.Host) (ds diag.List) {
	for _, v := range s.Volumes {
		if (v.Copied() || v.Node.Set) && hosts[v.Node.V] == nil {
			ds = append(ds, diag.Errorf(v.Node.Place(v.Range), "Volume needs a node", "Set node to the name of the "+
				"declared host that gets the data. The hosts are: %s.",
				diag.Listed(slices.Sorted(maps.Keys(hosts)), 12))...)
		}
	}
	return ds
}

// ExpectedVolumes returns the volumes of hosts whose files the app neither makes nor gets from a copy.
func ExpectedVolumes(volumes []Volume) []Volume {
	return providers.Filter(volumes, func(v Volume) bool {
		copied := slices.ContainsFunc(volumes, func(other Volume) bool {
			return other.Copied() && other.Host.Set && other.Place().Overlaps(v.Place())
		})
		return v.Host.Set && !copied && (v.Data.V == SharedData || v.ReadOnly.V && !v.Data.Set)
	})
}

// Place returns its directory, on no particular host.
func (v Volume) Place() transfer.Place { return transfer.Place{Dir: path.Clean(v.Host.V)} }

// ChangesPath reports whether the plan changes a path of a host, a part of it or a parent.
func ChangesPath(q *plan.Inquiry, host, source string) bool {
	return slices.ContainsFunc(q.PlannedOn(host), func(c plan.Planned) bool {
		id := c.Spec.Claim().ID
		return path.IsAbs(id) && transfer.Place{Dir: id}.Overlaps(transfer.Place{Dir: source})
	})
}
