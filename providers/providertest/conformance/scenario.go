package conformance

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	yaml "github.com/zclconf/go-cty-yaml"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// hostFile is host.yaml: what differs from an empty Debian.
type hostFile struct {
	System   *steps.SystemFact
	Files    map[string]nodeFile
	Gone     []string // paths
	Packages map[string]steps.PackageFact
	Offers   map[string][]string
	Unlisted map[string][]string
	// PackageFiles are by digest.
	PackageFiles map[string]PackageFile `json:"package_files"`
	Archives     map[string][]string
	Brings       map[string]struct {
		Files    map[string]nodeFile
		Services map[string]serviceFile
		Users    []string
	}
	Services map[string]serviceFile
	Aliases  map[string]string
	Users    map[string]steps.UserFact
	Groups   map[string]steps.GroupFact
	Sysctls  map[string]string
	// Scripts say what commands do: paths they make.
	Scripts map[string]struct{ Makes []string }
	// Volatile are paths whose content differs each time it is written.
	Volatile []string
	// Outputs succeed when the path exists.
	Outputs map[string]struct{ Exists string }
}

type nodeFile struct {
	Content, Mode, Owner, Group, Link string
	Dir                               bool
}

type serviceFile struct {
	Active, Enabled string
	Ago             int // seconds since it was started
}

func (n nodeFile) node(now time.Time) (Node, error) {
	out := Node{Kind: steps.Regular, Content: n.Content, Owner: orRoot(n.Owner), Group: orRoot(n.Group), Mode: 0o644, ModTime: now}
	switch {
	case n.Dir:
		out.Kind, out.Mode = steps.Dir, 0o755
	case n.Link != "":
		out.Kind, out.Mode, out.Target = steps.Symlink, 0o777, n.Link
	}
	if n.Mode != "" {
		m, err := strconv.ParseUint(n.Mode, 8, 32)
		if err != nil {
			return out, err
		}
		out.Mode = uint32(m)
	}
	return out, nil
}

// NewHost makes a freshly installed Debian with the directories that every host
// has.
func NewHost() *Host {
	h := &Host{
		Now:    time.Date(2024, 5, 1, 12, 0, 0, 0, time.UTC),
		System: steps.SystemFact{ID: "debian", VersionID: "12", Codename: "bookworm", Arch: "amd64", Kernel: "6.1.0-18-amd64", Init: "systemd", Packages: "apt", User: "root", CPUs: 2},
		Files:  map[string]Node{"/usr/bin/curl": {Kind: steps.Regular, Mode: 0o755, Owner: "root", Group: "root"}}, Packages: map[string]steps.PackageFact{}, Offers: map[string][]string{}, Unlisted: map[string][]string{},
		PackageFiles: map[string]PackageFile{}, Archives: map[string][]string{}, Brings: map[string]Brought{}, Services: map[string]Service{}, Aliases: map[string]string{}, Reads: map[string][]string{},
		Users: map[string]steps.UserFact{}, Groups: map[string]steps.GroupFact{}, Sysctls: map[string]string{},
		Outputs: map[string]func(*Host) steps.OutputFact{}, Scripts: map[string]func(*Host) error{}, Volatile: map[string]bool{}, mu: &sync.Mutex{}, killAt: -1,
	}
	h.Users["daemon"], h.Groups["daemon"] = steps.UserFact{Exists: true, UID: 1, GID: 1, Group: "daemon"}, steps.GroupFact{Exists: true, GID: 1}
	for _, d := range []string{"/", "/etc", "/etc/apt", "/etc/apt/sources.list.d", "/etc/sysctl.d", "/etc/systemd", "/etc/systemd/system",
		"/home", "/opt", "/run", "/srv", "/tmp", "/usr", "/var", "/var/cache", "/var/lib", "/var/lib/apt", "/var/lib/apt/lists", "/var/log"} {
		h.Files[d] = Node{Kind: steps.Dir, Mode: 0o755, Owner: "root", Group: "root", ModTime: h.Now}
	}
	return h
}

// apply changes a host as host.yaml says.
func (f *hostFile) apply(h *Host) error {
	if f.System != nil {
		h.System = *f.System
	}
	h.Now = h.Now.Add(time.Hour)
	for p, n := range f.Files {
		node, err := n.node(h.Now)
		if err != nil {
			return err
		}
		h.Files[p] = node
		h.touched(p)
	}
	for _, p := range f.Gone {
		h.remove(steps.Remove{Path: p, Recursive: true})
	}
	for _, p := range f.Volatile {
		h.Volatile[p] = true
	}
	maps.Copy(h.Packages, f.Packages)
	maps.Copy(h.Offers, f.Offers)
	maps.Copy(h.Unlisted, f.Unlisted)
	maps.Copy(h.PackageFiles, f.PackageFiles)
	maps.Copy(h.Archives, f.Archives)
	maps.Copy(h.Aliases, f.Aliases)
	maps.Copy(h.Users, f.Users)
	maps.Copy(h.Groups, f.Groups)
	maps.Copy(h.Sysctls, f.Sysctls)
	for n, s := range f.Services {
		h.Services[n] = s.service(h.Now)
		h.load(n)
	}
	for n, b := range f.Brings {
		br := Brought{Files: map[string]Node{}, Services: map[string]Service{}, Users: b.Users}
		for p, nf := range b.Files {
			node, err := nf.node(h.Now)
			if err != nil {
				return err
			}
			br.Files[p] = node
		}
		for s, sf := range b.Services {
			br.Services[s] = sf.service(h.Now)
		}
		h.Brings[n] = br
	}
	for s, e := range f.Scripts {
		h.Scripts[s] = func(h *Host) error {
			for _, p := range e.Makes {
				if err := h.put(p, Node{Kind: steps.Regular, Mode: 0o644}, "", ""); err != nil {
					return err
				}
			}
			return nil
		}
	}
	for s, e := range f.Outputs {
		h.Outputs[s] = func(h *Host) steps.OutputFact {
			if _, ok := h.Files[e.Exists]; ok {
				return steps.OutputFact{}
			}
			return steps.OutputFact{Status: 1}
		}
	}
	return nil
}

func (s serviceFile) service(now time.Time) Service {
	return Service{Active: s.Active, Enabled: s.Enabled, Started: now.Add(-time.Duration(s.Ago) * time.Second)}
}

// decodeYAML reads YAML into a Go value; unknown names are errors.
func decodeYAML(text []byte, into any) error {
	ty, err := yaml.ImpliedType(text)
	if err != nil {
		return err
	}
	v, err := yaml.Unmarshal(text, ty)
	if err != nil {
		return err
	}
	b, err := ctyjson.Marshal(v, ty)
	if err != nil {
		return err
	}
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	return d.Decode(into)
}

// reads tells every host what the processes of its services read when they start: the files and
// packages that trigger the services.
func (hs Hosts) reads(d *plan.Desired) {
	for _, r := range d.Resources {
		service := r.Spec.Claim()
		if service.Kind != "service" {
			continue
		}
		var ids []string
		for _, from := range d.Resources {
			if from.Lane == r.Lane && slices.ContainsFunc(r.Triggers, func(t string) bool { return t == from.Key() || slices.Contains(from.In, t) }) {
				ids = append(ids, from.Spec.Claim().ID)
			}
		}
		hs[r.Lane].Reads[service.ID] = ids
	}
}

// Own marks all resources of a block, including those of its passes, as belonging to it, as
// evaluation does.
func Own(block plan.Addr, x providers.Expansion) {
	own := func(list []*plan.Resource) {
		for _, r := range list {
			r.In = append(r.In, string(block))
		}
	}
	own(x.Resources)
	if x.Sequence == nil {
		return
	}
	passes := x.Sequence.Passes
	x.Sequence.Passes = func(f map[string]plan.Facts) ([]plan.Pass, diag.List) {
		list, ds := passes(f)
		for _, p := range list {
			own(p.Resources)
		}
		return list, ds
	}
}
