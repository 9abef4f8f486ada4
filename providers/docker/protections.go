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
			if !isEngine || q.Destroy {
				continue
			}
			if key := role.settingsChange(q, r.Lane); key != "" {
				out[key] = append(role.accessEffects(q, r.Lane), role.labelEffects(q, r.Lane)...)
			}
		}
		return out
	}
}

// changeOf returns the key of the change that writes or removes a file, "" for none.
func changeOf(q *plan.Inquiry, lane, path string) string {
	for _, c := range q.PlannedOn(lane) {
		if slices.Contains(steps.FilesOf(c.Change.Ops), path) {
			return c.Key()
		}
	}
	return ""
}

var optionsAreUnknown = plan.Rule{Kind: plan.Exposes, Needs: plan.AllowAccess,
	When: "The settings of an engine change, and its host doesn't tell the present ones."}

// accessEffects returns the access that opens or closes when daemon.json or the engine's drop-in change.
func (e *Engine) accessEffects(q *plan.Inquiry, lane string) []plan.Effect {
	before, after, known := e.pending(q, lane)
	if !known {
		e := optionsAreUnknown.On("the API of Docker", "possibly, because the present options can't be read", "")
		return []plan.Effect{e.Assumed(noAnswer)}
	}
	return append(protections.Lost(before, after), e.bridgeEffects(q, lane, bridgeOf(before), bridgeOf(after))...)
}

// joinSettings joins keys and options under the names of the options. Of the sockets, it keeps those for TCP.
func joinSettings(keys, options setting.List) setting.List {
	names := map[string]string{"hosts": "host", "labels": "label", "authorization-plugins": "authorization-plugin"}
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
