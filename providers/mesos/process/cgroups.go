package process

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// unified is the mount point of cgroups on hosts that have only v2.
const unified = "/sys/fs/cgroup"

// These versions of systemd boot with cgroups v1 only by force, and not at all (systemd's NEWS).
const systemdForcesV1, systemdDropsV1 = 256, 258

// cgroupVersions says why an agent can't start with the host's version of cgroups. Each remedy that it gives is
// complete: no other refusal follows from it. up says that the agent runs, proven that these programs do.
func (p *Preflight) cgroupVersions(sys steps.SystemFact, h hostFacts, up, proven bool) string {
	knowsV2 := release.ControlGroups2.In(p.Version)
	if sys.Cgroup2 != unified {
		if _, fork := release.OfClusterD(p.Version); fork && knowsV2 && !up && sys.Cgroup2 == "" &&
			len(h.Cgroups) > 0 && p.linuxLauncher() && !strings.Contains(p.Want["isolation"], "cgroups/") {
			return "This host has cgroups v1, where an agent of ClusterD with the launcher linux aborts unless it " +
				`has an isolator for cgroups. Add "cgroups/cpu" and "cgroups/mem" to isolators.`
		}
		if sys.Cgroup2 == "" || !knowsV2 || proven {
			return ""
		}
		remedy := append([]string{"Boot the host with systemd.unified_cgroup_hierarchy=1"}, p.editsForV2(sys)...)
		return fmt.Sprintf("This host has cgroups v1 and v2 (%s), with which an agent of %s fails to start, "+
			"whatever its launcher. %s.", sys.Cgroup2, release.Name(p.Version), strings.Join(remedy, ", and "))
	}

	needV1 := p.isolatorNames(func(i release.Isolator) bool { return i.CgroupsV1 })
	if !knowsV2 {
		needV1 = nil
		if p.linuxLauncher() {
			needV1 = append(needV1, "the launcher linux")
		}
		if p.docker() != "" {
			needV1 = append(needV1, "the Docker containerizer")
		}
	}
	if len(needV1) == 0 {
		if up || !p.looksForSystemd(sys) {
			return ""
		}
		problem := "This host has only cgroups v2, where an agent fails to start because it looks for systemd's v1 " +
			"hierarchy. To run it here, " + strings.Join(p.editsForV2(sys), ", and ") + "."
		if !knowsV2 {
			problem += " Its tasks have no limits of CPU or memory here."
		}
		return problem
	}

	ways := []string{"Keep cgroups v2: " + strings.Join(p.editsForV2(sys), ", and ") + "."}
	if !knowsV2 {
		ways = []string{p.wayToClusterD(sys), p.wayWithoutCgroups(sys)}
	}
	if way := p.wayToV1(h); way != "" {
		ways = append(ways, way)
	}
	return fmt.Sprintf("This host has only cgroups v2, but an agent of %s needs v1 for %s. To run one here:\n- %s",
		release.Name(p.Version), strings.Join(needV1, " and "), strings.Join(ways, "\n- "))
}

func (p *Preflight) isolatorNames(keep func(release.Isolator) bool) []string {
	declared := func(i release.Isolator) bool { return keep(i) && !slices.Contains(p.Added, i.Name) }
	return providers.Map(providers.Filter(p.isolators(), declared), func(i release.Isolator) string { return i.Name })
}

// withoutIsolators returns the edit that removes some of the declared isolators, if there are any.
func (p *Preflight) withoutIsolators(remove func(release.Isolator) bool) []string {
	if names := p.isolatorNames(remove); len(names) > 0 {
		return []string{"remove " + strings.Join(names, ", ") + " from isolators"}
	}
	return nil
}

// looksForSystemd reports whether the agent looks for systemd's v1 hierarchy. It exits if there is none
// (src/linux/systemd.cpp, also in 1.12). Executors outlive its restarts without it, by the KillMode of its unit.
func (p *Preflight) looksForSystemd(sys steps.SystemFact) bool {
	const flag = "systemd_enable_support"
	_, found := release.Flags().Lookup(release.Agent, flag, p.Version)
	return sys.Init == "systemd" && found.Accepted() && p.Want[flag] != "false" && p.Want[flag] != "0"
}

// lacksSubsystems reports whether the agent would crash at its first task with cgroups v2 (src/slave/main.cpp).
func (p *Preflight) lacksSubsystems() bool {
	return p.linuxLauncher() && p.Want["agent_subsystems"] == ""
}

// editsForV2 returns what the agents block needs for a host with only cgroups v2, if its Mesos can use them.
func (p *Preflight) editsForV2(sys steps.SystemFact) []string {
	edits := p.withoutIsolators(func(i release.Isolator) bool { return i.CgroupsV1 })
	var flags []string
	if p.looksForSystemd(sys) {
		flags = append(flags, `systemd_enable_support = "false"`)
	}
	if p.lacksSubsystems() {
		flags = append(flags, `agent_subsystems = "cpu,memory"`)
	}
	if len(flags) > 0 {
		edits = append(edits, "add "+strings.Join(flags, " and ")+" to flags")
	}
	return edits
}

func (p *Preflight) wayToClusterD(sys steps.SystemFact) string {
	edits := append([]string{"declare its packages (docs/platforms/packages.md)"}, p.editsForV2(sys)...)
	return "Use ClusterD, the maintained fork: " + strings.Join(edits, ", and ") +
		". Marathon and Metronome then need a libmesos of their own."
}

func (p *Preflight) wayWithoutCgroups(sys steps.SystemFact) string {
	var edits []string
	if p.Want["launcher"] != "posix" {
		edits = append(edits, `set launcher = "posix"`)
	}
	edits = append(edits, p.withoutIsolators(func(i release.Isolator) bool { return i.Launcher == "linux" })...)
	if p.docker() != "" {
		edits = append(edits, `set containerizers = ["mesos"]`)
	}
	if p.Want["image_providers"] != "" {
		edits = append(edits, "remove image_providers")
	}
	if p.looksForSystemd(sys) {
		edits = append(edits, `add systemd_enable_support = "false" to flags`)
	}
	return "Do without cgroups: " + strings.Join(edits, ", and ") +
		". Tasks then have no limits of CPU or memory, and no images."
}

// wayToV1 is "" if the host can't boot with cgroups v1. /proc/cgroups lists only the controllers that the kernel has
// for v1: those for memory and cpuset are optional from Linux 6.11 on, and Debian 13 has neither.
func (p *Preflight) wayToV1(h hostFacts) string {
	lacks := func(controller string) bool {
		_, listed := h.Cgroups[controller]
		return len(h.Cgroups) > 0 && !listed && controller != "cpuacct"
	}
	if h.Systemd >= systemdDropsV1 || lacks("cpu") || lacks("freezer") {
		return ""
	}
	options := "systemd.unified_cgroup_hierarchy=0"
	if release.ControlGroups2.In(p.Version) {
		options += " systemd.legacy_systemd_cgroup_controller=1" // such an agent doesn't start with both versions
	}
	if h.Systemd >= systemdForcesV1 {
		options += " SYSTEMD_CGROUP_ENABLE_LEGACY_FORCE=1"
	}
	edits := p.withoutIsolators(func(i release.Isolator) bool { return slices.ContainsFunc(i.Cgroups, lacks) })
	way := strings.Join(append([]string{"Boot the host with " + options}, edits...), ", and ") + "."
	if h.Systemd >= systemdForcesV1 && p.docker() != "" && !release.Docker26.In(p.Version) {
		way += ` With this distribution's Docker, also set env = { ` + minimum.DockerAPI + ` = "1.44" }.`
	}
	way += " That takes a reboot, and systemd 258 and later no longer boot this way."
	if lacks("memory") {
		way += " Tasks then have no limit of memory, because this kernel has no memory controller for v1."
	}
	return way
}

// onlyCgroups2 names what fails in Apache's 1.12 and in ClusterD, which has merged it (src/docker/docker.cpp). These
// are only notes, because 1.12 was never released and builds differ.
func (p *Preflight) onlyCgroups2() (notes []string) {
	if p.docker() != "" && !release.DockerCgroups2.In(p.Version) {
		notes = append(notes, "Apache's Docker containerizer needs cgroups v1, and this host has only v2. "+
			"If the agent doesn't start, use ClusterD (docs/platforms/packages.md)")
	}
	if p.lacksSubsystems() {
		notes = append(notes, "with cgroups v2 and the launcher linux, the agent crashes at its first task. "+
			`Add agent_subsystems = "cpu,memory" to flags`)
	}
	return notes
}

// Cgroups is what an agent needs of its kernel. The zero value needs nothing.
type Cgroups struct {
	Version     int
	Controllers []string // of version 2
}

// Cgroups returns what the agent needs to limit its tasks as it is declared.
func (p *Preflight) Cgroups() Cgroups {
	onlyV1 := p.isolatorNames(func(i release.Isolator) bool { return i.CgroupsV1 })
	switch {
	case len(onlyV1) > 0, p.looksForSystemd(steps.SystemFact{Init: "systemd"}):
		return Cgroups{Version: 1}
	case !p.linuxLauncher() && p.docker() == "":
		return Cgroups{}
	case !release.ControlGroups2.In(p.Version):
		return Cgroups{Version: 1}
	}
	return Cgroups{2, strings.Split(cmp.Or(p.Want["agent_subsystems"], "cpu,memory"), ",")}
}
