package process

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/steps"
)

// Preflight is what a daemon needs from its host and no configuration can provide: an address to
// listen on, a free port, a kernel with the features that isolators use. If something is certainly
// missing, the plan reports a problem. If another block may still provide it, the plan has a note.
type Preflight struct {
	Version *version.Version
	Of      release.Component
	IP      string
	Port    int
	Want    map[string]string // flags of the daemon
	// Files are paths on the host by the flag that names them.
	Files map[string]string
	// Ephemeral are the ports that the isolator network/port_mapping assigns.
	Ephemeral [][2]uint64
	Added     []string // isolators that were added
	Engine    bool     // a docker block brings the engine
	Mounts    []string // file systems that are offered as disks
	Plain     *WithoutTLS
	Trust     *TrustStore
	// OwnDockerAPI says that the agent's environment or image decides on the version of Docker's API.
	OwnDockerAPI bool `json:"-"`
	// Store is nil if any image store of Docker will do.
	Store *ImageStore `json:"-"`
	// PullTimeout says that clusterform chose executor_registration_timeout, because tasks have images.
	PullTimeout bool `json:"-"`
}

// hostState reads the addresses of the host, its listening sockets and its cgroup subsystems in one
// process. In /proc/net/fib_trie the address is in the line before the one that says it is local,
// hence the context lines. With only cgroups v2, it also reads the version of systemd.
var hostState = steps.Output{Script: `grep -H -B1 -e 'host LOCAL' -e '^ *[0-9]*: [0-9A-F]*:[0-9A-F]* [0-9A-F]*:0000 0A' -e '^[a-z_][a-z_]*[[:space:]][[:space:]]*[0-9]' /proc/net/fib_trie /proc/net/tcp /proc/net/tcp6 /proc/cgroups 2>/dev/null
[ ! -e ` + unified + `/cgroup.controllers ] || systemctl --version 2>/dev/null; :`}

func (p *Preflight) Queries() []plan.Query {
	qs := []plan.Query{steps.System{}, hostState}
	for _, flag := range slices.Sorted(maps.Keys(p.Files)) {
		qs = append(qs, steps.File{Path: p.Files[flag]})
	}
	if p.docker() != "" {
		qs = append(qs, steps.File{Path: p.docker()})
	}
	if len(p.Ephemeral) > 0 {
		qs = append(qs, portRange)
	}
	if len(p.Mounts) > 0 {
		qs = append(qs, mountPoints)
	}
	if p.Plain != nil {
		qs = append(qs, p.Plain.Ask)
	}
	if p.Trust != nil && !p.Trust.InImage {
		qs = append(qs, p.Trust.Ask)
	}
	return qs
}

// MemoryOf is how much of a host's memory an agent offers by default, in megabytes
// (Containerizer::resources).
func MemoryOf(sys steps.SystemFact) int64 {
	mem := sys.MemTotal>>20 - 1024
	if mem < 1024 {
		mem = sys.MemTotal >> 21
	}
	return mem
}

var portRange = steps.Sysctl{Name: "net.ipv4.ip_local_port_range"}

// docker is the socket that the Docker containerizer asks, "" without one.
func (p *Preflight) docker() string {
	if !slices.Contains(strings.Split(p.Want["containerizers"], ","), "docker") {
		return ""
	}
	return cmp.Or(p.Want["docker_socket"], "/var/run/docker.sock")
}

func (p *Preflight) isolators() (out []release.Isolator) {
	for n := range strings.SplitSeq(p.Want["isolation"], ",") {
		if row := release.Isolation().Isolators.Get(n); row.Name != "" {
			out = append(out, row)
		}
	}
	return out
}

// linuxLauncher reports whether an agent uses the launcher linux. From 0.25 on it is the default,
// since the agents run as root (LinuxLauncher::available).
func (p *Preflight) linuxLauncher() bool {
	if p.Of != release.Agent {
		return false
	}
	if c, set := p.Want["containerizers"]; set && !slices.Contains(strings.Split(c, ","), "mesos") {
		return false
	}
	if l, set := p.Want["launcher"]; set {
		return l == "linux"
	}
	return release.LinuxLauncher.In(p.Version) || slices.ContainsFunc(p.isolators(), func(i release.Isolator) bool { return i.Launcher == "linux" })
}

// Look compares the host with what the daemon needs. up says that the daemon's service runs,
// settled that it runs with the declared flags. In that case it has started successfully, and notes
// aren't needed.
func (p *Preflight) Look(f plan.Facts, up, settled bool) (problem string, notes []string) {
	sys, ok := steps.System{}.In(f)
	if !ok {
		return "", nil
	}
	h := readHost(f)
	if problem = p.network(h, up); problem == "" && p.Of == release.Agent {
		problem = cmp.Or(p.cgroupVersions(sys, h, up, up && p.runsRelease(f)), p.kernel(sys, h))
	}
	if problem != "" || settled {
		return problem, nil
	}
	for _, flag := range slices.Sorted(maps.Keys(p.Files)) {
		if have, ok := (steps.File{Path: p.Files[flag]}).In(f); ok && have.Kind == steps.Absent {
			notes = append(notes, fmt.Sprintf("%s refers to %s, which isn't on the host yet: the daemon doesn't start without it", flag, p.Files[flag]))
		}
	}
	if p.Of != release.Agent {
		return "", notes
	}
	if s := p.docker(); s != "" && !p.Engine {
		if have, ok := (steps.File{Path: s}).In(f); ok && have.Kind == steps.Absent {
			notes = append(notes, "Docker does not listen at "+s+" yet: the agent doesn't start until it does")
		}
	}
	if sys.Cgroup2 == unified {
		notes = append(notes, p.onlyCgroups2()...)
	}
	if n := p.ephemeralPorts(f); n != "" {
		notes = append(notes, n)
	}
	return "", append(notes, p.notMounted(f)...)
}

func (p *Preflight) network(h hostFacts, up bool) string {
	if why := daemon.LacksAddress(p.IP, slices.Collect(maps.Keys(h.Addresses))); why != "" && p.IP != "0.0.0.0" {
		return why
	}
	if !up && (h.Listens[fmt.Sprintf("%s:%d", p.IP, p.Port)] || h.Listens[fmt.Sprintf("0.0.0.0:%d", p.Port)]) {
		return fmt.Sprintf("The service isn't running, but something else listens on port %d, so the daemon would fail to start. Stop that process (a Mesos started by hand?), or choose another port.", p.Port)
	}
	return ""
}

// older compares kernels.
func older(have *version.Version, than string) bool {
	return have.Core().LessThan(version.Must(version.NewVersion(than)).Core())
}

// runsRelease reports whether the host has the declared release of ClusterD, whose builds differ in what
// they accept.
func (p *Preflight) runsRelease(f plan.Facts) bool {
	declared, fork := release.OfClusterD(p.Version)
	name, installed := source.InstalledMesos(f)
	return fork && source.FamilyOf("", name, installed) == source.ClusterD &&
		(declared == "" || string(declared) == release.ClusterDRelease(installed))
}

// kernel compares the host's kernel with the daemon.
func (p *Preflight) kernel(sys steps.SystemFact, h hostFacts) string {
	linuxLauncher := p.linuxLauncher()
	have, err := version.NewVersion(linux.UpstreamVersion(sys.Kernel))
	if linuxLauncher && err == nil && older(have, "2.6.36") && strings.HasPrefix(cmp.Or(p.Want["cgroups_hierarchy"], unified), unified) {
		return fmt.Sprintf("This host runs Linux %s, which has no %s: the agent would fail to start with the launcher linux (the default for agents that run as root). Set launcher = \"posix\" in the agents block.", sys.Kernel, unified)
	}
	for _, i := range p.isolators() {
		if i.Kernel != "" && err == nil && older(have, i.Kernel) {
			return fmt.Sprintf("The isolator %s needs Linux %s; this host runs %s.", i.Name, i.Kernel, sys.Kernel)
		}
		if sys.Cgroup2 == unified {
			// /proc/cgroups has no entries for the controllers of v2.
			continue
		}
		for _, c := range i.Cgroups {
			on, known := h.Cgroups[c]
			switch {
			case len(h.Cgroups) == 0 || on:
			case known && c == "memory":
				return fmt.Sprintf("The isolator %s needs the cgroup subsystem memory, which is disabled on this host. Boot it with cgroup_enable=memory.", i.Name)
			case known:
				return fmt.Sprintf("The isolator %s needs the cgroup subsystem %s, which is disabled on this host (/proc/cgroups).", i.Name, c)
			case c != "cpuacct":
				return fmt.Sprintf("The isolator %s needs the cgroup subsystem %s, which this host's kernel doesn't have (/proc/cgroups). Remove the isolator.", i.Name, c)
			}
		}
	}
	if err == nil && older(have, "4.0.0") && !laterOverlay(sys.Kernel) && p.Want["image_provisioner_backend"] == "overlay" {
		return fmt.Sprintf("image_provisioner_backend = overlay needs Linux 4.0; this host runs %s.", sys.Kernel)
	}
	return ""
}

// laterOverlay: the kernel of CentOS/RHEL 7.3 and later has the overlay file system of
// Linux 4.0 under its old number (Docker's docs name the same one).
func laterOverlay(kernel string) bool {
	build := 0
	_, err := fmt.Sscanf(kernel, "3.10.0-%d", &build)
	return err == nil && build >= 514 && strings.Contains(kernel, ".el7")
}

var mountPoints = steps.Output{Script: `while read -r _ dir _; do echo "$dir"; done </proc/mounts`}

// notMounted: an agent fails to start if a disk of the kind mount isn't a mount point.
func (p *Preflight) notMounted(f plan.Facts) []string {
	out, ok := mountPoints.In(f)
	if len(p.Mounts) == 0 || !ok || out.Status != 0 {
		return nil
	}
	there := strings.Split(string(out.Stdout), "\n")
	var notes []string
	for _, m := range p.Mounts {
		if !slices.Contains(there, m) {
			notes = append(notes, fmt.Sprintf("nothing is mounted at %s yet: it is declared as a disk of the kind mount, so the agent doesn't start until a file system is mounted there", m))
		}
	}
	return notes
}

func (p *Preflight) ephemeralPorts(f plan.Facts) string {
	if len(p.Ephemeral) == 0 {
		return ""
	}
	s, _ := portRange.In(f)
	ends := strings.Fields(s.Value)
	if len(ends) != 2 {
		return ""
	}
	lo, err1 := strconv.ParseUint(ends[0], 10, 64)
	hi, err2 := strconv.ParseUint(ends[1], 10, 64)
	for _, r := range p.Ephemeral {
		if err1 == nil && err2 == nil && r[0] <= hi && lo <= r[1] {
			return fmt.Sprintf("ephemeral_ports overlaps the kernel's own range: %d-%d and %d-%d (%s). The agent fails to start unless a sysctl block narrows the kernel's range first", r[0], r[1], lo, hi, portRange.Name)
		}
	}
	return ""
}

// hostFacts are read from hostState; a map without entries was not readable.
type hostFacts struct {
	Addresses map[string]bool // IPv4
	Listens   map[string]bool // address:port, IPv4 (0.0.0.0 for IPv6's any)
	Cgroups   map[string]bool // subsystems, and whether they are on
	Systemd   int             // its version; 0 if it wasn't read
}

func readHost(f plan.Facts) hostFacts {
	h := hostFacts{Addresses: map[string]bool{}, Listens: map[string]bool{}, Cgroups: map[string]bool{}}
	out, ok := hostState.In(f)
	if !ok || out.Status != 0 {
		return h
	}
	before := ""
	for line := range strings.Lines(string(out.Stdout)) {
		line = strings.TrimRight(line, "\n")
		switch {
		case strings.HasPrefix(line, "/proc/net/fib_trie-"):
			before = line
		case strings.HasPrefix(line, "/proc/net/fib_trie:") && strings.Contains(line, "/32 host LOCAL"):
			if _, a, ok := strings.Cut(before, "-- "); ok {
				h.Addresses[strings.TrimSpace(a)] = true
			}
		case strings.HasPrefix(line, "/proc/net/tcp:"), strings.HasPrefix(line, "/proc/net/tcp6:"):
			_, rest, _ := strings.Cut(line, ":") // of the file's name
			if w := strings.Fields(rest); len(w) > 1 {
				h.Listens[socket(w[1])] = true
			}
		case strings.HasPrefix(line, "systemd "):
			_, _ = fmt.Sscanf(line, "systemd %d", &h.Systemd)
		case strings.HasPrefix(line, "/proc/cgroups:"):
			if w := strings.Fields(strings.TrimPrefix(line, "/proc/cgroups:")); len(w) == 4 {
				h.Cgroups[w[0]] = w[3] == "1"
			}
		}
	}
	return h
}

// socket reads an address of /proc/net/tcp: hexadecimal in the byte order of
// the machine, which is that of amd64 and arm64.
func socket(text string) string {
	addr, port, _ := strings.Cut(text, ":")
	n, _ := strconv.ParseUint(port, 16, 16)
	raw, err := hex.DecodeString(addr)
	if err != nil || len(raw)%4 != 0 {
		return ""
	}
	slices.Reverse(raw)
	a, _ := netip.AddrFromSlice(raw)
	if a.IsUnspecified() {
		a = netip.IPv4Unspecified()
	}
	return fmt.Sprintf("%s:%d", a, n)
}

// HostFiles returns paths on the host that flags refer to and that must exist when the daemon
// starts, except those that clusterform writes.
func HostFiles(of release.Component, want map[string]string, v *version.Version) map[string]string {
	out := map[string]string{}
	for name, value := range want {
		p, isURL := strings.CutPrefix(value, "file://")
		row, _ := release.Flags().Lookup(of, name, v)
		switch {
		case !strings.HasPrefix(p, "/") || strings.HasPrefix(p, "/etc/mesos/") || strings.ContainsAny(p, "\n{"):
		case isURL, row.Type == release.PathOrJSON, mustExist[name]:
			out[name] = p
		}
	}
	return out
}

// mustExist are path flags whose file or directory no daemon makes itself.
var mustExist = map[string]bool{
	"modules_dir": true, "network_cni_config_dir": true, "seccomp_config_dir": true, "csi_plugin_config_dir": true,
	"jwt_secret_key": true, "executor_secret_key": true, "http_credentials": true,
}
