package inventory

import (
	"path/filepath"

	"github.com/clusterform/clusterform/plan/diag"
)

// Ansible is an inventory that the from block of a variable names.
type Ansible struct {
	Paths []string
	// Listed is the output of ansible-inventory --list. If it is set, Paths aren't read.
	Listed []byte
	Groups []string // like Sources.Limit
	Labels []string // names of variables to read besides the connection settings
}

var forVariable = remedies{
	list:     `Let Ansible read %s: set program = "ansible-inventory".`,
	leaveOut: `leave the host out with "!%s" in groups`,
	notSSH:   "Leave it out of groups.",
}

// Read lists the hosts of the groups.
func (in Ansible) Read() ([]Host, diag.List) {
	a := newAnsible(map[string][]byte{})
	a.remedies, a.labels = forVariable, in.Labels
	if in.Listed != nil {
		a.yaml(source{name: "<ansible-inventory>"}, in.Listed)
		in.Paths = nil
	}
	for _, path := range in.Paths {
		file := source{path, path}
		if isDir(path) {
			a.dirs = append(a.dirs, file)
			a.directory(file, 0)
		} else if text, ok := a.text(file); ok {
			a.dirs = append(a.dirs, source{filepath.Dir(path), filepath.Dir(path)})
			a.file(file, text)
		}
	}
	hosts, ds := a.listed()
	return selected(hosts, in.Groups, ds)
}
