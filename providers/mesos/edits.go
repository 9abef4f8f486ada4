package mesos

import (
	"cmp"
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
		"quorum": "quorum", "default_role": "default_role"}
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
		running, runs := flags[name]
		switch {
		case strings.HasSuffix(name, ".mode"):
			return nil, false
		case delta.Secret:
		case delta.Before == "" || delta.After == "":
			if runs && running == own.Want[name] {
				return nil, true
			}
			delta.Before = cmp.Or(running, delta.Before)
		}
		return flagAttribute(d, name).Edit(delta.Before, delta.After), true
	}
}
