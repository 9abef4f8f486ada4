package standin

import (
	"bytes"
	"embed"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"text/template"
	"time"

	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb" // registers the format
	"github.com/goreleaser/nfpm/v2/files"
	_ "github.com/goreleaser/nfpm/v2/rpm" // registers the format
)

// family is one of the ways in which Mesos was packaged. They differ in what
// their wrapper calls and reads for an agent.
type family struct {
	AgentVerb    string // of the wrapper
	AgentDir     string // flag directory that the wrapper reads
	AgentEnv     string // environment file that the wrapper reads
	AgentBinary  string
	MasterBinary string
	ULimit       string
	UnitDir      string
	Library      string // that schedulers on Mesos' Java interface load
}

var (
	mesosphere = family{"slave", "/etc/mesos-slave", "/etc/default/mesos-slave", "/usr/sbin/mesos-slave",
		"/usr/sbin/mesos-master", "-n 8192", "/lib/systemd/system", "/usr/lib/libmesos.so"}
	apache = family{"agent", "/etc/mesos-agent", "/etc/default/mesos-agent", "/usr/sbin/mesos-agent",
		"/usr/sbin/mesos-master", "-n 16384", "/usr/lib/systemd/system", "/usr/lib64/libmesos.so"}
)

// libraryText stands in for libmesos. It isn't a shared object, so clusterform doesn't judge its bindings.
const libraryText = "A stand-in for the library: it can't be loaded.\n"

//go:embed layout
var templates embed.FS

func render(name string, data any) ([]byte, error) {
	t, err := template.ParseFS(templates, "layout/"+name)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	err = t.Execute(&b, data)
	return b.Bytes(), err
}

// epoch is the time of every file, so that equal inputs give equal packages.
var epoch = time.Unix(1577836800, 0).UTC()

// item is one file of the package; config ones are kept on upgrades.
type item struct {
	path   string
	from   string // template, when content is empty
	text   string
	mode   os.FileMode
	config bool
}

// layout is what a package holds and how it is called.
type layout struct {
	Name, Of    string // of the package, and of the software that it stands in for
	Units       string // services, which are enabled at each installation
	arch        string // where it is not that of the binaries
	description string
	group       string // of an rpm
	home        string
	data        any // for the templates of items
	items       []item
	binaries    []string // paths; their last parts are commands of doubles
	links       map[string]string
	dirs        []string
	scripts     []string
}

func (f family) layout() layout {
	return layout{Name: "mesos", Of: "Apache Mesos", Units: "mesos-master.service mesos-slave.service", group: "System Environment/Daemons", home: "https://mesos.apache.org/", data: f,
		description: "Doubles of mesos-master and mesos-agent that elect, register and answer\nlike the real ones and run tasks as plain processes. Not for production.",
		items: []item{
			{path: "/usr/bin/mesos-init-wrapper", from: "mesos-init-wrapper", mode: 0o755},
			{path: f.UnitDir + "/mesos-master.service", from: "mesos-master.service", mode: 0o644},
			{path: f.UnitDir + "/mesos-slave.service", from: "mesos-slave.service", mode: 0o644},
			{path: f.Library, text: libraryText, mode: 0o644},
			{path: "/etc/mesos/zk", text: "zk://localhost:2181/mesos\n", mode: 0o644, config: true},
			{path: "/etc/mesos-master/work_dir", text: "/var/lib/mesos\n", mode: 0o644, config: true},
			{path: "/etc/mesos-master/quorum", text: "1\n", mode: 0o644, config: true},
			{path: "/etc/mesos-slave/work_dir", text: "/var/lib/mesos\n", mode: 0o644, config: true},
			{path: "/etc/default/mesos", text: "LOGS=/var/log/mesos\nULIMIT=\"" + f.ULimit + "\"\n", mode: 0o644, config: true},
			{path: "/etc/default/mesos-master", text: "PORT=5050\nZK=`cat /etc/mesos/zk`\n", mode: 0o644, config: true},
			{path: "/etc/default/mesos-slave", text: "MASTER=`cat /etc/mesos/zk`\n", mode: 0o644, config: true},
		},
		binaries: []string{"/usr/sbin/mesos-master", "/usr/sbin/mesos-agent"},
		links:    map[string]string{"/usr/sbin/mesos-slave": "mesos-agent"},
		dirs:     []string{"/var/lib/mesos", "/var/log/mesos", "/usr/lib/mesos/modules", "/usr/libexec/mesos"},
		scripts:  []string{"postinst", "prerm", "postrm"},
	}
}

// clusterD is the layout of ClusterD's packages: programs in /usr/bin, the unit mesos-agent, nothing
// in /etc, and no scripts.
func clusterD() layout {
	f := apache
	f.AgentBinary, f.MasterBinary = "/usr/bin/mesos-agent", "/usr/bin/mesos-master"
	like := f.layout()
	return layout{Name: "aventer-mesos", Of: "ClusterD", home: "https://github.com/m3scluster/clusterd", data: f,
		description: like.description, binaries: []string{f.MasterBinary, f.AgentBinary},
		items: []item{
			{path: "/usr/bin/mesos-init-wrapper", from: "mesos-init-wrapper", mode: 0o755},
			{path: f.UnitDir + "/mesos-master.service", from: "mesos-master.service", mode: 0o644},
			{path: f.UnitDir + "/mesos-agent.service", from: "mesos-slave.service", mode: 0o644},
		},
	}
}

// marathon is the layout of Mesosphere's packages of Marathon 1.5 and later, which
// run on any architecture.
func marathon(unitDir, arch string) layout {
	return layout{Name: "marathon", Of: "Marathon", Units: "marathon.service", arch: arch, group: "default", home: "https://mesosphere.github.io/marathon/",
		description: "A double of Marathon that elects, registers with the stand-in for Mesos and\nanswers like the real one. It needs no Java runtime. Not for production.",
		items: []item{
			{path: unitDir + "/marathon.service", from: "marathon.service", mode: 0o644},
			{path: "/etc/default/marathon", text: "MARATHON_MESOS_USER=root\n", mode: 0o644, config: true},
		},
		binaries: []string{"/usr/share/marathon/bin/marathon"},
		links:    map[string]string{"/usr/bin/marathon": "../share/marathon/bin/marathon"},
		scripts:  []string{"preinst", "postinst", "prerm", "postrm"},
	}
}

// pack writes a deb or rpm to out, with the binaries of dir bin.
func pack(format string, l layout, o Options, bin, out string) error {
	stage, err := os.MkdirTemp("", "standin-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(stage)
	put := func(name string, data []byte) (string, error) {
		p := filepath.Join(stage, name)
		return p, os.WriteFile(p, data, 0o644)
	}
	owner := func(mode os.FileMode) *files.ContentFileInfo {
		return &files.ContentFileInfo{Owner: "root", Group: "root", Mode: mode, MTime: epoch}
	}
	var contents files.Contents
	for i, it := range l.items {
		data := []byte(it.text)
		if it.from != "" {
			if data, err = render(it.from, l.data); err != nil {
				return err
			}
		}
		src, err := put(fmt.Sprint(i), data)
		if err != nil {
			return err
		}
		c := &files.Content{Source: src, Destination: it.path, FileInfo: owner(it.mode)}
		if it.config {
			c.Type = files.TypeConfigNoReplace
		}
		contents = append(contents, c)
	}
	for _, b := range l.binaries {
		contents = append(contents, &files.Content{Source: filepath.Join(bin, filepath.Base(b)), Destination: b, FileInfo: owner(0o755)})
	}
	for _, at := range slices.Sorted(maps.Keys(l.links)) {
		contents = append(contents, &files.Content{Source: l.links[at], Destination: at, Type: files.TypeSymlink, FileInfo: owner(0o777)})
	}
	for _, d := range l.dirs {
		contents = append(contents, &files.Content{Destination: d, Type: files.TypeDir, FileInfo: owner(0o755)})
	}
	scripts := map[string]string{}
	for _, s := range l.scripts {
		data, err := render(s, l)
		if err != nil {
			return err
		}
		if scripts[s], err = put(s, data); err != nil {
			return err
		}
	}
	if l.arch == "" {
		l.arch = o.Arch
	}
	summary := "Stand-in for " + l.Of + ", for tests"
	info := nfpm.WithDefaults(&nfpm.Info{
		Name: l.Name, Arch: l.arch, Platform: "linux", Version: o.Version, Release: o.Release, VersionSchema: "none",
		Section: "misc", Priority: "extra", Maintainer: "clusterform <noreply@clusterform.invalid>", Homepage: l.home,
		Vendor: "clusterform", License: "Apache-2.0", MTime: epoch,
		Description: summary + "\n" + l.description,
		Overridables: nfpm.Overridables{
			Contents: contents,
			Scripts:  nfpm.Scripts{PreInstall: scripts["preinst"], PostInstall: scripts["postinst"], PreRemove: scripts["prerm"], PostRemove: scripts["postrm"]},
			RPM:      nfpm.RPM{Group: l.group, Summary: summary, BuildHost: "localhost"},
		},
	})
	if err := nfpm.PrepareForPackager(info, format); err != nil {
		return fmt.Errorf("standin: %s: %w", format, err)
	}
	p, err := nfpm.Get(format)
	if err != nil {
		return err
	}
	w, err := os.Create(out)
	if err != nil {
		return err
	}
	if err := p.Package(info, w); err != nil {
		_ = w.Close() // the first error says more
		return fmt.Errorf("standin: %s: %w", format, err)
	}
	return w.Close()
}
