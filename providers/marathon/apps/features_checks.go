package apps

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// checks describes all kinds of checks. Other platforms run one health check.
func (d *describer) checks() {
	all, _ := take(d.Def, "healthChecks").([]any)
	var kept app.Arguments
	if app.Sets(d.Own, "health") { // it replaces those of the definition
		d.Common("health", func(b *providers.Body, at string) {
			b.Block("health", app.BodyOf(app.Arguments{"interval": seconds(float64(defaultInterval))}))
		})
		all = nil
		d.escapedCommand("health.command", d.ownHealth().Command.V)
		if !d.ownHealth().Command.Set && d.keepsHost() {
			d.AddAs("health", app.Setting{Feature: app.LocalCheck, At: d.ownHealth().Range})
		}
	}
	// A check that only connects tells the least.
	strongest := max(0, slices.IndexFunc(objects(all), func(h object) bool { return !isTCP(h) }))
	for i, h := range objects(all) {
		path := fmt.Sprintf("healthChecks[%d]", i)
		if i != strongest {
			d.advise(path, "A task has one health check there, so this one no longer runs.",
				app.Advise("To check several things, replace the checks by a health block with a command."))
			continue
		}
		kept = d.healthArguments(path, h)
		d.Common(path, func(b *providers.Body, at string) { b.Block("health", app.BodyOf(kept)) })
	}
	for i, r := range objects(take(d.Def, "readinessChecks")) {
		d.readiness(fmt.Sprintf("readinessChecks[%d]", i), r, kept)
	}
	if take(d.Def, "check") != nil {
		d.differs("check", "Mesos only reports the result of this check. It no longer runs.")
	}
}

// checkCommands returns the commands of the health checks, one on each line.
func (d *describer) checkCommands() (lines string) {
	if app.Sets(d.Own, "health") {
		return d.ownHealth().Command.V
	}
	for _, h := range objects(d.Def["healthChecks"]) {
		lines += text(member(h, "command")["value"]) + "\n"
	}
	return lines
}

const hostIsAName = "It uses HOST, which may be a name of the node instead of its address."

var resolveNodes = app.Remind("Check that tasks and their callers can resolve the names of the new nodes, and that " +
	"the programs that they call at HOST run there too.")

// hostInChecks describes the checks that ask $HOST. The new platform leads them to the task if they ask only for
// ports of the container.
func (d *describer) hostInChecks() {
	ports := providers.Map(d.ports, describedPort.declared)
	asked := app.PortsAtHost(d.checkCommands(), ports)
	inTask := providers.Filter(asked, func(port int) bool { return app.OnlyInTask(port, ports) })
	s := app.Setting{Given: strings.TrimSpace(d.checkCommands()), Guess: true}
	if app.Sets(d.Own, "health") {
		s.At = d.ownHealth().Command.At
	}
	switch {
	case len(asked) == 0 || d.Strings("env")["HOST"] != "":
		return
	case len(inTask) == 0:
		s.Fit, s.Says, s.Advice = app.Differs, hostIsAName, resolveNodes
	case len(inTask) < len(asked):
		s = s.Judged(app.Work("The check asks HOST for a port that only the container has, and for another one. "+
			"No address has both there.", app.CheckLocally))
	case slices.ContainsFunc(ports, func(p app.Port) bool { return p.Host.Set }):
		s.Feature = app.CheckOfHost
	default:
		return
	}
	d.AddAs("healthChecks", s)
}

// isChecked reports whether an HTTP or TCP check asks the port with an index.
func (d *describer) isChecked(index int) bool {
	if app.Sets(d.Own, "health") {
		h := d.ownHealth()
		return !h.Command.Set && h.Port.Or(d.ports[0].name) == d.ports[index].name
	}
	return slices.ContainsFunc(objects(d.Def["healthChecks"]), func(h object) bool {
		return h["command"] == nil && h["port"] == nil && int(number(h["portIndex"], 0)) == index
	})
}

func (d *describer) ownHealth() (h app.Health) {
	_ = providers.Decode(d.Blocks("health")[0].Body, &h) // the block of the app has been checked
	return h
}

// escapedForMesos matches a command with \" or \$ before any quotation begins.
var escapedForMesos = lazy.Compile(`^[^"'\\]*\\["$]`)

// escapedCommand names a check that was written for an old Mesos, which put those of Docker's containers into double
// quotes for a second shell (MESOS-4812).
func (d *describer) escapedCommand(path, command string) {
	if escapedForMesos.MatchString(command) {
		d.Suspect(path, "The check has backslashes that old versions of Mesos remove, and other platforms keep.",
			app.Advise("Write the command of the check as you would type it in a shell."))
	}
}

func isTCP(check object) bool { return strings.HasSuffix(text(check["protocol"]), "TCP") }

func seconds(v any) string { return fmt.Sprintf("%.0fs", number(v, 0)) }

// healthArguments returns the health block for a check that has its defaults.
func (d *describer) healthArguments(path string, h object) app.Arguments {
	protocol := text(h["protocol"])
	grace := number(h["gracePeriodSeconds"], 0)
	if byMesos(h) || protocol == "COMMAND" {
		grace = max(grace, number(h["delaySeconds"], 0)) // no check can fail before the first one runs
	}
	out := app.Arguments{"interval": seconds(max(1, number(h["intervalSeconds"], 0))), "grace": seconds(grace),
		"timeout": seconds(max(1, number(h["timeoutSeconds"], 0))), "failures": h["maxConsecutiveFailures"]}
	if protocol == "COMMAND" {
		out["command"] = text(member(h, "command")["value"])
		d.escapedCommand(path+".command", text(out["command"]))
		return out
	}
	if byMesos(h) && d.keepsHost() { // only there can a task be useful that listens on 127.0.0.1 alone
		d.Add(path, app.LocalCheck, "", nil)
	}
	if !isTCP(h) {
		out["http"] = "/" + strings.TrimPrefix(text(h["path"]), "/")
	}
	if strings.HasSuffix(protocol, "HTTPS") {
		out["tls"] = true
	}
	if port := d.checkedPort(path, h); port != "" {
		out["port"] = port
	}
	if h["ipProtocol"] == "IPv6" {
		d.differs(path+".ipProtocol", "The check connects by IPv4 there, unless the cluster has only IPv6.")
	}
	if h["ignoreHttp1xx"] == true {
		d.differs(path+".ignoreHttp1xx", "A final status below 200 fails the check there.")
	}
	return out
}

// checkedPort returns the name or the number of the port of a check, "" for the first port.
func (d *describer) checkedPort(path string, h object) string {
	at := int(number(h["portIndex"], 0))
	if n := int(number(h["port"], 0)); n > 0 {
		// Marathon connects to the host, and Mesos from within the task.
		at = slices.IndexFunc(d.ports, func(p describedPort) bool {
			return byMesos(h) && p.inside == n || !byMesos(h) && p.host == n
		})
		if at < 0 {
			return strconv.Itoa(n)
		}
	}
	switch {
	case at >= len(d.ports):
		d.Work(path+".portIndex", "The app has no port with this index.", app.Advise("Correct portIndex."))
	case at > 0:
		return d.ports[at].name
	}
	return ""
}

// readiness describes a readiness check. health has the arguments of the health block.
func (d *describer) readiness(path string, r object, health app.Arguments) {
	check := app.Arguments{"http": "/" + strings.TrimPrefix(text(r["path"]), "/"), "port": r["portName"],
		"interval": seconds(r["intervalSeconds"]), "timeout": seconds(r["timeoutSeconds"])}
	if r["protocol"] == "HTTPS" {
		check["tls"] = true
	}
	const statuses = "Every status from 200 to 399 counts as ready."
	if len(d.ports) > 0 && check["port"] == cmp.Or(health["port"], any(d.ports[0].name)) &&
		check["http"] == health["http"] && check["tls"] == health["tls"] {
		d.differs(path, "The health check asks the same, and takes its place. "+statuses)
		return
	}
	if d.keepsUnhealthyTasks(health) {
		d.Work(path, "Its health check ends no task, and only one check can decide on requests there.",
			app.Advise("Remove the readiness check, or let the health check end tasks after some failures."))
		return
	}
	d.AddAs(path, app.Setting{Feature: app.Readiness, Value: check, Fit: app.Differs, Says: statuses})
}

// keepsUnhealthyTasks reports whether the health check only takes tasks out of their routes.
func (d *describer) keepsUnhealthyTasks(health app.Arguments) bool {
	if app.Sets(d.Own, "health") {
		return d.ownHealth().Failures.Or(1) == 0
	}
	return number(health["failures"], 1) == 0
}
