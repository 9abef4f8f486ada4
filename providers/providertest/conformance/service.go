package conformance

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/steps"
)

// Service is a unit.
type Service struct {
	Active, Enabled string
	Started         time.Time
	Restarts        int  // by the service manager
	Dirty           bool // unit files changed since they were read
	// Targets are the systemd targets that start it at boot, if its unit file is on the host.
	Targets []string
	// Read is the unit as the service manager last read it, Runs what the process was
	// started with: that unit, and the files that it read.
	Read, Runs string
}

const unitDir = "/etc/systemd/system/"

// unitFiles are the paths of a service's unit file and drop-ins.
func (h *Host) unitFiles(name string) []string {
	var out []string
	for _, p := range slices.Sorted(maps.Keys(h.Files)) {
		if h.Files[p].Kind == steps.Regular && (p == unitDir+name+".service" || strings.HasPrefix(p, unitDir+name+".service.d/")) {
			out = append(out, p)
		}
	}
	return out
}

// installs are the targets that a unit's [Install] section names.
func (h *Host) installs(name string) []string {
	_, section, _ := strings.Cut(h.Files[unitDir+name+".service"].Content, "[Install]\n")
	for line := range strings.SplitSeq(section, "\n") {
		if v, ok := strings.CutPrefix(line, "WantedBy="); ok {
			return strings.Fields(v)
		}
	}
	return nil
}

func (h *Host) serviceFact(name string) steps.ServiceFact {
	if own := h.Aliases[name]; own != "" {
		name = own
	}
	s, ok := h.Services[name]
	f := steps.ServiceFact{Loaded: ok, Unit: name, Active: s.Active, Enabled: s.Enabled, NeedsReload: s.Dirty,
		Restarts: s.Restarts}
	if !ok {
		f.Active = "inactive"
	}
	for _, p := range h.unitFiles(name) {
		f.Files = append(f.Files, steps.UnitFile{Path: p, ModTime: h.Files[p].ModTime})
	}
	if s.Enabled == "enabled" {
		for _, t := range h.installs(name) {
			if !slices.Contains(s.Targets, t) {
				f.Unlinked = append(f.Unlinked, t)
			}
		}
	}
	if f.Running() {
		f.StartedAt, f.MainPID, f.Sub = s.Started, 4711, "running"
	}
	return f
}

// touched marks a service as changed when one of its unit files or drop-ins changes.
func (h *Host) touched(p string) {
	rest, ok := strings.CutPrefix(p, unitDir)
	if !ok {
		return
	}
	name, _, _ := strings.Cut(rest, ".service")
	s, known := h.Services[name]
	if !known {
		s = Service{Active: "inactive", Enabled: "disabled"}
	}
	s.Dirty = true
	h.Services[name] = s
}

// load is the service manager reading the files of a unit.
func (h *Host) load(name string) {
	s := h.Services[name]
	s.Dirty, s.Read = false, h.contents(h.unitFiles(name))
	h.Services[name] = s
}

// contents returns a digest of files and package versions, which changes with them.
func (h *Host) contents(names []string) string {
	sum := sha256.New()
	for _, n := range names {
		content := h.Files[n].digest()
		if h.Volatile[n] {
			content = ""
		}
		fmt.Fprintf(sum, "%s %s %s\n", n, content, h.Packages[n].Version)
	}
	return fmt.Sprintf("%x", sum.Sum(nil)[:6])
}

// start begins a process, which reads its files.
func (h *Host) start(name string) {
	if h.Services[name].Read == "" {
		h.load(name)
	}
	s := h.Services[name]
	s.Active, s.Started, s.Runs = "active", h.Now, s.Read+" "+h.contents(h.Reads[name])
	s.Restarts = 0
	h.Services[name] = s
}

func (h *Host) service(o steps.ServiceDo) error {
	if o.Verb == steps.DaemonLoad {
		for n := range h.Services {
			h.load(n)
		}
		return nil
	}
	name := o.Name
	if own := h.Aliases[name]; own != "" && h.Services[own].Enabled == "enabled" {
		name = own
	}
	s, ok := h.Services[name]
	switch o.Verb {
	case steps.Stop, steps.Disable, steps.Unmask:
		if !ok {
			return nil
		}
	case steps.Mask:
	default:
		if !ok {
			return fmt.Errorf("there is no service %s", o.Name)
		}
	}
	switch o.Verb {
	case steps.Start:
		if s.Active != "active" {
			h.start(name)
		}
		return nil
	case steps.RestartIt:
		h.start(name)
		return nil
	case steps.ReloadIt: // it reads its files again, and its unit is as it was
		unit, _, _ := strings.Cut(s.Runs, " ")
		s.Runs = unit + " " + h.contents(h.Reads[name])
	case steps.Stop:
		s.Active = "inactive"
	case steps.Enable:
		s.Enabled = "enabled"
		for _, t := range h.installs(name) {
			if !slices.Contains(s.Targets, t) {
				s.Targets = append(slices.Clone(s.Targets), t)
			}
		}
	case steps.Reenable:
		s.Enabled, s.Targets = "enabled", h.installs(name)
	case steps.Disable, steps.Unmask:
		s.Enabled, s.Targets = "disabled", nil
	case steps.Mask:
		s.Enabled = "masked"
	}
	h.Services[name] = s
	return nil
}
