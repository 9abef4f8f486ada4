package docker

import (
	"cmp"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/steps"
)

const tcpSocket = "the TCP socket of Docker"

// protections are the options that protect the engine's API (dockerd --help).
var protections = daemon.Protections{
	{Setting: "authorization-plugin", Address: "the API of Docker", What: "an authorization plugin"},
	{Setting: "host", Holds: daemon.IsSet},
	{Setting: "tlsverify", Holds: daemon.IsOn, Refines: "host", Address: tcpSocket,
		What: "the demand for client certificates"},
	{Setting: "tls", Holds: daemon.IsOn, Refines: "host", Address: tcpSocket, What: "TLS"},
}

// exposures implements providers.Provider.Effects. The effects belong to the files, not to the restart: the
// removal of daemon.json may only take effect with a later one.
func exposures(declared []*plan.Resource) plan.JointEffects {
	return func(q *plan.Inquiry) map[string][]plan.Effect {
		out := map[string][]plan.Effect{}
		for _, r := range declared {
			role, isEngine := daemon.RoleOf[restart](r.Spec)
			if !isEngine || q.Rollback || q.Destroy {
				continue
			}
			file := changeOf(q, r.Lane, settingsPath)
			unit := changeOf(q, r.Lane, role.dropInPath())
			if key := cmp.Or(file, unit); key != "" {
				out[key] = role.exposed(q, r.Lane, file != "", unit != "")
			}
		}
		return out
	}
}

// changeOf returns the key of the change that writes or removes a file, "" for none.
func changeOf(q *plan.Inquiry, lane, path string) string {
	for _, c := range q.Planned {
		if c.Lane == lane && slices.Contains(steps.FilesOf(c.Change.Ops), path) {
			return c.Key()
		}
	}
	return ""
}

// exposed returns the protections that the engine loses when daemon.json or its drop-in change.
func (e *Engine) exposed(q *plan.Inquiry, lane string, newFile, newUnit bool) []plan.Effect {
	line := steps.Output{Script: e.commandLine()}
	f, read := q.Facts(lane, settingsFile, linkedSettings, line)
	file, _ := settingsFile.In(f)
	linked, _ := linkedSettings.In(f)
	running, _ := line.In(f)
	if !read || running.Late {
		return []plan.Effect{{Kind: plan.Exposes, Object: "the API of Docker", Needs: plan.AllowAccess,
			Detail: "possibly, because the present options can't be read"}}
	}
	keys := append(keysOf(file.Content), keysOf(linked.Stdout)...)
	options := optionsOf(strings.Fields(string(running.Stdout)))
	before := forAccess(keys, options)
	if e.settings != nil {
		keys = keysOf(e.settings.Content)
	} else if newFile {
		keys = nil
	}
	if e.dropIn != nil || newUnit {
		options = optionsOf(e.args)
	}
	return protections.Lost(before, forAccess(keys, options))
}

// forAccess joins keys and options under the names of the table. Of the sockets, it keeps those for TCP.
func forAccess(keys, options setting.List) setting.List {
	names := map[string]string{"hosts": "host", "authorization-plugins": "authorization-plugin"}
	all := setting.List(providers.Map(slices.Concat(keys, options), func(s setting.Setting) setting.Setting {
		s.Name = strings.TrimLeft(s.Name, "-")
		s.Name = cmp.Or(names[s.Name], s.Name)
		return s
	}))
	if verify, _ := all.Last("tlsverify"); daemon.IsOn(verify.Value) {
		all = append(all, setting.Key("tls", "true"))
	}
	return all.Without(func(s setting.Setting) bool { return s.Name == "host" && !strings.HasPrefix(s.Value, "tcp://") })
}
