package docker

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/steps"
)

// daemon replaces the whole daemon.json, and listen, options and socket replace the whole command line.
// This file accounts for the settings that somebody else has put there.

// settingsFile asks for daemon.json.
var settingsFile = steps.File{Path: settingsPath, Digest: true, Content: 32 << 10}

// linkedSettings prints daemon.json also if it is a link.
var linkedSettings = steps.Output{Script: "[ ! -L " + settingsPath + " ] || cat " + settingsPath}

// keysOf returns the keys of a daemon.json, with dots between those of nested objects. Each item of a list
// is a setting of its own.
func keysOf(text []byte) (out setting.List) {
	var walk func(name string, v any)
	walk = func(name string, v any) {
		switch v := v.(type) {
		case map[string]any:
			for _, key := range slices.Sorted(maps.Keys(v)) {
				walk(strings.TrimPrefix(name+"."+key, "."), v[key])
			}
		case []any:
			for _, item := range v {
				walk(name, item)
			}
		default:
			out = append(out, setting.Key(name, fmt.Sprint(v)))
		}
	}
	var keys map[string]any
	if len(text) > 0 && json.Unmarshal(text, &keys) != nil {
		return setting.List{{Name: "content that can't be compared"}}
	}
	walk("", keys)
	return out
}

// longNames are those of dockerd's short options (dockerd --help).
var longNames = map[string]string{"H": "host", "D": "debug", "G": "group", "b": "bridge", "g": "graph",
	"l": "log-level", "p": "pidfile", "s": "storage-driver"}

// optionsOf reads the arguments of dockerd, which has only options.
func optionsOf(args []string) (out setting.List) {
	for i, word := range args {
		if !strings.HasPrefix(word, "-") {
			continue
		}
		name, value, joined := strings.Cut(strings.TrimLeft(word, "-"), "=")
		if long, short := longNames[name]; short {
			name = long
		}
		switch {
		case joined:
		case i+1 < len(args) && !strings.HasPrefix(args[i+1], "-"):
			value = args[i+1]
		default:
			value = "true"
		}
		out = append(out, setting.Flag(name, value))
	}
	return out
}

// stock returns the options of the packages' units that our command line has too, or that have their default.
func stock() setting.List {
	return optionsOf([]string{"-H=fd://", "-H=unix://" + DefaultSocket, "--containerd=/run/containerd/containerd.sock"})
}

// audit compares found settings with the declared ones. A setting may move between the file and the
// command line.
func (e *Engine) audit(host string, found setting.List, place, remedy string, c plan.Change) plan.Audit {
	declared := optionsOf(e.args)
	if file := e.settingsOn(host); file != nil {
		declared = append(declared, keysOf(file.Content)...)
	}
	for i := range declared {
		declared[i].Name = strings.TrimLeft(declared[i].Name, "-")
	}
	a := plan.Audit{Replaced: c.IsChange(), Remedy: remedy}
	for _, s := range found.Without(stock().Contains) {
		s.Name = strings.TrimLeft(s.Name, "-")
		coverage := declared.Covers(s)
		if coverage == plan.Overridden && s.Name == "host" { // addresses add up
			coverage = plan.Undeclared
		}
		a.Settings = append(a.Settings, plan.FoundSetting{Name: s.Name, Text: s.Text, Place: place, Coverage: coverage})
	}
	return a
}

// auditSettings accounts for a daemon.json that somebody else has written or edited.
func (e *Engine) auditSettings(r *plan.Resource) {
	r.Asks = append(r.Asks, settingsFile, linkedSettings)
	r.Audit = func(in plan.Input, c plan.Change) plan.Audit {
		have, _ := settingsFile.In(in.Facts)
		written := in.Made() && in.Owned.Data["sha256"] == have.Digest
		// The ledger of an interrupted run has the digest of the next content, and that run had consent.
		if written || in.Interrupted || have.Digest == plan.Hash(e.settingsOn(r.Lane).Content) {
			return plan.Audit{}
		}
		linked, _ := linkedSettings.In(in.Facts)
		found := append(keysOf(have.Content), keysOf(linked.Stdout)...)
		for i := range found { // the delta has the values, if everybody may read them
			found[i].Text = found[i].Name
		}
		return e.audit(r.Lane, found, settingsPath, "To keep a key, add it to daemon.", c)
	}
}

// commandLine prints the arguments of the engine. For one that doesn't run, it takes them from its unit and
// from Debian's file of options.
func (e *Engine) commandLine() string {
	return fmt.Sprintf(`pid=$(systemctl show -p MainPID %s)
tr '\0' ' ' 2>/dev/null <"/proc/${pid#*=}/cmdline" || {
  systemctl show -p ExecStart %[1]s | sed 's/.*argv\[\]=//; s/ ; .*//; s/ \$[^ ]*//g'
  sed -n 's/^DOCKER_OPTS=//p' /etc/default/docker | tr -d "\"'"
}`, e.service)
}

// foreignOptions prints the command line, unless it is from our drop-in.
func (e *Engine) foreignOptions() steps.Output {
	return steps.Output{Script: fmt.Sprintf("[ -e %s ] || {\n%s\n}", e.dropInPath(), e.commandLine())}
}

// auditOptions accounts for the command line that the first drop-in replaces.
func (e *Engine) auditOptions(r *plan.Resource) {
	line := e.foreignOptions()
	r.Asks = append(r.Asks, line)
	r.Audit = func(in plan.Input, c plan.Change) plan.Audit {
		have, _ := line.In(in.Facts)
		found := optionsOf(strings.Fields(string(have.Stdout)))
		if have.Late {
			found = setting.List{{Name: "process", Text: "options that couldn't be read in time"}}
		}
		return e.audit(r.Lane, found, "the command line of dockerd", "To keep an option, add it to options or listen.", c)
	}
}
