package lab

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan/diag"
)

// Users of every host besides root.
const (
	// UserOps may use sudo without a password.
	UserOps = "ops"
	// UserOpsPassword needs the password in State.PasswordFile, for SSH and for sudo. It also
	// accepts the lab's key.
	UserOpsPassword = "opspw"
)

// State is what a lab is, as kept in state.json of its directory.
type State struct {
	Name    string       `json:"name"`
	Dir     string       `json:"dir"`
	Cache   string       `json:"cache"`
	Network netip.Prefix `json:"network"`
	Gateway netip.Addr   `json:"gateway"` // the machine itself, as the hosts see it
	Bridge  string       `json:"bridge"`
	Base    string       `json:"base"`           // directory of the base file system
	SysV    bool         `json:"sysv,omitempty"` // the base has sysvinit instead of systemd
	VM      bool         `json:"vm,omitempty"`
	Image   string       `json:"image,omitempty"` // cloud image that the hosts have instead of the base
	Cgroup1 bool         `json:"cgroup1,omitempty"`
	MTU     int          `json:"mtu"`
	Hosts   []Host       `json:"hosts"` // in the order they were made
	Next    int          `json:"next"`  // index of the next host

	Isolation *Isolation `json:"isolation,omitempty"` // nil lets the hosts reach everything

	SSHConfig    string `json:"ssh_config"`    // for ssh -F and for clusterform
	KnownHosts   string `json:"known_hosts"`   // keys of all hosts
	IdentityFile string `json:"identity_file"` // private key all users of all hosts accept
	PasswordFile string `json:"password_file"` // password of UserOpsPassword, one line
}

// Host is one host of a lab.
type Host struct {
	Name    string        `json:"name"`
	Address netip.Addr    `json:"address"`
	Index   int           `json:"index"` // never used twice in a lab; part of link names
	Memory  int64         `json:"memory,omitempty"`
	Delay   time.Duration `json:"delay,omitempty"`   // nanoseconds, each direction
	Engine  bool          `json:"engine,omitempty"`  // a container engine can run on it
	Kubelet bool          `json:"kubelet,omitempty"` // a node of Kubernetes can, too
	VM      bool          `json:"vm,omitempty"`      // in a lab of containers
	Cgroup1 bool          `json:"cgroup1,omitempty"` // of a virtual machine
}

// Host finds a host by its name.
func (s *State) Host(name string) (Host, bool) {
	i := slices.IndexFunc(s.Hosts, func(h Host) bool { return h.Name == name })
	if i < 0 {
		return Host{}, false
	}
	return s.Hosts[i], true
}

func newState(s Spec, network netip.Prefix) *State {
	return &State{
		Name: s.Name, Dir: s.Dir, Cache: s.Cache, Cgroup1: s.Cgroup1, VM: s.VM, Image: s.Image, Network: network, Gateway: gateway(network), Bridge: bridgeName(s.Name),
		SSHConfig: filepath.Join(s.Dir, "ssh_config"), KnownHosts: filepath.Join(s.Dir, "known_hosts"),
		IdentityFile: filepath.Join(s.Dir, "id_ed25519"), PasswordFile: filepath.Join(s.Dir, "password"),
	}
}

// Load reads the state of the lab in a directory. The error is os.ErrNotExist
// where there is none.
func Load(dir string) (*State, error) {
	data, err := os.ReadFile(stateFile(dir))
	if err != nil {
		return nil, err
	}
	var s State
	if err := json.Unmarshal(data, &s); err != nil {
		return nil, fmt.Errorf("reading %s: %w", stateFile(dir), err)
	}
	return &s, nil
}

func (s *State) save() error {
	data, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return err
	}
	return replaceFile(stateFile(s.Dir), append(data, '\n'), 0o644)
}

// unable refuses the existing hosts that were made without an ability that is now wanted.
func (s *State) unable(wanted []HostSpec) (ds diag.List) {
	for _, w := range wanted {
		if h, exists := s.Host(w.Name); exists && (w.Containers && !h.Engine || w.Kubelet && !h.Kubelet) {
			ds = append(ds, failHost(w.Name, "Host can't run containers", "Host %q exists, and was made without "+
				"this ability. Take the lab down first.", w.Name)...)
		} else if _, err := os.Stat(baseDisk(s.Base)); w.VM && !s.VM && (exists && !h.VM || s.Base != "" && err != nil) {
			ds = append(ds, failHost(w.Name, "Host can't be a virtual machine", "Host %q needs a kernel of its own, "+
				"but the lab was made with containers. Take the lab down first, or add -vm=false.", w.Name)...)
		}
	}
	return ds
}

// merge adds the hosts of a Spec that the state does not have yet.
func (s *State) merge(spec Spec, addresses map[string]netip.Addr) {
	for _, w := range spec.Hosts {
		if _, ok := s.Host(w.Name); ok {
			continue
		}
		delay := spec.Delay
		if w.Delay > 0 {
			delay = w.Delay
		}
		s.Hosts = append(s.Hosts, Host{Name: w.Name, Address: addresses[w.Name], Index: s.Next, Memory: w.Memory,
			Delay: delay, Engine: w.Containers || w.Kubelet, Kubelet: w.Kubelet, VM: w.VM, Cgroup1: w.Cgroup1})
		s.Next++
	}
}

// Distribution names that of the hosts, "" for a cloud image.
func (s *State) Distribution() string {
	if s.Base == "" {
		return ""
	}
	text, _ := os.ReadFile(filepath.Join(s.Base, "usr/lib/os-release")) // every base has it
	return osRelease(string(text))["PRETTY_NAME"]
}
