package settings

import (
	"encoding/hex"
	"path"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// AskProcesses asks for the masters and agents on a host, whatever started them. Each is a line: its
// pid and that of its parent, then in hexadecimal its command line, its variables (only those
// called MESOS_… with their values), its control groups, and its program. A container with an init
// system of its own is another host, so its daemons are left out.
var AskProcesses = steps.Output{Script: `hex() { printf ' x'; od -An -v -tx1 | tr -d ' \n'; }
for f in $(grep -lsE '^(lt-)?mesos-(master|agent|slave)$' /proc/[0-9]*/comm); do
  p=${f%/comm}
  if [ "$(readlink "$p/ns/pid")" != "$(readlink /proc/self/ns/pid)" ]; then
    grep -qsxE 'systemd|init' "$p/root/proc/1/comm" && continue
  fi
  printf '%s %s' "${p#/proc/}" "$(sed -n 's/^PPid:[[:space:]]*//p' "$p/status")"
  hex <"$p/cmdline"
  tr '\n\0' '\001\n' <"$p/environ" | sed -e '/^MESOS_/b' -e 's/=.*//' | hex
  hex <"$p/cgroup"
  readlink "$p/exe" | hex
  echo
done 2>/dev/null; :`}

// Process is a running master or agent.
type Process struct {
	steps.ProcessFact
	Of      release.Component
	Program string // its path
	// Service is the unit of systemd that owns it, "" for none.
	Service string
}

// Processes reads the answer to AskProcesses. A child that a daemon has just forked isn't among them.
func Processes(f plan.Facts) (out []Process) {
	answer, _ := AskProcesses.In(f)
	text := "\n" + string(answer.Stdout)
	for line := range strings.Lines(text) {
		w := strings.Fields(line)
		if len(w) != 6 || strings.Contains(text, "\n"+w[1]+" ") {
			continue
		}
		p := Process{Of: release.Agent, Service: serviceOf(unhex(w[4]))}
		p.Program = strings.TrimSuffix(strings.TrimSpace(unhex(w[5])), " (deleted)")
		p.PID, _ = strconv.Atoi(w[0])
		p.Args, p.Mesos = strings.Split(strings.TrimSuffix(unhex(w[2]), "\x00"), "\x00"), map[string]string{}
		for variable := range strings.Lines(unhex(w[3])) {
			name, value, shown := strings.Cut(strings.TrimSuffix(variable, "\n"), "=")
			if p.Env = append(p.Env, name); shown {
				p.Mesos[name] = strings.ReplaceAll(value, "\x01", "\n")
			}
		}
		if IsMaster(p.ProcessFact) {
			p.Of = release.Master
		}
		if _, is := Running(p.ProcessFact); is {
			out = append(out, p)
		}
	}
	return out
}

func unhex(word string) string {
	text, _ := hex.DecodeString(word[1:]) // as far as it is valid
	return string(text)
}

// serviceOf finds the system service in the text of /proc/PID/cgroup. Agents may move themselves in
// other hierarchies than systemd's.
func serviceOf(cgroups string) string {
	service := ""
	for line := range strings.Lines(cgroups) {
		w := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(w) < 3 || w[1] != "" && w[1] != "name=systemd" || strings.Contains(w[2], "/user@") {
			continue
		}
		for dir := w[2]; service == "" && len(dir) > 1 && path.Ext(dir) != ".scope"; dir = path.Dir(dir) {
			if name, is := strings.CutSuffix(path.Base(dir), ".service"); is {
				service = name
			}
		}
	}
	return service
}
