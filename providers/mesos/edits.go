package mesos

import (
	"cmp"
	"maps"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/settings"
)

var (
	// clusterAttributes are the attributes of the mesos block that become flags or variables.
	clusterAttributes = map[string]string{"cluster": "cluster", "hostname": "hostnames", "ip": "addresses",
		"log_dir": "log_dir", "ULIMIT": "ulimit", "authenticate_agents": "authentication.agents",
		"authenticate_slaves": "authentication.agents", "authenticate_frameworks": "authentication.frameworks",
		"authenticate": "authentication.frameworks"}
	// partAttributes are those of the blocks masters and agents.
	partAttributes = map[string]string{"isolation": "isolators", "containerizers": "containerizers",
		"launcher": "launcher", "image_providers": "image_providers", "attributes": "attributes",
		"resources": "resources", "work_dir": "work_dir", "port": "port", "logging_level": "logging_level",
		"quorum": "quorum", "credential": "credential", "credentials": "credentials", "default_role": "default_role"}
)

// flagAttribute returns the attribute behind a flag, or behind a file of a flag directory such as resources/mem. A flag
// that follows from other settings keeps its name.
func flagAttribute(d *cluster.Daemons, name string) daemon.Attribute {
	flag, item, isItem := strings.Cut(name, "/")
	switch _, given := d.Given[name]; {
	case given:
		return daemon.Attribute{Name: d.Part + ".flags." + name}
	case flag == "resources" && (strings.HasPrefix(item, "mem") || strings.HasPrefix(item, "disk")):
		return daemon.Attribute{Name: d.Part + ".resources." + item, Unit: providers.InMegabytes}
	case isItem:
		return daemon.Attribute{Name: d.Part + "." + flag + "." + item}
	case partAttributes[name] != "":
		return daemon.Attribute{Name: d.Part + "." + partAttributes[name]}
	}
	return daemon.Attribute{Name: cmp.Or(clusterAttributes[name], d.Part+" --"+strings.TrimPrefix(name, "?"))}
}

// settingAttribute returns the attribute behind a setting in a file of /etc/default.
func settingAttribute(d *cluster.Daemons, s setting.Setting) (daemon.Attribute, bool) {
	if flag, isFlag := strings.CutPrefix(s.Name, "--"); isFlag {
		return flagAttribute(d, flag), true
	}
	usual, known := daemon.UsualAttribute(s)
	usual.Name = cmp.Or(clusterAttributes[s.Name], d.Part+"."+usual.Name)
	return usual, known
}

// explainFlags explains the deltas of a flag directory. Where a flag has no file before or after, the running process
// tells whether its value changes.
func explainFlags(d *cluster.Daemons, own process.Daemon) func(plan.Input, plan.Delta) ([]plan.Edit, bool) {
	return func(in plan.Input, delta plan.Delta) ([]plan.Edit, bool) {
		name := delta.Field
		live, _ := own.ProcessIn(in.Facts)
		flags, _ := settings.Running(live)
		running, wanted := withItems(flags), withItems(own.Want)
		switch before, runs := running[name]; {
		case strings.HasSuffix(name, ".mode"):
			return nil, false
		case delta.Secret, delta.Before != "" && delta.After != "":
		case runs && before == wanted[name]:
			return nil, true
		case runs && wanted[name] != "": // it moves to other files, such as one for each resource
			delta.Before, delta.After = before, wanted[name]
		case runs:
			delta.Before = before
		}
		edits := flagAttribute(d, name).Edit(delta.Before, delta.After)
		if delta.After == "" { // the block has no attribute that is likelier
			edits[0].Field = strings.Replace(edits[0].Field, " --", ".flags.", 1)
		}
		edits[0].Secret = settings.Withheld(own.Secret[name], delta.Before, delta.After)
		return edits, true
	}
}

// withItems returns flags, and each attribute and resource under the name of its file. These two flags are sorted.
func withItems(flags map[string]string) map[string]string {
	all := maps.Collect(maps.All(flags))
	for _, flag := range []string{"attributes", "resources"} {
		if flags[flag] == "" {
			continue
		}
		items := providers.SortedSet(strings.Split(flags[flag], ";"))
		all[flag] = strings.Join(items, ";")
		for _, item := range items {
			name, value, _ := strings.Cut(item, ":")
			all[flag+"/"+name] = value
		}
	}
	return all
}
