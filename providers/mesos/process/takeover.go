package process

import (
	"fmt"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// A daemon may still run as something else started it: under the name that another family of packages
// has for the service, or from the start script of another tool. It is the same daemon, with the same
// tasks, and its next restart takes it over.

// otherName maps the names of the agent's service to each other.
var otherName = map[string]string{"mesos-slave": "mesos-agent", "mesos-agent": "mesos-slave"}

// OtherName returns the name that the other families of packages have for the agent's service.
func OtherName(service string) string { return otherName[service] }

func (s Daemon) serviceQueries() []plan.Query {
	qs := []plan.Query{s.Process()}
	if other := otherName[s.Service.Name]; other != "" {
		qs = append(qs, steps.Service{Name: other})
	}
	if s.Foreign {
		qs = append(qs, settings.AskProcesses)
	}
	return qs
}

// serviceClaim is the same for both names of the packages' service, so that an agent that changes
// packages stays a member.
func (s Daemon) serviceClaim(c plan.Claim) plan.Claim {
	if !s.Foreign && otherName[c.ID] == AgentService {
		c.ID, c.Data[linux.ServiceName] = AgentService, c.ID
	}
	return c
}

// ProcessIn returns the process of the daemon.
func (s Daemon) ProcessIn(f plan.Facts) (steps.ProcessFact, bool) {
	proc, ok := s.Process().In(f)
	if _, is := settings.Running(proc); !is && s.Foreign {
		for _, p := range settings.Processes(f) {
			if p.Of == s.component() {
				proc = p.ProcessFact
			}
		}
	}
	return proc, ok
}

// running reads the daemon. Of the flags in its variables only the declared ones count: others come
// from a unit or a file of variables, which no restart would change.
func (s Daemon) running(f plan.Facts) (now Running, ok bool) {
	proc, ok := s.ProcessIn(f)
	proc.Mesos = maps.Clone(proc.Mesos)
	maps.DeleteFunc(proc.Mesos, func(variable, _ string) bool {
		_, declared := s.Want[settings.FlagOf(variable)]
		return !declared || s.onlyArguments
	})
	now.ProcessFact = proc
	now.Flags, now.Read = settings.Running(proc)
	return now, ok
}

// AsReleased implements generic.Revised: those releases read only the command line.
func (s Daemon) AsReleased() daemon.Role {
	s.onlyArguments = true
	return s
}

// otherService returns the other name of the agent's service, if the agent runs under that one.
func (s Daemon) otherService(f plan.Facts) string {
	name := otherName[s.Service.Name]
	own, _ := steps.Service{Name: s.Service.Name}.In(f)
	other, _ := steps.Service{Name: name}.In(f)
	if alias := own.Loaded && other.Unit == own.Unit; alias || !other.Running() && other.Active != "activating" {
		return ""
	}
	return name
}

// stopOther stops a service whose unit file went with its package. Without a file, systemd would
// forget its KillMode and kill the executors too.
const stopOther = `[ -d /run/systemd/system ] || exec service %[1]s stop
rm -f /run/systemd/system/%[2]s.service /etc/systemd/system/*.wants/%[1]s.service
printf '[Service]\nExecStart=/bin/true\nKillMode=process\n' >/run/systemd/system/%[1]s.service
systemctl daemon-reload && systemctl stop %[1]s || exit
rm -f /run/systemd/system/%[1]s.service
systemctl daemon-reload
`

// stopChild stops a daemon that a script started without exec: systemd would stop only the script.
const stopChild = `grep -qs mesos- /proc/%[1]d/comm || exit 0
kill %[1]d
n=0
while [ -d /proc/%[1]d ]; do
  [ $((n += 1)) -le 600 ] || { echo "the daemon didn't stop within a minute" >&2; exit 1; }
  sleep 0.1
done
`

// takeOver makes a change that starts the daemon first stop the one that something else started.
func (s Daemon) takeOver(c *plan.Change, now Running, f plan.Facts) {
	if !daemon.Starts(c.Ops) {
		return
	}
	var first []plan.Operation
	name := s.Service.Name
	if main, _ := s.Process().In(f); now.Read && now.PID != main.PID {
		// The script ends with the daemon. By then systemd must know the KillMode that spares executors.
		first = append(first, steps.ServiceDo{Verb: steps.DaemonLoad},
			steps.Command{Label: "stop the daemon of " + name, Script: fmt.Sprintf(stopChild, now.PID)})
	}
	if other := s.otherService(f); other != "" {
		first = append(first, steps.Command{Label: "stop " + other, Script: fmt.Sprintf(stopOther, other, name)})
		c.Deltas, c.DiagnosticQuery = []plan.Delta{{Field: "service", Before: other, After: name}}, nil
		c.Why = []string{"the agent still runs as the service " + other}
	}
	if len(first) > 0 {
		c.Action, c.Risk = plan.Update, plan.Risk{Level: plan.Restart}
	}
	enable := plan.Operation(steps.ServiceDo{Name: name, Verb: steps.Enable})
	enables := func(op plan.Operation) bool { do, _ := op.(steps.ServiceDo); return do.Verb == steps.Enable }
	if s.Jump != nil && s.Jump.changesFamily(f) && !slices.ContainsFunc(c.Ops, enables) {
		// The old package disables the service, and ClusterD's has no scripts.
		first = append(first, steps.ServiceDo{Verb: steps.DaemonLoad}, enable)
	}
	c.Ops = append(first, c.Ops...)
}

// dropInText makes the unit of another tool start the daemon as the packages' units do. What the unit
// says of users, limits and order stays.
const dropInText = MadeHere + `[Service]
Type=simple
PIDFile=
RemainAfterExit=no
Environment=
EnvironmentFile=
ExecStop=
ExecStart=
ExecStart=%s %s
`

// DropInName sorts after the names of other drop-ins, which it overrides.
const DropInName = "zz-clusterform.conf"

// DropIn is the file with which clusterform takes over the start of a service that another tool made.
func (s Unit) DropIn(of release.Component) linux.File {
	text := fmt.Appendf(nil, dropInText, s.wrapper(), s.Verb)
	if of == release.Agent {
		text = append(text, "KillMode=process\n"...)
	}
	return linux.File{Path: unitPath("systemd", s.Service) + ".d/" + DropInName, Content: text, Parents: true}
}
