package process

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/distro"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// Unit makes the service manager of a host start a daemon that came without
// units: a file of systemd, upstart or /etc/init.d, whichever the host has.
type Unit struct {
	Service string // mesos-master, mesos-slave
	Title   string // Mesos master
	Verb    string // of the start wrapper: master, slave
	// Packaged says that the start wrapper is that of a package. An existing unit of systemd then
	// stays, and DropIn takes it over. Own says that the package has a unit of this name.
	Packaged, Own bool `json:",omitempty"`
	// Docker says that the daemon runs in a container.
	Docker bool
	// Config is the name of the configuration, which keeps a file that was there before; see
	// linux.OriginalPath.
	Config string
}

const madeMark = "# Made by clusterform."

// systemdText leaves executors alone when an agent stops, as the packages' units
// do (KillMode).
const systemdText = madeMark + `
[Unit]
Description=%[1]s
After=network-online.target%[4]s
Wants=network-online.target%[4]s

[Service]
ExecStart=%[2]s %[3]s
Restart=always
RestartSec=20
LimitNOFILE=16384
%[5]s
[Install]
WantedBy=multi-user.target
`

const upstartText = madeMark + `
description "%[1]s"
start on stopped rc RUNLEVEL=[2345]
stop on runlevel [!2345]
respawn
respawn limit unlimited
limit nofile 16384 16384
exec %[2]s %[3]s
`

// sysvText can't supervise a daemon: one that exits stays down, and the status says so.
const sysvText = `#!/bin/sh
` + madeMark + `
# chkconfig: 2345 90 10
# description: %[1]s
### BEGIN INIT INFO
# Provides:          %[4]s
# Required-Start:    $remote_fs $network $syslog
# Required-Stop:     $remote_fs $network $syslog
# Default-Start:     2 3 4 5
# Default-Stop:      0 1 6
# Short-Description: %[1]s
### END INIT INFO
pidfile=/var/run/%[4]s.pid
alive() {
	pid=
	[ -r "$pidfile" ] && read -r pid <"$pidfile"
	[ -n "$pid" ] && kill -0 "$pid" 2>/dev/null
}
start() {
	alive && return 0
	detach=
	command -v setsid >/dev/null 2>&1 && detach=setsid
	$detach %[2]s %[3]s </dev/null >>/var/log/%[4]s.log 2>&1 &
	echo $! >"$pidfile"
}
stop() {
	alive || { rm -f "$pidfile"; return 0; }
	kill "$pid"
	n=0
	while [ $n -lt 60 ] && kill -0 "$pid" 2>/dev/null; do
		sleep 1
		n=$((n + 1))
	done
	kill -9 "$pid" 2>/dev/null
	rm -f "$pidfile"
}
case $1 in
start) start ;;
stop) stop ;;
restart | force-reload) stop; start ;;
status)
	if alive; then
		echo "%[4]s runs (pid $pid)"
	elif [ -e "$pidfile" ]; then
		echo "%[4]s ended"
		exit 1
	else
		echo "%[4]s does not run"
		exit 3
	fi
	;;
*)
	echo "usage: $0 start|stop|restart|force-reload|status" >&2
	exit 2
	;;
esac
`

// unitPath is the path of a service's file for an init system.
func unitPath(init, service string) string {
	switch init {
	case "systemd":
		return "/etc/systemd/system/" + service + ".service"
	case "upstart":
		return "/etc/init/" + service + ".conf"
	case "sysv":
		return "/etc/init.d/" + service
	}
	return ""
}

var inits = []string{"systemd", "upstart", "sysv"}

func (s Unit) wrapper() string {
	if s.Packaged {
		return WrapperPath
	}
	return StartPath
}

func (s Unit) File(init string) linux.File {
	f := linux.File{Path: unitPath(init, s.Service)}
	f.Original = linux.OriginalPath(s.Config, f.Path)
	switch init {
	case "systemd":
		after, extra := "", ""
		if s.Docker {
			// Docker's client ends with the status of the daemon that was stopped.
			after, extra = " docker.service", "SuccessExitStatus=143\n"
		}
		if s.Verb != "master" {
			extra += "KillMode=process\nDelegate=true\n"
		}
		f.Content = fmt.Appendf(nil, systemdText, s.Title, s.wrapper(), s.Verb, after, extra)
	case "upstart":
		f.Content = fmt.Appendf(nil, upstartText, s.Title, s.wrapper(), s.Verb)
	case "sysv":
		f.Content, f.Mode = fmt.Appendf(nil, sysvText, s.Title, s.wrapper(), s.Verb, s.Service), 0o755
	}
	return f
}

func (s Unit) Queries() []plan.Query {
	qs := []plan.Query{steps.System{}}
	for _, i := range inits {
		qs = append(qs, s.File(i).Queries()...)
	}
	if s.Packaged {
		qs = append(qs, unitQuery("systemd", s.Service))
	}
	return qs
}

func (s Unit) Claim() plan.Claim {
	return plan.Claim{Kind: "mesos-unit", ID: s.Service, Data: map[string]string{ofConfig: s.Config}}
}

// ofConfig is the name of Config in the ledger.
const ofConfig = "config"

func (s Unit) Diff(in plan.Input) plan.Change {
	sys, ok := steps.System{}.In(in.Facts)
	switch {
	case !ok:
		return plan.Change{Action: plan.Unknown}
	case !distro.IsLinux(sys):
		return plan.Change{Refusal: plan.Impossible("This host doesn't run Linux. Mesos masters and agents are supported on Linux only. On macOS you can build Mesos by hand: clusterform show -build-recipe macos prints the commands.")}
	case unitPath(sys.Init, s.Service) == "":
		return plan.Change{Refusal: plan.Impossible("This host has no supported service manager: systemd, upstart or scripts in /etc/init.d. One is needed to start the daemons.")}
	}
	have, _ := unitQuery("systemd", s.Service).In(in.Facts)
	if s.Packaged && sys.Init == "systemd" && (s.Own || have.Kind != steps.Absent) {
		return plan.NoChange()
	}
	return s.File(sys.Init).Diff(in)
}

// unlinkText removes the links of a script, which stay when it is only disabled.
const unlinkText = `if command -v update-rc.d >/dev/null 2>&1; then
  update-rc.d -f %[1]s remove
elif command -v chkconfig >/dev/null 2>&1; then
  chkconfig --del %[1]s
fi
rm -f /etc/rc?.d/[SK][0-9][0-9]%[1]s
`

func unitQuery(init, service string) steps.File {
	return steps.File{Path: unitPath(init, service), Content: 4 << 10}
}

// removeUnit removes the file of a service, whichever init system it was for, or restores the one that
// was there before.
func removeUnit(c plan.Orphan) plan.Spec {
	before := func(init string) steps.File {
		return steps.File{Path: linux.OriginalPath(c.Data[ofConfig], unitPath(init, c.ID))}
	}
	var r providers.Removal
	for _, i := range inits {
		r.Asks = append(r.Asks, unitQuery(i, c.ID), before(i))
	}
	r.Decide = func(f plan.Facts) plan.Change {
		var out plan.Change
		for _, i := range inits {
			p := unitPath(i, c.ID)
			if have, _ := unitQuery(i, c.ID).In(f); have.Kind != steps.Regular || !strings.Contains(string(have.Content), madeMark) {
				continue
			}
			out.Deltas = append(out.Deltas, plan.Delta{Field: "path", Before: p})
			if was, _ := before(i).In(f); was.Kind == steps.Regular {
				out.Why = []string{"it is no longer declared; the file that was there before is restored"}
				out.Ops = append(out.Ops, steps.Copy{From: before(i).Path, To: p, Backup: true})
				continue
			}
			if i == "sysv" {
				out.Ops = append(out.Ops, steps.Command{Label: "take " + c.ID + " out of the runlevels", Script: fmt.Sprintf(unlinkText, c.ID)},
					steps.Remove{Path: "/var/log/" + c.ID + ".log"})
			}
			out.Ops = append(out.Ops, steps.Remove{Path: p})
			if i == "upstart" {
				out.Ops = append(out.Ops, steps.Remove{Path: "/etc/init/" + c.ID + ".override"})
			}
		}
		if len(out.Ops) > 0 {
			out.Ops = append(out.Ops, steps.ServiceDo{Verb: steps.DaemonLoad})
		}
		return out
	}
	return r
}

// controllersText lets the cgroups of tasks use the controllers. ClusterD up to 0.9.0 and Apache's 1.12 enable them
// only at the top, so each task of the Mesos containerizer fails (src/slave/main.cpp, initializeCgroups2).
const controllersText = madeMark + `
[Service]
ExecStartPre=-/bin/sh -c 'cd /sys/fs/cgroup && test -f cgroup.controllers && mkdir -p %[1]s && for c in %[2]s; do \
  echo +$$c >cgroup.subtree_control && echo +$$c >%[1]s/cgroup.subtree_control; done'
`

// plainName matches the names of cgroups and controllers that need no quotes.
var plainName = lazy.Compile(`^\w[\w.,-]*$`)

// Controllers returns the drop-in that an agent with cgroups v2 needs; ok is false if it needs none.
func (p *Preflight) Controllers(service string) (file linux.File, ok bool) {
	root, names := cmp.Or(p.Want["cgroups_root"], "mesos"), p.Want["agent_subsystems"]
	text := fmt.Appendf(nil, controllersText, root, strings.ReplaceAll(names, ",", " "))
	file = linux.File{Path: unitPath("systemd", service) + ".d/clusterform-cgroups.conf", Content: text, Parents: true}
	isPlain := plainName.MatchString(root) && plainName.MatchString(names)
	return file, p.linuxLauncher() && p.Cgroups().Version == 2 && isPlain
}
