// Package minimum has what blocks need of programs: the oldest version of each (Row), and what one program needs
// of another (Pair). Declared versions are checked by validate, and those of a host's packages by plan, patch and
// doctor. It must not import the provider of any daemon.
package minimum

import (
	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// Row is what one block needs of one program.
type Row struct {
	Block, Program, From string
	// For is the part of the block's work that needs it, "" for all.
	For string
	// Remedy is set for programs whose version isn't declared, but read from the host.
	Remedy string
	// Where is a script that prints something on the hosts that need this version, "" for all hosts.
	Where string
}

// The rows, with the reasons for their versions.
var (
	// Servers of 3.4 have autopurge, and the files that backups read.
	ZooKeeper = Row{Block: "zookeeper", Program: "ZooKeeper", From: "3.4.0", Remedy: newerPackage}
	// The tables of flags begin with these.
	Mesos    = Row{Block: "mesos", Program: "Mesos", From: "0.24.0"}
	Marathon = Row{Block: "marathon", Program: "Marathon", From: "0.8.2"}
	// This Metronome is the first on Marathon 1.7.
	Metronome = Row{Block: "metronome", Program: "Metronome", From: "0.5.71"}
	// Marathon 1.1 lists its apps within their groups, and 1.5 has today's form of definitions.
	ReadApps = Row{Block: "app", Program: "Marathon", From: "1.1.0",
		For: "adopting, scaling, restarting, moving away and removing"}
	WriteApps = Row{Block: "app", Program: "Marathon", From: "1.5.0", For: "creating and changing"}
	// Docker 17.09 and CentOS 7's 1.13 don't ask for OCI's manifests, and 18.06 does (moby/moby#39727).
	OCIImages = Row{Block: "app", Program: "Docker", From: "18.06",
		For: "an `image` block in OCI's format, on Marathon", Remedy: `Set format = "docker" in the image block.`}
	// The follower adds and deletes servers through the runtime API.
	Proxy = Row{Block: "proxy", Program: "HAProxy", From: "2.6", Remedy: "Use a newer host, or a package_source."}
	// Docker 1.12 brought swarm mode.
	Swarm = Row{Block: "swarm", Program: "Docker", From: "1.12", Remedy: newerPackage}
	// Docker 18.09 brought dial-stdio, the way to a socket that sshd can't open as the login user.
	SwarmWithSudo = Row{Block: "swarm", Program: "Docker", From: "18.09", For: "a login outside the group docker",
		Remedy: "Log in as root, add the user to that group, or declare a newer version.",
		Where: `[ "${SUDO_UID:-0}" != 0 ] || exit 0
group=$(stat -c %G /var/run/docker.sock 2>/dev/null) || group=docker
case " $(id -nG "$SUDO_USER") " in *" $group "*) ;; *) echo outside ;; esac`}
	// These settings start dockerd with -H fd://, and older rpms have no socket unit for that.
	DockerOptions = Row{Block: "docker", Program: "Docker", From: "18.09", For: "listen, options and socket with rpms",
		Remedy: "Set hosts and the other options in daemon instead, or declare a newer version.",
		Where:  `{ command -v dpkg || systemctl cat docker.socket; } >/dev/null 2>&1 || echo none`}
	// Kubeadm 1.31 reads v1beta4.
	Kubernetes = Row{Block: "kubernetes", Program: "Kubernetes", From: "1.31", For: "installing"}
)

const newerPackage = "Declare a newer version, from a package_source if the host's repositories have none."

// Rows returns the whole table.
func Rows() []Row {
	return []Row{ZooKeeper, Mesos, Marathon, Metronome, ReadApps, WriteApps, OCIImages, Proxy, DockerOptions,
		Swarm, SwarmWithSudo, Kubernetes}
}

// Version is From.
func (r Row) Version() *version.Version { return version.Must(version.NewVersion(r.From)) }

// Met reports whether a version is recent enough.
func (r Row) Met(v *version.Version) bool { return !v.Core().LessThan(r.Version()) }

// Guard refuses changes of a resource if the resource of a linux.Package leaves its host with an older version.
func (r Row) Guard(guarded, pkg *plan.Resource) {
	spec := pkg.Spec.(linux.Package)
	hasRepository := len(pkg.Triggers) > 0
	guarded.Asks = append(guarded.Asks, spec.Queries()...)
	where, purpose := steps.Output{Script: r.Where}, ""
	if r.Where != "" {
		guarded.Asks = append(guarded.Asks, where)
		purpose = " for " + r.For
	}
	guarded.Refuse(func(facts map[string]plan.Facts) *plan.Refusal {
		if answer, _ := where.In(facts[pkg.Lane]); r.Where != "" && len(answer.Stdout) == 0 {
			return nil
		}
		expected := linux.UpstreamVersion(spec.Expected(facts[pkg.Lane], hasRepository))
		if v, err := version.NewVersion(expected); err == nil && !r.Met(v) {
			return plan.Impossiblef("A %s block needs %s %s or later%s, and this host has or offers %s. %s",
				r.Block, r.Program, r.From, purpose, expected, r.Remedy)
		}
		return nil
	})
}
