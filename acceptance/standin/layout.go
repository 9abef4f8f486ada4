package standin

import (
	"bytes"
	"embed"
	"os"
	"text/template"
	"time"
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
