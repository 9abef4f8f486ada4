package linux

import (
	"maps"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
)

// kind is one kind of block: its schema and expansion, and what removes something
// whose block is gone. The removal is found by the kind of the claim, which is the
// block's type; nil means that nothing is left on the host, or that the block
// claims something under another kind. A Claim's Data is what the kind's spec
// wrote there.
type kind struct {
	block  providers.Block
	remove func(plan.Orphan) plan.Spec
}

func kinds() []kind {
	return []kind{
		{providers.Define("file", "A regular file", true, expandFile), removeFile},
		{providers.Define("directory", "A directory", true, expandDirectory), removeDirectory},
		{providers.Define("symlink", "A symbolic link", true, expandSymlink), removeSymlink},
		{providers.Define("package", "A package of the host's package manager", true, expandPackage), removePackage},
		{providers.Define("repository", "A repository of packages", true, expandRepository), removeRepository},
		{providers.Define("user", "A local user", true, expandUser), removeUser},
		{providers.Define("group", "A local group", true, expandGroup), removeGroup},
		{providers.Define("download", "A file that the host downloads itself", true, expandDownload), nil},
		{providers.Define("archive", "An archive, unpacked into a directory", true, expandArchive), removeArchive},
		{providers.Define("command", "A command, run when its effect is missing", true, expandCommand), nil},
		{providers.Define("probe",
			"A URL that must respond: plans report a failure, and apply waits for a response after changes",
			true, expandProbe), nil},
		{providers.Define("sysctl", "A kernel parameter", true, expandSysctl), removeSysctl},
	}
}

// Provider returns the provider of ordinary Linux hosts.
func Provider() providers.Provider {
	p := providers.Provider{Name: "linux", Orphans: map[string]func(plan.Orphan) plan.Spec{}, Back: Back,
		Disturbs: disturbs, Settle: settle}
	p.Orphans["service"] = removeService // package daemon defines the block
	for _, k := range kinds() {
		p.Blocks = append(p.Blocks, k.block)
		if k.remove != nil {
			p.Orphans[k.block.Type] = k.remove
		}
	}
	return p
}

// kept drops empty fields. The rest is the Data of a claim.
func kept(fields map[string]string) map[string]string {
	maps.DeleteFunc(fields, func(_, v string) bool { return v == "" })
	return fields
}

// yes is the field of a switch: "true", or empty when it is off.
func yes(on bool) string {
	if on {
		return "true"
	}
	return ""
}

// before reports whether the object existed before clusterform managed it.
func before(c plan.Claim) bool { return c.Adopted || c.Existed }

// declaredAbsent is the removal of a block that declared something absent: there is nothing to
// remove.
func declaredAbsent() plan.Spec {
	return providers.Removal{Decide: func(plan.Facts) plan.Change {
		return plan.Change{Action: plan.Forget, Why: []string{"it was declared as absent"}}
	}}
}
