package world

import (
	"regexp"

	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// Faults that a test can cause.
const (
	// Broken is the VERSION of an app whose tasks never answer.
	Broken = "broken"
	// With this value, an agent can't start if it has the first flag. With the second it runs, but starts no task.
	BrokenFlag, UselessFlag, BrokenValue = "http_credentials", "launcher_dir", "/nonexistent"
	// BrokenCurl hides the program that HTTP health checks need.
	BrokenCurl = "/usr/local/bin/curl"
	// Firewall lists the ports on which a host in memory drops the connections of other hosts.
	Firewall = "/etc/dropped-ports"
	// While a host has this file, its new tasks don't answer.
	Hang = "/run/hang"
	// While a host has this file, its tasks use nearly all their memory.
	Greedy = "/run/greedy"
	// Turns gets a line from each command "note WORD", with the outcome if there is one. "test ! -e PATH" works too.
	Turns = "/var/log/turns"
	// Note defines that command, for scripts that also run on real hosts.
	Note = "note() { echo $1 $CLUSTERFORM_OUTCOME >>" + Turns + "; }; "
	// With this file, a host in memory has none of the programs of the apps.
	MissingPrograms = "/etc/missing-programs"
)

// Paths on hosts.
const (
	ZooCfg     = "/etc/zookeeper/conf/zoo.cfg"
	ProxyCfg   = "/etc/haproxy/haproxy.cfg"
	NamesPath  = table.ConfigDir + "/" + table.NamesFile
	VolumesDir = "/var/lib/mesos/volumes"
)

// ClusterD is the package of that fork of Mesos. A test must put it into the Offers of a host.
const ClusterD = "aventer-mesos"

// Rows is the content of the file rows in each persistent volume.
const Rows = "orders-of-today"

// The only login that the proxy in memory can check.
const (
	User, Password = "ann", "sesame"
	PasswordHash   = "$5$history$2ug/HS/NYKcEH3j7c2uTXdXpu3bbJ4bkBivzPMhdABA" // openssl passwd -5
)

var (
	// Daemons are the services that have processes.
	Daemons = []string{"zookeeper", "mesos-master", "mesos-slave", "marathon", "metronome", "haproxy"}
	// Marathons has the hosts of those that the proxy follows, by their names.
	Marathons = map[string]string{"main": "m1", "spare": "m2"}
	// ServerAddress matches a server in ProxyCfg.
	ServerAddress = regexp.MustCompile(`\d+\.\d+\.\d+\.\d+:\d+`)
)
