package scheduler

import (
	"testing"

	"github.com/clusterform/clusterform/providers/mesos/message"
)

func TestTaskOnTheBridgePublishesAPort(t *testing.T) {
	for mode, want := range map[string]int{"BRIDGE": 1, "HOST": 0} {
		info := Task{Docker: true, Image: "web", Mode: mode}.info("t", message.ID{}, nil)
		if got := info.Container.Docker.Parameters; len(got) != want {
			t.Errorf("%s: got the options %v", mode, got)
		}
	}
}
