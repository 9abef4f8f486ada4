package histories

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"
)

// The README shows the plan that its cluster gets on empty hosts.
func TestPlanOfReadme(t *testing.T) {
	t.Parallel()
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	after := func(beginning string) string {
		_, rest, _ := strings.Cut(string(readme), beginning)
		text, _, _ := strings.Cut(rest, "```")
		return text
	}
	synctest.Test(t, func(t *testing.T) {
		w := newWeek(t, []string{"m1", "m2", "m3", "a1", "a2"})
		w.At.Mesos = "1.11.0"
		addresses := strings.NewReplacer("10.0.0.21", w.At.Addresses["a1"], "10.0.0.22", w.At.Addresses["a2"])
		_, plan, _ := strings.Cut(w.output(addresses.Replace(after("```hcl\n")), "plan"), "will change test:\n\n")
		if plan == "" || plan != after("$ clusterform plan\n") {
			t.Errorf("the README has another plan than\n%s", plan)
		}
	})
}
