package world

import (
	"encoding/binary"
	"fmt"
	"hash/adler32"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// znodes is what the frameworks have in ZooKeeper, by host and service.
type znodes map[string]map[string]string

// archive returns a copy of ZooKeeper's data: a snapshot that has the values, and the checksum of a real one.
func (z znodes) archive() []byte {
	content := encode(z)
	content = binary.BigEndian.AppendUint64(content, uint64(adler32.Checksum(content)))
	return ArchiveOf("data/snapshot.1", string(content)+"\x00\x00\x00\x01/")
}

// onStore does the commands of backups and restores. The master has no data here, but the order must be right.
func (m *machine) onStore(c steps.Command) {
	ofMaster := c.Env["keys"] == "log"
	switch archive := c.Env["archive"]; {
	case c.Label == "copy the data":
		data := znodes{}
		for name, f := range m.w.mesos.frameworks {
			data[name] = f.Copy()
		}
		copied := data.archive()
		if ofMaster {
			copied = ArchiveOf("registry", "agents")
		}
		m.copies[c.Env["keys"]+plan.Hash(copied)] = data
		m.put(archive, regular(string(copied)))
	case c.Label == "unpack the backup":
		data, known := m.copies[c.Env["keys"]+m.Files[archive].Digest]
		if !known {
			m.w.t.Errorf("%s isn't the copy of its store", archive)
		} else if !ofMaster {
			m.unpacked = data
		}
		delete(m.Files, archive)
	case ofMaster:
		m.w.demandStopped("mesos-master")
	default:
		m.w.demandStopped("zookeeper", "marathon", "metronome")
		for name, stored := range m.unpacked {
			m.w.mesos.frameworks[name].stored = maps.Clone(stored)
		}
		for _, t := range m.w.mesos.tasks { // the frameworks reconcile
			t.untold = true
		}
	}
}

func (w *Memory) demandStopped(services ...string) {
	for _, m := range w.machines {
		for _, service := range services {
			if m.runs(service) {
				w.t.Errorf("%s runs on %s while its data is replaced", service, m.name)
			}
		}
	}
}

// remove deletes a directory with its contents. Like an agent, it doesn't follow links.
func (m *machine) remove(dir string) {
	maps.DeleteFunc(m.Files, func(p string, _ conformance.Node) bool { return strings.HasPrefix(p+"/", dir+"/") })
}

// shelter moves a volume, and leaves a link in its place.
func (m *machine) shelter(volume, aside string) {
	if m.Files[volume].Kind == steps.Dir {
		m.put(aside+"/rows", m.Files[volume+"/rows"])
		m.remove(volume)
		m.put(volume, conformance.Node{Kind: steps.Symlink, Target: aside})
	}
}

// listVolumes prints Marathon's volumes, with the targets of those that are links.
func (m *machine) listVolumes(*conformance.Host) (f steps.OutputFact) {
	for _, p := range slices.Sorted(maps.Keys(m.Files)) {
		if matches, _ := path.Match(VolumesDir+"/roles/*/*#*#*", p); matches {
			f.Stdout = fmt.Appendf(f.Stdout, "%s\t%s\n", p, m.Files[p].Target)
		}
	}
	return f
}
