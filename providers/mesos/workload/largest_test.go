package workload

import (
	"fmt"
	"testing"

	"github.com/clusterform/clusterform/plan/rollout"
	"github.com/clusterform/clusterform/providers/mesos/message"
)

func TestTasksOfTheLargestAgentShareWhatIsFree(t *testing.T) {
	agent := func(id string, mem, used float64) Agent {
		return Agent{ID: id, Hostname: id, Resources: map[string]any{"mem": mem},
			Used: Used{Scalars: message.Scalars{Mem: used}}}
	}
	onLarge := func(name string, mem float64) App {
		shape := Shape{Amounts: map[string]float64{"mem": mem}}
		return App{App: rollout.App{Name: name, Wanted: 1}, Tasks: []Task{{Agent: "large"}}, Takes: shape.Amounts,
			Room: func(agents []Agent) int { return shape.Room(agents, 1).Tasks }}
	}
	for used, want := range map[float64]string{0: "large []", 300: "large [/small]", 500: "large [/big]"} {
		largest, lack := WithoutLargest([]Agent{agent("other", 1000, used), agent("large", 2000, 900)},
			[]App{onLarge("/small", 300), onLarge("/big", 600)})
		if got := fmt.Sprint(largest.ID, " ", lack); got != want {
			t.Errorf("with %v MB in use: got %s, want %s", used, got, want)
		}
	}
}
