package mesos

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/providers/linux"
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
func explainFlags(d *cluster.Daemons, own process.Daemon) plan.Explainer {
	return func(in plan.Input, delta plan.Delta) ([]plan.Edit, bool) {
		name := delta.Field
		live, _ := own.ProcessIn(in.Facts)
		flags, _ := settings.Running(live)
		running, wanted := withItems(flags), withItems(own.Want)
		switch before, runs := running[name]; {
		case strings.HasSuffix(name, ".mode"):
			return nil, false
		case delta.Before == "" && d.File(name).Secret.IsSet() && delta.After == d.File(name).Path:
			return nil, true // the file explains it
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

// explainCredentials explains the masters' file by the credential blocks.
func explainCredentials(c *cluster.Cluster, file linux.File) plan.Explainer {
	return daemon.ExplainContent(func(in plan.Input, _ plan.Delta) (edits []plan.Edit, ok bool) {
		have, read := secretsInForce(c).In(in.Facts)
		before, valid := cluster.SecretsIn(have.Content)
		after, _ := cluster.SecretsIn([]byte(file.Secret.Reveal()))
		for _, name := range providers.SortedSet(slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))) {
			switch {
			case before[name] == after[name]:
			case before[name] == "":
				edits = append(edits, plan.Edit{Delta: plan.Delta{Field: "credential", After: name}, Public: true})
			case after[name] == "":
				edits = append(edits, plan.Edit{Delta: plan.Delta{Field: "credential", Before: name}, Public: true})
			default:
				edits = append(edits, plan.Edit{Delta: plan.Delta{Field: fmt.Sprintf("credential %q.secret", name)}})
			}
		}
		return edits, read && valid && !have.Truncated && edits != nil
	})
}

// explainCredential explains the file of an agent.
func explainCredential(d *cluster.Daemons, file linux.File) plan.Explainer {
	var own struct{ Principal string }
	_ = json.Unmarshal([]byte(file.Secret.Reveal()), &own) // clusterform wrote it
	return daemon.ExplainCredential(d.Part+".credential", own.Principal)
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
