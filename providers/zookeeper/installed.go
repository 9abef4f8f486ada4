package zookeeper

import (
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// installedBlock declares servers that somebody else has installed, for example from an archive.
type installedBlock struct {
	Range   diag.Range             `cf:",range"`
	Service providers.Attr[string] `cf:"service,required" doc:"name of the service that starts the server"`
	File    providers.Attr[string] `cf:"config_file,required" doc:"path of the zoo.cfg that this service uses"`
}

// place says which service runs a server, and with which zoo.cfg.
type place struct{ service, file string }

// packaged is the place that all known packages have.
var packaged = place{"zookeeper", confDir + "/zoo.cfg"}

func (p place) asksService() steps.Service { return steps.Service{Name: p.service} }

var (
	serviceName = lazy.Compile(`^\w[\w.@:-]*$`)
	plainPath   = lazy.Compile(`^(/[\w.@+-]+)+$`)
)

// checkInstalled refuses the arguments that only apply to servers which clusterform installs and starts.
func checkInstalled(b *Block) (ds diag.List) {
	own := b.Installed
	if own == nil {
		return nil
	}
	if !serviceName.MatchString(own.Service.V) {
		ds = diag.Errorf(own.Service.At, "Invalid name of a service",
			"%q isn't the name of a service. Write one such as \"zookeeper-server\".", own.Service.V)
	}
	if !plainPath.MatchString(own.File.V) || path.Clean(own.File.V) != own.File.V {
		ds = append(ds, diag.Errorf(own.File.At, "Path is not absolute",
			"The path must be absolute, without \"..\", spaces or shell metacharacters; this is %q.", own.File.V)...)
	}
	if !b.User.Set {
		ds = append(ds, diag.Errorf(own.Range, "User of the server is unknown",
			"The server's user must own its data. Set user in the zookeeper block.")...)
	}
	for _, a := range []struct {
		name string
		set  bool
		at   diag.Range
	}{
		{"source", b.Source.Set, b.Source.At}, {"package", b.Package.Set, b.Package.At},
		{"version", b.Version.Set, b.Version.At}, {"service", b.Service.Set, b.Service.At},
		{"heap", b.Heap.Set, b.Heap.At}, {"java_options", b.JavaOptions.Set, b.JavaOptions.At},
		{"env", b.Environment.Set, b.Environment.At}, {"shell_lines", b.ShellLines.Set, b.ShellLines.At},
	} {
		if a.set {
			ds = append(ds, diag.Errorf(a.at, "Setting has no effect", "With an installed block, clusterform "+
				"neither installs ZooKeeper nor changes how its service starts it. Remove %s.", a.name)...)
		}
	}
	return ds
}

// eachServer is shell that runs a command for each server of this host that isn't in a container. The command
// has its directory below /proc in p, and its zoo.cfg in cfg.
func eachServer(command string) string {
	return `for f in $(grep -lsx java /proc/[0-9]*/comm); do
  p=${f%/comm}
  cfg=$(tr '\0' '\n' <"$p/cmdline" | sed -n '/^org\.apache\.zookeeper\.server\..*Main$/{n;p;}')
  case $cfg in '') continue ;; /*) ;; *) cfg=$p/cwd/$cfg ;; esac
  [ "$(awk '/^NSpid:/ { print $3 }' "$p/status")" = "" ] || continue
  ` + command + `
done`
}

// askProcesses prints the service, the user and the zoo.cfg of each server. A service counts only if its
// command names ZooKeeper: that of a supervisor would restart other programs too. Without systemd, it is the
// init script or job that does. A link to the directory of a release stays in the path.
var askProcesses = steps.Output{Script: eachServer(`named=$(cd "${cfg%/*}" && pwd)/${cfg##*/}
  case $named in /proc/*) named= ;; esac
  if [ -L "$named" ] || ! [ "$named" -ef "$cfg" ]; then named=$(readlink -f "$cfg"); fi
  if [ "$cfg" -ef `+packaged.file+` ] && ! [ -L `+packaged.file+` ]; then named=`+packaged.file+`; fi
  if [ -d /run/systemd/system ]; then
    service=$(sed -n 's,.*/\([^/]*\)[.]service$,\1,p' "$p/cgroup" | head -n 1)
    systemctl show -p Id -p ExecStart "$service.service" | grep -qiE 'zk|zookeeper' || service=
  else
    service=$(grep -lsE 'zkServer|QuorumPeerMain' /etc/init/*.conf /etc/init.d/* | sed 's,.*/,,; s/[.]conf$//' | sort -u)
  fi
  echo "$(echo $service)|$(stat -c %U "$p")|$named"`) + " 2>/dev/null; :"}

// process is a server that runs.
type process struct {
	place
	user string
}

func processes(f plan.Facts) (out []process) {
	answer, _ := askProcesses.In(f)
	for line := range strings.Lines(string(answer.Stdout)) {
		if parts := strings.SplitN(strings.TrimSpace(line), "|", 3); len(parts) == 3 {
			out = append(out, process{place{parts[0], parts[2]}, parts[1]})
		}
	}
	return out
}

// installedOn returns the server of a host, and whether somebody installed it without a known package.
func installedOn(f plan.Facts) (p process, found bool) {
	all := processes(f)
	unit, _ := packaged.asksService().In(f)
	usual := slices.ContainsFunc(all, func(p process) bool { return p.file == packaged.file })
	if len(all) == 0 || usual && unit.Running() && hasPackage(f) {
		return process{place: packaged}, false
	}
	return all[0], true
}

func hasPackage(f plan.Facts) bool {
	return slices.ContainsFunc(layouts, func(l layout) bool {
		have, _ := steps.Package{Name: l.pkg}.In(f)
		return have.Version != ""
	})
}

// guardService refuses to start a server while that of another service answers on its port. Both could write to the
// same data, and the other one would pass the checks of the new one.
func (e *ensemble) guardService(service *plan.Resource, me member) {
	service.Asks = append(service.Asks, askProcesses)
	service.Refuse(func(facts map[string]plan.Facts) *plan.Refusal {
		f := facts[me.host]
		status, _ := srvr(me.client).In(f)
		unit, _ := e.asksService().In(f)
		other, found := providers.First(processes(f), func(p process) bool {
			return p.service != "" && p.service != e.service
		})
		if !found || !status.Open || unit.Running() {
			return nil
		}
		return plan.Impossiblef("The service %s already runs ZooKeeper on this host, so %s would be a second server on "+
			"the port %d. To keep %[1]s, name it in an installed block. To replace it, follow the steps in "+
			"docs/operate/adopt.md.", other.service, e.service, e.clientPort)
	})
}
