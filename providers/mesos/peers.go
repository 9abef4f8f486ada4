package mesos

import (
	"regexp"
	"strconv"

	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/zookeeper"
)

var (
	quorumSetting = lazy.Compile(`(--quorum=["']?|MESOS_QUORUM=["']?|\A)\d+`)
	masterSetting = regexp.MustCompile(`(?m)^MASTER=.*$`)
)

// peers lists the files in which clusterform, the packages and other tools tell a daemon of ZooKeeper and the masters.
func (c *deployment) peers(ro role, flagDir string) daemon.Peers {
	defaults := c.RoleDefaults(ro.Daemons, ro.node).File
	if c.Election.Standalone {
		declared := string(masterSetting.Find(defaults.Content))
		return daemon.Peers{defaults.Path: func(text string) string {
			return masterSetting.ReplaceAllLiteralString(text, declared)
		}}
	}
	files := []string{process.ZooKeeperPath, process.DefaultsPath, defaults.Path, flagDir + "/zk", flagDir + "/master",
		flagDir + "/quorum", cluster.ZooKeeperLoginPath, "/etc/systemd/system/" + ro.Service + ".service"}
	peers := zookeeper.Peers(files, c.Election.ZK.Reveal())
	if ro.Of == release.Master {
		for file, servers := range peers {
			peers[file] = func(text string) string {
				return quorumSetting.ReplaceAllString(servers(text), "${1}"+strconv.Itoa(c.Masters.Quorum))
			}
		}
	}
	return peers
}
