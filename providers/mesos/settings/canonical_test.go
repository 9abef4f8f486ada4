package settings

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

func TestCanonicalLeavesOutUnreadVariables(t *testing.T) {
	const file = `ZK="zk://10.0.0.11:2181/mesos"
CLUSTER="legacy"
LOGS=/var/log/mesos
export MESOS_OPTION_PREFIX=MESOS_
export MESOS_GC_DELAY=1days
export MESOS_NATIVE_JAVA_LIBRARY=/opt/libmesos.so`
	for of, want := range map[release.Component]string{
		release.Master: "CLUSTER LOGS MESOS_NATIVE_JAVA_LIBRARY ZK",
		release.Agent:  "LOGS MESOS_GC_DELAY MESOS_NATIVE_JAVA_LIBRARY",
	} {
		var names []string
		for _, s := range Canonical(of, setting.Shell(file)) {
			names = append(names, s.Text)
		}
		if got := strings.Join(names, " "); got != want {
			t.Errorf("%s: got %s, want %s", of, got, want)
		}
	}
}
