package steps

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
)

// Kinds of things that a rollout replaces and that can be brought back.
const (
	PathThing    = "path" // a file, a link or a directory, with its mode and owner
	TreeThing    = "tree" // a directory with an unpacked archive
	PackageThing = "package"
	HoldThing    = "hold" // whether a package is held: "true" or "false"
	ServiceThing = "service"
	SysctlThing  = "sysctl"
)

// Gone is the state of a path where nothing is, of a directory without an archive, of a
// package that is not installed, of a service that nobody knows.
const Gone = "absent"

// States lists the things that ops replace. Was is their state according to the facts, "" if
// these don't tell. Kept says that an operation keeps a copy of what it replaces. A file that
// is brought only to be removed again isn't listed.
func States(ops []plan.Operation, facts plan.Facts) []plan.ReplacedObject {
	var out []plan.ReplacedObject
	index := map[[2]string]int{}
	add := func(t plan.ReplacedObject) {
		if i, listed := index[[2]string{t.Kind, t.ID}]; !listed {
			index[[2]string{t.Kind, t.ID}], out = len(out), append(out, t)
		} else {
			out[i].Kept = out[i].Kept || t.Kept
		}
	}
	at := func(p string, backup bool) {
		t := plan.ReplacedObject{Kind: PathThing, ID: p}
		if f, ok := anyFile(p, facts); ok && f.Error == "" {
			t = PathAs(p, f)
		}
		t.Kept = backup
		add(t)
	}
	for _, op := range ops {
		switch o := op.(type) {
		case WriteFile:
			at(o.Path, o.Backup)
		case Remove:
			if o.Backup || !o.Recursive {
				at(o.Path, o.Backup)
			}
		case SetMeta:
			at(o.Path, false)
		case MakeDir:
			if list, ok := (Listing{Path: o.Path}).In(facts); ok && !list.Exists && list.Error == "" {
				add(plan.ReplacedObject{Kind: PathThing, ID: o.Path, Was: Gone})
			}
			at(o.Path, false)
		case MakeLink:
			at(o.Path, false)
		case Fetch:
			at(o.Path, o.Backup)
		case Copy:
			at(o.To, o.Backup)
		case CopyAll:
			for _, p := range o.files(facts) {
				at(p, true)
			}
		case Replacer:
			for _, p := range o.Replaces() {
				at(p, true)
			}
		case Relay:
			at(o.Path, false)
		case Unpack:
			if o.Anew {
				add(plan.ReplacedObject{Kind: TreeThing, ID: o.Dir, Was: TreeState(facts, o.Dir), Kept: true})
			}
		case Install:
			for _, p := range o.Packages {
				add(plan.ReplacedObject{Kind: PackageThing, ID: p.Name, Was: packageState(p.Name, facts)})
			}
		case Uninstall:
			for _, n := range o.Names {
				add(plan.ReplacedObject{Kind: PackageThing, ID: n, Was: packageState(n, facts)})
			}
		case Hold:
			if f, _ := anyPackage(o.Name, facts); f.Version != "" {
				add(plan.ReplacedObject{Kind: HoldThing, ID: o.Name, Was: strconv.FormatBool(f.Held)})
			}
		case SetSysctl:
			f, _ := Sysctl{o.Name}.In(facts)
			add(plan.ReplacedObject{Kind: SysctlThing, ID: o.Name, Was: f.Value})
		case ServiceDo:
			if o.Verb != DaemonLoad {
				add(plan.ReplacedObject{Kind: ServiceThing, ID: o.Name, Was: ServiceState(facts, o.Name)})
			}
		}
	}
	return slices.DeleteFunc(out, func(t plan.ReplacedObject) bool {
		return t.Was == "" && !t.Kept || t.Kind == PathThing && passing(t.ID)
	})
}

// passing reports whether a path is in a place for temporary files or for kept originals.
func passing(p string) bool {
	p = path.Clean(p)
	rest, own := strings.CutPrefix(p, "/var/lib/clusterform/")
	return own && strings.Contains(rest, "/original/") ||
		strings.HasPrefix(p, "/var/cache/clusterform/") || strings.HasPrefix(p, "/run/clusterform/")
}

// TreeState tells by the TreeMark of a directory which archive is unpacked there.
func TreeState(facts plan.Facts, dir string) string {
	mark, ok := anyFile(dir+"/"+TreeMark, facts)
	switch {
	case !ok || mark.Error != "":
		return ""
	case mark.Kind == Absent:
		return Gone
	}
	return mark.Digest
}

func packageState(name string, facts plan.Facts) string {
	if f, ok := anyPackage(name, facts); ok {
		return cmp.Or(f.Version, Gone)
	}
	return ""
}

// ServiceState tells whether a service runs and since when, and whether it starts
// at boot: "running 1700000000000000 enabled", the time in microseconds.
func ServiceState(facts plan.Facts, name string) string {
	f, ok := anyService(name, facts)
	switch {
	case !ok || f.Error != "":
		return ""
	case !f.Loaded:
		return Gone
	case !f.Running():
		return "stopped 0 " + f.Enabled
	}
	return fmt.Sprintf("running %d %s", f.StartedAt.UnixMicro(), f.Enabled)
}

// PastService is a service in a state that ServiceState told.
type PastService struct {
	Known, Running bool
	StartedAt      time.Time // zero when it did not run
	Enabled        string
}

// ParseServiceState reads what ServiceState told.
func ParseServiceState(state string) PastService {
	words := strings.SplitN(state, " ", 3)
	if len(words) != 3 {
		return PastService{}
	}
	s := PastService{Known: true, Running: words[0] == "running", Enabled: words[2]}
	if us, err := strconv.ParseInt(words[1], 10, 64); err == nil && us != 0 {
		s.StartedAt = time.UnixMicro(us).UTC()
	}
	return s
}
