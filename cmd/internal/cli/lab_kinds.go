package cli

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/pflag"

	"github.com/clusterform/clusterform/cmd/internal/configtest"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps/lab"
)

// vmFlags choose virtual machines instead of containers.
type vmFlags struct {
	vm    bool
	image string
	given *pflag.Flag // -vm
}

func (f *vmFlags) register(fl *pflag.FlagSet) {
	fl.BoolVar(&f.vm, "vm", false, "make all hosts virtual machines with their own kernel; with -vm=false, none "+
		"(default: only agents that need other cgroups than this machine has)")
	f.given = fl.Lookup("vm")
	fl.StringVar(&f.image, "vm-image", "", "create virtual machines from the cloud image `FILE` of a distribution")
}

// of makes a lab have these hosts.
func (f *vmFlags) of(spec *lab.Spec) diag.List {
	spec.VM = f.vm || f.image != ""
	if f.image == "" {
		return nil
	}
	path, err := filepath.Abs(f.image)
	if err == nil {
		_, err = os.Stat(path)
	}
	if err != nil {
		return fileProblem(f.image, "Cloud image cannot be read", err)
	}
	spec.Image = path
	return nil
}

// memberMemory is that of a virtual machine with daemons, several of which may run on Java. It only takes what it uses.
const memberMemory = 3 << 30

// suit gives the hosts of a lab the cgroups that their agents need, and returns notes on those that a container can't
// have. needs are in the order of the hosts.
func (f *vmFlags) suit(spec *lab.Spec, needs []configtest.Machine) (notes []string) {
	hosts := map[string][]string{} // by their note
	for i, m := range needs {
		h, version := &spec.Hosts[i], m.Cgroups.Version
		lack := lab.ContainersLack(version, m.Cgroups.Controllers)
		switch why := fmt.Sprintf("the agent needs cgroups v%d, but %s", version, lack); {
		case lack == "" || spec.VM:
		case f.given.Changed:
			hosts["container, although "+why] = append(hosts["container, although "+why], h.Name)
		default:
			h.VM = true
			hosts["virtual machine, because "+why] = append(hosts["virtual machine, because "+why], h.Name)
		}
		switch {
		case spec.VM || h.VM:
			if h.Cgroup1 = version == 1; m.Member {
				h.Memory = cmp.Or(h.Memory, memberMemory)
			}
		case version == 2 && lack == "":
			h.Containers = true
		case m.Agent:
			h.Kubelet = true // like a kubelet, an agent makes control groups of its own
		}
	}
	for _, note := range slices.Sorted(maps.Keys(hosts)) {
		notes = append(notes, diag.Listed(hosts[note], 5)+": a "+note+".")
	}
	return notes
}

// inLab moves the hosts of a directory to the lab that is dedicated to it; nil for none. A host that the lab lacks
// gets an address that doesn't resolve.
func inLab(dir string) *eval.Placement {
	s := lab.Of(dir)
	if s == nil {
		return nil
	}
	return &eval.Placement{SSH: providers.SSH{ConfigFile: providers.Attr[string]{V: s.SSHConfig, Set: true}},
		Address: func(declared *providers.Host) string {
			if h, made := s.Host(declared.Name); made {
				return h.Address.String()
			}
			return declared.Name + ".not-in-the-lab.invalid"
		}}
}
