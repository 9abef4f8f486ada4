package all_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestTwoBlocksWithOneEngine(t *testing.T) {
	_, ds := evaluate(t, `
host "both" { address = "10.0.0.99" }
docker "own" { on = host.both }
swarm "other" { managers = host.both }
`)
	if !strings.Contains(fmt.Sprint(ds), "engine = docker.NAME") {
		t.Errorf("the errors are %v", ds)
	}
}
