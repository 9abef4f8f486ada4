package linux

import (
	"cmp"
	_ "embed"
	"encoding/hex"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

//go:embed users.sh
var usersScript string

// Connections asks a host for its TCP connections and their processes.
func Connections() steps.Output { return steps.Output{Script: usersScript + "connections\n"} }

// Holders asks a host who uses a directory.
func Holders(dir string) steps.Output {
	return steps.Output{Script: usersScript + "holders " + steps.Quote(dir) + "\n"}
}

// stops is what the stop of a running service ends. Without systemd, only the main process
// tells which processes belong to it.
func stops(name string, have steps.ServiceFact) []plan.End {
	unit := strings.TrimSuffix(cmp.Or(have.Unit, name), ".service")
	out := []plan.End{{Kind: "service", ID: unit, Users: clients{unit, strconv.Itoa(have.MainPID)}}}
	if have.MainPID > 1 {
		out = append(out, plan.End{Kind: "process", ID: strconv.Itoa(have.MainPID)})
	}
	return out
}

// deletes is what the removal of a directory with its contents ends.
func deletes(dir string) []plan.End {
	return []plan.End{{Kind: "directory", ID: dir, Users: holders{dir: dir}}}
}

// Abandons is what ends when a daemon stops and its directory stays: whatever works in there.
func Abandons(daemon, dir string) plan.End {
	return plan.End{Kind: "daemon", ID: daemon, Users: holders{dir: dir, stays: true}}
}

// clients finds those who are connected to the TCP ports of a service.
type clients struct{ unit, mainPID string }

func (c clients) Find(q *plan.Inquiry, lane string) ([]plan.User, string) {
	here := activityOn(q, lane, Connections())
	ports := map[uint16]bool{}
	for pid, list := range here.listens {
		if here.processes[pid].unit == c.unit || slices.Contains(here.lineage(pid), c.mainPID) {
			for _, port := range list {
				ports[port] = true
			}
		}
	}
	var out []plan.User
	for _, x := range here.clients {
		if !ports[x.server.Port()] {
			continue
		}
		from := here
		if !here.addresses[x.peer] && !here.inner[x.peer] && !x.peer.IsLoopback() {
			from = hostsByAddress(q)[x.peer]
		}
		if from == nil {
			out = append(out, plan.User{Name: "a client at " + x.peer.String()})
			continue
		}
		out = append(out, from.callers(x.server)...)
	}
	return out, here.unknown
}

// hostsByAddress asks all hosts for their connections: a host may call from any of its addresses.
func hostsByAddress(q *plan.Inquiry) map[netip.Addr]*activity {
	return q.Once("linux: addresses", func() map[netip.Addr]*activity {
		out := map[netip.Addr]*activity{}
		for _, lane := range q.Hosts {
			a := activityOn(q, lane, Connections())
			for address := range a.addresses {
				out[address] = a
			}
		}
		return out
	})
}

// Calls returns the connections between hosts in their answers to Connections: by the client's host, the addresses
// that it uses, each with the server's host.
func Calls(lanes map[string]plan.Facts) map[string]map[string]string {
	all, hosts := map[string]*activity{}, map[netip.Addr][]string{}
	for lane, f := range lanes {
		answer, _ := Connections().In(f)
		all[lane] = readActivity(lane, answer)
		for address := range all[lane].addresses {
			hosts[address] = append(hosts[address], lane)
		}
	}
	calls := map[string]map[string]string{}
	for lane, a := range all {
		for _, x := range a.clients {
			from := hosts[x.peer]
			if len(from) != 1 || from[0] == lane { // all hosts share the addresses of loopback and of bridges
				continue
			}
			if calls[from[0]] == nil {
				calls[from[0]] = map[string]string{}
			}
			calls[from[0]][x.server.String()] = lane
		}
	}
	return calls
}

// TaskPorts returns the ports in the answer to Connections that Docker publishes, and those of tasks within the default
// range of Mesos. Nobody may need the other ports of tasks and executors.
func TaskPorts(f plan.Facts) (ports []uint16) {
	answer, _ := Connections().In(f)
	a := readActivity("", answer)
	for pid, list := range a.listens {
		isTask := slices.ContainsFunc(a.lineage(pid), func(id string) bool { return a.processes[id].task })
		for _, port := range list {
			if a.processes[pid].name == "docker-proxy" || isTask && port >= 31000 && port <= 32000 {
				ports = append(ports, port)
			}
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}

// callers are the host's processes with a connection to a server. clusterform's own requests
// come from sshd.
func (a *activity) callers(server netip.AddrPort) (out []plan.User) {
	if len(a.calls[server]) == 0 { // its connections are short, or it calls a translated address
		return []plan.User{{Name: "a client on " + a.lane, Host: a.lane, Is: []plan.Ident{plan.Tasks(a.lane)}}}
	}
	for _, pid := range a.calls[server] {
		if !strings.HasPrefix(a.processes[pid].name, "sshd") {
			out = append(out, a.user(pid))
		}
	}
	return out
}

// holders finds the processes and mounts that use a directory.
type holders struct {
	dir   string
	stays bool // so do its mounts
}

// taskMounts are the parts of a Mesos agent's work_dir in which it mounts for its tasks.
var taskMounts = []string{"/slaves/", "/provisioner/"}

func (h holders) Find(q *plan.Inquiry, lane string) ([]plan.User, string) {
	here := activityOn(q, lane, Holders(h.dir))
	var out []plan.User
	for _, pid := range here.holds {
		if here.processes[pid].name == "" { // it ended while the host was read, as health checks do
			continue
		}
		u := here.user(pid)
		u.UntilRestart = true
		out = append(out, u)
	}
	if h.stays {
		return out, here.unknown
	}
	for _, at := range here.mounts {
		u := plan.User{Name: "the mount " + at + " on " + lane, Host: lane}
		if slices.ContainsFunc(taskMounts, func(part string) bool { return strings.Contains(at, part) }) {
			u.Is = []plan.Ident{plan.Tasks(lane)}
		}
		out = append(out, u)
	}
	return out, here.unknown
}

// activity is a host's answer to Connections or Holders.
type activity struct {
	lane             string
	unknown          string // why there is no answer
	processes        map[string]process
	addresses, inner map[netip.Addr]bool
	listens          map[string][]uint16 // by pid
	calls            map[netip.AddrPort][]string
	clients          []client
	holds, mounts    []string
}

type client struct {
	peer   netip.Addr
	server netip.AddrPort
}

type process struct {
	name, parent, unit string
	task               bool
	app                string // of the task, if Marathon started it
	runs, container    string // the container that it waits for, or whose first process it is
}

// lineage returns a process and its ancestors, without the host's first process.
func (a *activity) lineage(pid string) (out []string) {
	for ; pid != "" && pid != "0" && pid != "1" && !slices.Contains(out, pid); pid = a.processes[pid].parent {
		out = append(out, pid)
	}
	return out
}

// partOf lists services that come and go with the package of another one.
var partOf = map[string]string{"containerd": "docker"}

// user describes a process as what operators know it: a task, a service, or a program.
func (a *activity) user(pid string) plan.User {
	u := plan.User{Host: a.lane}
	p := a.processes[pid]
	for _, id := range a.lineage(pid) {
		p.task, p.app = p.task || a.processes[id].task, cmp.Or(p.app, a.processes[id].app)
		u.Is = append(u.Is, plan.Ident{Lane: a.lane, Kind: "process", ID: id})
		if a.processes[id].unit == "containerd" { // the shim of a container
			u.Is = append(u.Is, plan.Ident{Lane: a.lane, Kind: "service", ID: "containerd"})
		}
	}
	switch {
	case p.app != "":
		u.Name, u.Is = "a task of "+p.app, []plan.Ident{plan.Tasks(a.lane), {Kind: "app", ID: p.app}}
	case p.task:
		u.Name, u.Is = "a Mesos task", []plan.Ident{plan.Tasks(a.lane)}
	case p.unit != "" && p.unit != "ssh" && p.unit != "sshd":
		u.Name, u.Is = "the service "+p.unit, append(u.Is, plan.Ident{Lane: a.lane, Kind: "service", ID: p.unit})
		if whole, ok := partOf[p.unit]; ok {
			u.Is = append(u.Is, plan.Ident{Lane: a.lane, Kind: "service", ID: whole})
		}
	default:
		u.Name = "the process " + cmp.Or(p.name, "?") + " (pid " + pid + ")"
	}
	u.Name += " on " + a.lane
	return u
}

func activityOn(q *plan.Inquiry, lane string, ask steps.Output) *activity {
	return q.Once(plan.Key(plan.Addr(ask.Key()), lane), func() *activity {
		facts, _ := q.Ask(lane, ask)
		answer, _ := ask.In(facts)
		return readActivity(lane, answer)
	})
}

func readActivity(lane string, answer steps.OutputFact) *activity {
	a := &activity{lane: lane, processes: map[string]process{}, addresses: map[netip.Addr]bool{},
		inner: map[netip.Addr]bool{}, listens: map[string][]uint16{}, calls: map[netip.AddrPort][]string{}}
	switch {
	case answer.Late:
		a.unknown = "the host didn't list its processes in time"
	case answer.Status != 0:
		a.unknown = strings.TrimSpace(string(answer.Stderr))
	}
	for line := range strings.SplitSeq(answer.String(), "\n") {
		word, rest, _ := strings.Cut(line, " ")
		first, second, _ := strings.Cut(rest, " ")
		switch word {
		case "address":
			a.addresses[KernelAddress(first).Addr()] = true
		case "inner":
			a.inner[KernelAddress(first).Addr()] = true
		case "listens":
			a.listens[first] = append(a.listens[first], KernelAddress(":"+second).Port())
		case "client":
			a.clients = append(a.clients, client{KernelAddress(first).Addr(), KernelAddress(second)})
		case "calls":
			server := KernelAddress(second)
			a.calls[server] = append(a.calls[server], first)
		case "holds":
			a.holds = append(a.holds, first)
		case "mount":
			a.mounts = append(a.mounts, strings.ReplaceAll(rest, `\040`, " "))
		default:
			a.readProcess(line)
		}
	}
	a.adoptContainers()
	return a
}

// adoptContainers makes a container the child of the "docker run" that waits for it. That is how
// a service runs in a container, although Docker is the parent and puts it into another cgroup.
func (a *activity) adoptContainers() {
	runners := map[string]string{}
	for pid, p := range a.processes {
		if p.runs != "" {
			runners[p.runs] = pid
		}
	}
	for pid, p := range a.processes {
		if runner, ok := runners[p.container]; ok {
			p.parent, p.unit = runner, a.processes[runner].unit
			a.processes[pid] = p
		}
	}
}

// readProcess reads a line of the form PID/FILE:TEXT.
func (a *activity) readProcess(line string) {
	pid, rest, _ := strings.Cut(line, "/")
	file, text, _ := strings.Cut(rest, ":")
	p := a.processes[pid]
	switch key, value, _ := strings.Cut(text, ":"); {
	case file == "status" && key == "Name":
		p.name = strings.TrimSpace(value)
	case file == "status":
		p.parent = strings.TrimSpace(value)
	case file == "runs":
		p.runs = text
	case file == "container":
		p.container = text
	case file == "environ":
		p.task = true
		if app, ok := strings.CutPrefix(text, "MARATHON_APP_ID="); ok {
			p.app = app
		}
	case file == "cgroup":
		for part := range strings.SplitSeq(text, "/") {
			if unit, ok := strings.CutSuffix(part, ".service"); ok {
				p.unit = unit
			} else if strings.HasSuffix(part, ".scope") {
				p.unit = ""
			}
			p.task = p.task || part == "mesos_executors.slice"
		}
	}
	a.processes[pid] = p
}

// KernelAddress reads ADDRESS:PORT of /proc/net/tcp and tcp6; either may be missing. The address
// consists of 32-bit words in the host's byte order, which is little endian on supported hosts.
func KernelAddress(text string) netip.AddrPort {
	address, port, _ := strings.Cut(text, ":")
	raw, _ := hex.DecodeString(address)
	for word := range slices.Chunk(raw, 4) {
		slices.Reverse(word)
	}
	ip, _ := netip.AddrFromSlice(raw)
	n, _ := strconv.ParseUint(port, 16, 16)
	return netip.AddrPortFrom(ip.Unmap(), uint16(n))
}
