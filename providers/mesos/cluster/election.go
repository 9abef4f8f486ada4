package cluster

import (
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/reach"
	"github.com/clusterform/clusterform/providers/kit/rolling"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/zookeeper"
)

// Election is how masters elect their leader, and how agents and frameworks find it.
type Election struct {
	ZK    providers.Text // zk://…
	Shown string         // without a password
	Ready string         // barrier of the ensemble, "" when it is not declared here
	// Servers are those of the ensemble.
	Servers []reach.Server
	// Clients are those of the ensemble, nil if it isn't declared here.
	Clients *rolling.Clients
	// Ensemble is nil if it isn't declared here. Tenant is the masters' login there, nil if they need none.
	Ensemble *zookeeper.Handle
	Tenant   *zookeeper.Tenant
	// Standalone: there is one master, which leads at once, and no ZooKeeper.
	Standalone bool
}

// zkText is what Mesos takes as an address of ZooKeeper with a path.
var zkText = lazy.Compile(`^zk://(?:[^@/]+@)?[^@/,\s]+(?:,[^@/,\s]+)*(/[^\s]*)$`)

func newElection(in *providers.Instance, b *Block) (Election, diag.List) {
	p := b.ZKPath.Or("/mesos")
	if !plainPath(p) || p == "/" {
		return Election{}, diag.Errorf(b.ZKPath.At, "Not a path in ZooKeeper", "zk_path must be an absolute path other than the root, such as /mesos; this is %q.", p)
	}
	switch {
	case b.Alone.V:
		return Election{Standalone: true}, checkStandalone(b)
	case b.ZooKeeper.Set && b.ZK.Set:
		return Election{}, diag.Errorf(b.ZK.At, "Two ensembles", "zookeeper and zk both name the ensemble that elects the leading master. Remove one of them.")
	case b.ZooKeeper.Set:
		h, ok := in.World.Handles[b.ZooKeeper.V.ID].(*zookeeper.Handle)
		if !ok {
			return Election{}, diag.Errorf(b.ZooKeeper.At, "Not a ZooKeeper ensemble", "zookeeper must refer to a zookeeper block; %s isn't one.", b.ZooKeeper.V.ID)
		}
		return Election{ZK: providers.PlainText(h.URL(p)), Shown: h.URL(p), Ready: h.Ready, Servers: h.Servers(),
			Clients: h.Clients, Ensemble: h, Tenant: h.Tenant("mesos", p)}, nil
	case b.ZK.Set:
		url := b.ZK.V.Reveal()
		if !zkText.MatchString(url) {
			return Election{}, diag.Errorf(b.ZK.At, "Not an address of ZooKeeper", "zk must look like zk://host:2181,host:2181/path, with one scheme, a port for each host and a path at the end.")
		}
		e := Election{ZK: b.ZK.V, Shown: url}
		if at := strings.LastIndex(url, "@"); at >= 0 {
			e.ZK.Sensitive, e.Shown = true, "zk://"+url[at+1:]
		}
		e.Servers = zookeeper.ServersOf(url)
		if b.ZKPath.Set {
			return e, diag.Errorf(b.ZKPath.At, "Two paths in ZooKeeper", "zk already ends with the path. Remove zk_path.")
		}
		return e, nil
	}
	return Election{}, diag.Errorf(in.Range, "No ZooKeeper", "Masters elect their leader through ZooKeeper. Refer to a zookeeper block with zookeeper = zookeeper.…, or set the address of an ensemble that isn't declared here: zk = \"zk://host:2181/mesos\". A single master for trials needs no ZooKeeper: set standalone = true.")
}

// checkStandalone checks a cluster of one master without ZooKeeper, which agents know by
// its address.
func checkStandalone(b *Block) diag.List {
	var ds diag.List
	for name, at := range map[string]diag.Range{"zookeeper": b.ZooKeeper.At, "zk": b.ZK.At, "zk_path": b.ZKPath.At} {
		if at != (diag.Range{}) {
			ds = append(ds, diag.Errorf(at, "Standalone master with ZooKeeper", "With standalone = true there is no ZooKeeper, so %s has no effect. Remove one of the two.", name)...)
		}
	}
	if b.Masters == nil {
		return ds
	}
	if n := len(b.Masters.Hosts.V); n > 1 {
		ds = append(ds, diag.Errorf(b.Masters.Hosts.At, "Several standalone masters", "Without ZooKeeper, every master leads its own cluster, but this block has %d masters. Keep one host, or set zookeeper.", n)...)
	}
	if b.Masters.Quorum.Set {
		ds = append(ds, diag.Errorf(b.Masters.Quorum.At, "Quorum of one", "A standalone master has no quorum. Remove quorum.")...)
	}
	return ds
}

// setting is the value of the variable ZK or MASTER. A secret address is replaced by the name of
// its file, so that it doesn't show in the list of processes.
func (e Election) setting() string {
	if e.ZK.Sensitive {
		return "file://" + process.ZooKeeperPath
	}
	return "`cat " + process.ZooKeeperPath + "`"
}

// flag is the value that the daemon gets in the end.
func (e Election) flag() string {
	if e.ZK.Sensitive {
		return "file://" + process.ZooKeeperPath
	}
	return e.ZK.Reveal()
}

// ZooKeeperLogin names the file in which masters have the address with their login. Agents and frameworks only read.
const ZooKeeperLogin, ZooKeeperLoginPath = "zk_login", "/etc/mesos/zk-login"

// ofMasters returns the setting and the flag of masters.
func (e Election) ofMasters() (setting, flag string) {
	if e.Tenant != nil {
		return "file://" + ZooKeeperLoginPath, "file://" + ZooKeeperLoginPath
	}
	return e.setting(), e.flag()
}

// leading is how agents find the leading master: through ZooKeeper, or by the address of the only
// master.
func (c *Cluster) leading() string {
	if c.Election.Standalone {
		return fmt.Sprintf("%s:%d", c.Masters.Nodes[0].IP, c.Masters.Nodes[0].Port)
	}
	return c.Election.flag()
}

// ElectionHint says what the masters need to elect a leader.
func (c *Cluster) ElectionHint() string {
	return fmt.Sprintf("%s elect a leader %s; %d must start within a minute of each other, "+
		"or they give up and restart.",
		diag.Capitalize(providers.Count(len(c.Masters.Nodes), "master")), c.ElectedBy(), c.Masters.Quorum)
}

// ElectedBy says in hints how masters and agents find each other.
func (c *Cluster) ElectedBy() string {
	if c.Election.Standalone {
		return "by its address " + c.leading()
	}
	return "over ZooKeeper at " + c.Election.Shown
}
