package docker

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/steps"
)

// The other finders take the present files for the settings of the engine. That is wrong for a file that has changed
// since the engine started, so this file asks the engine itself.

// editedFiles prints the files with settings that are newer than the running engine.
func (e *Engine) editedFiles() steps.Output {
	const find = "%s && find -L %s /etc/default/docker %s %[3]s.d -type f -newer /var/run/docker.pid"
	unit := "/etc/systemd/system/" + e.service + ".service"
	return steps.Output{Script: fmt.Sprintf(find, e.running(), settingsPath, unit)}
}

var editsAreLoaded = plan.Rule{Kind: plan.Restarts,
	When: "A restart, a reboot or a restore loads edits by hand: `daemon.json`, `/etc/default/docker` or one of the " +
		"engine's files in `/etc/systemd/system` is newer than `/var/run/docker.pid`.",
	Unchecked: "what the edits do, except `data-root`, `userns-remap`, `bridge`, `ip` and `icc` in `daemon.json`"}

// unreadEffects returns what the next start of the engine does because of such files.
func (e *Engine) unreadEffects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	f, _ := q.Ask(lane, e.editedFiles())
	edited := strings.Fields(output(e.editedFiles(), f))
	for _, file := range edited {
		if changeOf(q, lane, file) == "" {
			effects = append(effects, editsAreLoaded.On("Docker with the edits of "+file,
				"that file has changed since the engine started; check it first", ""))
		}
	}
	if !slices.Contains(edited, settingsPath) {
		return effects
	}
	written, next, known := e.pending(q, lane)
	if e.settingsChange(q, lane) == "" {
		next = written
	}
	if now, read := e.bridgeInUse(q, lane); known && read && now != bridgeOf(written) {
		effects = append(effects, e.bridgeEffects(q, lane, now, bridgeOf(next))...)
	}
	if known && e.leavesRoot(q, lane, rootIn(written)) != nil {
		effects = append(effects, e.leavesRoot(q, lane, rootIn(next))...)
	}
	return effects
}

func rootIn(settings setting.List) root {
	var line strings.Builder
	for _, s := range settings {
		fmt.Fprintf(&line, " --%s=%s", s.Name, s.Value)
	}
	return rootOf(line.String())
}

func realPath(dir string) steps.Output {
	return steps.Output{Script: "readlink -m " + steps.Quote(dir)}
}

// leavesRoot compares the root in use with another one. The engine reports it without links.
func (e *Engine) leavesRoot(q *plan.Inquiry, lane string, next root) []plan.Effect {
	f, _ := q.Ask(lane, e.info("DockerRootDir"), realPath(next.dir))
	now := root{dir: strings.TrimSpace(output(e.info("DockerRootDir"), f))}
	dir := strings.TrimSpace(output(realPath(next.dir), f))
	if now.dir == "" || next.remap == "" && now.dir == dir || next.remap != "" && path.Dir(now.dir) == dir {
		return nil
	}
	return now.leftFor(next, q, lane)
}

func (e *Engine) bridgeOptions() steps.Output {
	return steps.Output{Script: e.query("network inspect -f '{{json .Options}}' bridge")}
}

// bridgeKeys has the settings of the engine by the options of the network bridge that show them.
var bridgeKeys = map[string]string{"enable_icc": "icc", "enable_ip_masquerade": "ip-masq", "host_binding_ipv4": "ip"}

func (e *Engine) bridgeInUse(q *plan.Inquiry, lane string) (b bridge, read bool) {
	f, _ := q.Ask(lane, e.bridgeOptions())
	var options map[string]string
	if json.Unmarshal([]byte(output(e.bridgeOptions(), f)), &options) != nil {
		return b, false
	}
	var now setting.List
	for option, key := range bridgeKeys {
		now = append(now, setting.Key(key, options["com.docker.network.bridge."+option]))
	}
	return bridgeOf(now), true
}
