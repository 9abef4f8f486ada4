package source

import (
	"fmt"
	"path"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

type installedBlock struct {
	Prefix providers.Attr[string] `cf:"prefix,required" doc:"installation prefix of the binaries, such as /usr/local"`
}

// Program is what a system starts from the prefix of its source.
type Program struct {
	Path string // below the prefix
	Or   string `json:"-"` // where other builds have it, "" for nowhere
	// Version is declared for it. It is "" for programs that take long to tell theirs.
	Version string
}

// installation is a program that others install. clusterform uses it, and never changes it.
type installation struct {
	Prefix string
	Program
}

func (s installation) path() string { return path.Join(s.Prefix, s.Path) }

// said asks the program for its version.
func (s installation) said() steps.Output {
	return steps.Output{Script: fmt.Sprintf("LD_LIBRARY_PATH=%s exec %s --version", steps.Quote(s.Prefix+"/lib"), steps.Quote(s.path()))}
}

// places returns the installation with each path that its program may have.
func (s installation) places() []installation {
	if s.Or == "" {
		return []installation{s}
	}
	other := s
	other.Path = s.Or
	return []installation{s, other}
}

func (s installation) Queries() (qs []plan.Query) {
	for _, at := range s.places() {
		qs = append(qs, steps.File{Path: at.path()})
		if s.Version != "" {
			qs = append(qs, at.said())
		}
	}
	return qs
}

// Claim takes over the directory from an archive that was unpacked there before, which would be
// removed otherwise.
func (s installation) Claim() plan.Claim {
	return plan.Claim{Kind: "archive", ID: s.Prefix, Data: map[string]string{linux.Foreign: "true"}}
}

// Leaves tells services that they must restart after somebody replaced the program.
func (s installation) Leaves() []string { return providers.Map(s.places(), installation.path) }

func (s installation) Diff(in plan.Input) plan.Change {
	if _, ok := (steps.File{Path: s.path()}).In(in.Facts); !ok {
		return plan.Change{Action: plan.Unknown}
	}
	c, paths := plan.NoChange(), s.Leaves()
	s, found := providers.First(s.places(), func(at installation) bool {
		have, _ := steps.File{Path: at.path()}.In(in.Facts)
		return have.Kind != steps.Absent
	})
	if !found {
		c.Refusal = plan.Impossiblef("There is no %s on this host, and its package_source says that the programs are "+
			"installed already. Install them, or correct prefix.", strings.Join(paths, " or "))
		return c
	}
	said, _ := s.said().In(in.Facts)
	words := strings.Fields(string(said.Stdout))
	if s.Version != "" && said.Status == 0 && len(words) > 1 && linux.UpstreamVersion(words[1]) != linux.UpstreamVersion(s.Version) {
		c.Refusal = plan.Impossiblef("%s has version %s, but %s is declared. Install %[3]s there first: apply then restarts the daemons one after the other. Or declare version = %[2]q.", s.path(), words[1], s.Version)
	}
	return c
}
