package framework

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/steps"
)

// An instance exits on every error, and systemd starts it again. It also exits by design, when it
// loses its leadership, ZooKeeper or the leading master. Its exit status and its log tell these apart.

// cause is a reason for an exit. A row matches by its status or by a part of a line in the log.
type cause struct {
	status int
	logged string
	says   string
	remedy string // ZKPATH stands for the framework's path in ZooKeeper, and UNIT for its service
	// passes: the next start may succeed without any change.
	passes bool
}

const newFrameworkID = `Give it a new id. Definitions stay, and their tasks start again, with new persistent volumes:
  on all its hosts:       sudo systemctl stop UNIT
  in ZooKeeper, zkCli.sh: addauth digest LOGIN    (if it is closed; see clusterform logins)
                          deleteall ZKPATH/state/framework-id
                          deleteall ZKPATH/state/instance
  then:                   clusterform apply`

// causes has the statuses of core/base/CrashStrategy.scala, and messages of Mesos (src/sched/sched.cpp),
// the JVM and the parser of flags. The first row that matches counts. Marathon before 1.7 and Metronome
// don't have all of these statuses.
var causes = []cause{
	{logged: "Master refused authentication", says: "the masters refuse its secret",
		remedy: "Give both the declared secret: run clusterform apply without -target and -limit"},
	{status: 110, logged: "Framework has been removed", says: "Mesos has removed the framework", remedy: newFrameworkID},
	{status: 108, logged: "Refusing to create a new Framework ID", says: "it has tasks, but no framework id",
		remedy: "To keep its tasks and volumes, use a backup: clusterform restore\nWithout one: " + newFrameworkID},
	{status: 106, says: "the masters reject the framework"},
	{status: 109, logged: "UnsatisfiedLinkError", says: "it can't load libmesos",
		remedy: "Install a libmesos with Java bindings, and let its user read it"},
	{status: 112, logged: "[scallop] Error", says: "a flag is invalid", remedy: "Correct flags"},
	{status: 111, logged: "BindException", says: "it can't listen on its port",
		remedy: "Stop the program that uses the port, or choose another one"},
	{status: 102, says: "a plugin fails to start", remedy: "Correct the plugins block"},
	{logged: "Could not create the Java Virtual Machine", says: "Java doesn't start", remedy: "Correct java_options"},
	{logged: "OutOfMemoryError", says: "Java has run out of memory", remedy: "Raise heap", passes: true},
	{status: 107, says: "an exception wasn't caught"},
	{status: 100, says: "it can't connect to ZooKeeper", passes: true},
	{status: 101, says: "it has lost its connection to ZooKeeper", passes: true},
	{status: 103, says: "it has lost its leadership", passes: true},
	{status: 104, says: "its election has failed", passes: true},
	{status: 105, says: "it has given up its leadership", passes: true},
}

// exitScript prints the state of a service. Between two processes, it adds the errors that the last one logged.
const exitScript = `s=$(systemctl show -pSubState -pNRestarts -pResult -pExecMainStatus -pExecMainPID %s.service) || exit
echo "$s"
case $s in *SubState=auto-restart* | *SubState=failed*)
  pid=${s#*ExecMainPID=}
  journalctl -q -b -o cat -n 400 "_PID=${pid%%%%[!0-9]*}" | grep -E 'Error: |Exception: ' | sed 's/^/Logged=/' ;;
esac`

func (s *Software) askExit() steps.Output {
	return steps.Output{Script: fmt.Sprintf(exitScript, s.Name)}
}

// exit is how the last process of an instance ended.
type exit struct {
	down     bool // no process runs now; only then are signal, status and errors known
	restarts int
	signal   bool // status is the number of a signal
	status   int
	errors   []string
}

func (s *Software) lastExit(facts plan.Facts) (e exit) {
	answer, _ := s.askExit().In(facts)
	for line := range strings.Lines(answer.String()) {
		switch name, value, _ := strings.Cut(strings.TrimSpace(line), "="); name {
		case "SubState":
			e.down = strings.HasPrefix(value, "auto-restart") || value == "failed"
		case "NRestarts":
			e.restarts, _ = strconv.Atoi(value)
		case "Result":
			e.signal = slices.Contains([]string{"signal", "core-dump", "oom-kill"}, value)
		case "ExecMainStatus":
			e.status, _ = strconv.Atoi(value)
		case "Logged":
			e.errors = append(e.errors, value)
		}
	}
	return e
}

// cause returns the row for an exit, and the line of the log that tells most about it.
func (e exit) cause() (c cause, line string) {
	containing := func(part string) string {
		line, _ := providers.First(e.errors, func(l string) bool { return part != "" && strings.Contains(l, part) })
		return line
	}
	c, known := providers.First(causes, func(c cause) bool {
		return c.status != 0 && c.status == e.status || containing(c.logged) != ""
	})
	c.passes = c.passes || !known
	return c, cmp.Or(containing(c.logged), containing("Error: "), containing("Exception: "))
}

// explain returns why the process ended, and what to do about it.
func (f *Framework) explain(e exit) plan.Finding {
	c, line := e.cause()
	text := fmt.Sprintf("its process exits with status %d", e.status)
	if e.signal {
		text = fmt.Sprintf("its process is killed by signal %d", e.status)
	}
	if c.says != "" {
		text += ", because " + c.says
	}
	return plan.Finding{Problem: text, Quote: linux.LastLogged([]string{line}, ""), Remedy: f.remedy(c)}
}

func (f *Framework) remedy(c cause) string {
	names := strings.NewReplacer("ZKPATH", f.Path(), "UNIT", f.Name)
	return names.Replace(cmp.Or(c.remedy, "Read its log: clusterform logs UNIT"))
}

// loopRestarts is how many restarts during one wait make a loop of exits whose cause may pass.
const loopRestarts = 2

// fails is steps.WaitFor.Fails for a wait that asks askExit.
func (f *Framework) fails(first, now plan.Facts) string {
	e := f.lastExit(now)
	c, _ := e.cause()
	if !e.down || c.passes && e.restarts-f.lastExit(first).restarts < loopRestarts {
		return ""
	}
	finding := f.explain(e)
	if finding.Quote != "" {
		finding.Problem += fmt.Sprintf(" (%.300s)", finding.Quote)
	}
	return finding.Problem + ". " + finding.Remedy
}
