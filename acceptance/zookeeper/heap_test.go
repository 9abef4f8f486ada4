//go:build acceptance

package zookeeper

import (
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

// TestAcceptanceOutOfMemory fills the heap of a server. It must end, and serve its data again with a larger heap.
func TestAcceptanceOutOfMemory(t *testing.T) {
	suite.InTurn(t)
	s := suite.NewLab(t, "accheap", suite.JavaBase, "z1")
	d := suite.NewConfiguration(t, s, "zk", `zookeeper "main" {
  open  = true
  hosts = [host.z1]
  heap  = "64MB"
}
`)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	address := suite.Address(t, s, "z1")
	conn, _, err := zk.Connect([]string{address + ":2181"}, 10*time.Second, zk.WithLogger(mesostest.QuietLogger{}))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Create("/kept", []byte("first"), 0, zk.WorldACL(zk.PermAll)); err != nil {
		t.Fatal(err)
	}
	for written := 0; err == nil && written < 400; written++ {
		_, err = conn.Create("/large", make([]byte, 400<<10), zk.FlagSequence, zk.WorldACL(zk.PermAll))
	}
	conn.Close()
	suite.Until(t, s, "z1", "journalctl -u zookeeper | grep status=9/KILL")

	suite.Edit(t, d, "main.cf.hcl", "64MB", "512MB")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	if got := onServer(t, address); got != "first" {
		t.Errorf("/kept is %q, want %q", got, "first")
	}
}
