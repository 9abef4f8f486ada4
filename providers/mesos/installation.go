package mesos

import (
	"cmp"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/source"
)

// Installation is Mesos on the host of a master or an agent.
type Installation struct {
	process.Origin
	Programs *plan.Resource // installs it
	// CRAMMD5 brings what libmesos needs to authenticate; nil if no daemon on the host does that.
	CRAMMD5 *plan.Resource
}

// InImage reports whether the host has no file of it, and so no libmesos.
func (i *Installation) InImage() bool { return i.Source != nil && i.Kind == source.Container }

// cramMD5 adds the default mechanism of authentication to a daemon with credentials. A daemon loads it
// once, so it restarts unless it can do without: a master's credentials may be for HTTP alone.
func (c *deployment) cramMD5(ro role) {
	credentials, mechanism := "credential", "authenticatee"
	if ro.Of == release.Master {
		credentials, mechanism = "credentials", "authenticators"
	}
	flags, on := ro.Values(), c.installations[ro.node.Host.Name]
	if flags[credentials] == "" || cmp.Or(flags[mechanism], "crammd5") != "crammd5" || on.InImage() {
		return
	}
	if on.CRAMMD5 == nil {
		on.CRAMMD5 = ro.d.Add("cram_md5", on.Source.CRAMMD5(on.LibraryPath(), on.Declared))
		on.CRAMMD5.Triggers = []string{on.Programs.Key()}
	}
	ro.d.Needs = append(ro.d.Needs, on.CRAMMD5.Key())
	demands := ro.On("authenticate_agents", "authenticate_slaves", "authenticate_frameworks", "authenticate")
	if ro.Of == release.Agent || demands {
		ro.d.RestartOn(on.CRAMMD5)
	}
}
