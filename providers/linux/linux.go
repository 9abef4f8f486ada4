// Package linux describes an ordinary Linux host: files, directories, symlinks, packages,
// repositories, services, users, groups, downloads, archives, commands and
// kernel parameters. There is one file per block kind; each holds the plan.Spec
// (what must be known, the pure decision, what is owned), the block with its
// schema, and the removal of what a block that is gone had owned.
//
// The specs (File, Directory, Package, Service, Command, ...) are plain structs
// that the providers of domain systems compose: a ZooKeeper server is a few of
// them with better names. They perform no I/O on hosts, read no clock and run
// nothing; only turning a block into specs reads local files.
//
// It must not import hcl/..., cmd or steps/ssh. Start reading at File.Diff, then
// expandFile.
package linux

import (
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// unread is the change of a resource whose facts are missing: its host could not
// be asked.
func unread() plan.Change { return plan.Change{Action: plan.Unknown} }

func problem(text string) plan.Change {
	return plan.Change{Action: plan.None, Refusal: plan.Impossible(text)}
}

func octal(m fs.FileMode) string { return fmt.Sprintf("0%03o", uint32(m)&0o7777) }

// closed is the mode "0000" in a spec, where 0 means the default mode.
const closed fs.FileMode = 1 << 12

// Mode is a declared mode for a spec; 0 when there is none.
func Mode(m providers.Attr[providers.Mode]) fs.FileMode {
	if m.Set && m.V == 0 {
		return closed
	}
	return fs.FileMode(m.V)
}

// Bits are the permission bits that a mode of a spec stands for.
func Bits(mode, usual fs.FileMode) fs.FileMode {
	if mode == 0 {
		return usual
	}
	return mode & 0o7777
}

// cleanPath reports whether p is absolute and in its shortest form.
func cleanPath(p string) bool {
	return strings.HasPrefix(p, "/") && path.Clean(p) == p && !strings.ContainsAny(p, "\x00\n")
}

// Ownership returns the owner and group that a path must have. Without a declared owner, a root
// session expects root; any other session can't change owners and leaves them.
func Ownership(owner, group string, f plan.Facts) (string, string) {
	if owner == "" {
		login, _ := steps.Login{}.In(f)
		if login.User == "" || login.User == "root" {
			owner = "root"
		}
	}
	if group == "" && owner == "root" {
		group = "root"
	}
	return owner, group
}

// metaDeltas compares mode and owner.
func metaDeltas(mode fs.FileMode, owner, group string, have steps.FileFact) []plan.Delta {
	var ds []plan.Delta
	if uint32(mode) != have.Mode {
		ds = append(ds, plan.Delta{Field: "mode", Before: octal(fs.FileMode(have.Mode)), After: octal(mode)})
	}
	if !have.OwnedBy(owner) {
		ds = append(ds, plan.Delta{Field: "owner", Before: have.Owner, After: owner})
	}
	if !have.OfGroup(group) {
		ds = append(ds, plan.Delta{Field: "group", Before: have.Group, After: group})
	}
	return ds
}

// keptMeta returns the mode, owner and group that an existing path must have. Attributes that
// the configuration ignores keep their current values.
func keptMeta(in plan.Input, have steps.FileFact, mode fs.FileMode, owner, group string) (fs.FileMode, string, string) {
	if in.Ignores("mode") {
		if mode = fs.FileMode(have.Mode); mode == 0 {
			mode = closed
		}
	}
	if owner != "" && in.Ignores("owner") {
		owner = have.Owner
	}
	if group != "" && in.Ignores("group") {
		group = have.Group
	}
	return mode, owner, group
}

// firstMeta returns the deltas for the mode, owner and group of a new path.
func firstMeta(mode fs.FileMode, owner, group string) []plan.Delta {
	ds := []plan.Delta{{Field: "mode", After: octal(mode)}}
	if owner != "" {
		ds = append(ds, plan.Delta{Field: "owner", After: owner})
	}
	if group != "" {
		ds = append(ds, plan.Delta{Field: "group", After: group})
	}
	return ds
}

// laneless is a key without its lane.
func laneless(k string) string {
	if at := strings.LastIndex(k, "@"); at > 0 {
		return k[:at]
	}
	return k
}

// triggered gives the reason for reacting to changed triggers; keys lose their
// lane, since a reaction is about the same host. late are those that an earlier run
// changed.
func triggered(changed, late []string) string {
	var now, then, less []string
	for _, k := range changed {
		if from, ok := strings.CutSuffix(laneless(k), " (removed)"); ok { // see plan.Removed
			less = append(less, "part of "+from+" is removed")
		} else if slices.Contains(late, k) {
			then = append(then, laneless(k))
		} else {
			now = append(now, laneless(k))
		}
	}
	var out []string
	switch len(now) {
	case 0:
	case 1:
		out = append(out, now[0]+" changes")
	default:
		out = append(out, strings.Join(now, ", ")+" change")
	}
	if len(then) > 0 {
		out = append(out, "an earlier run changed "+strings.Join(then, ", ")+" and did not come to this")
	}
	return strings.Join(append(out, less...), ", and ")
}

// leftover removes a file that clusterform keeps for itself, and its directory if that is
// empty, as far as the listing of the directory shows them.
func leftover(f plan.Facts, file string) []plan.Operation {
	dir, _ := steps.Listing{Path: path.Dir(file)}.In(f)
	if slices.ContainsFunc(dir.Entries, func(e steps.Entry) bool { return e.Name == path.Base(file) }) {
		return cleared(file)
	}
	if dir.Exists && len(dir.Entries) == 0 {
		return cleared(file)[1:]
	}
	return nil
}

// cleared removes a file with its directory, when nothing else is in that.
func cleared(file string) []plan.Operation {
	return []plan.Operation{steps.Remove{Path: file}, steps.Remove{Path: path.Dir(file), OnlyEmpty: true}}
}
