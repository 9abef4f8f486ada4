package apptest

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/app"
)

// An interface that stands elsewhere, or has no row, would be an ability that no platform has to account for.
func TestEachInterfaceOfAPlatformIsAnAbility(t *testing.T) {
	// Images, proxies, exports, package move and agents implement these.
	others := []string{"Built", "AddressBook", "Router", "Definition", "Mover", "Meter"}
	declaration := regexp.MustCompile(`(?m)^type ([A-Z]\w*) interface`)
	files, _ := filepath.Glob("../../app/*.go")
	rows := 1 // for plan.Heir
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range declaration.FindAllStringSubmatch(string(text), -1) {
			name := match[1]
			listed := slices.ContainsFunc(abilities, func(a ability) bool { return a.Name() == name })
			switch base := filepath.Base(file); {
			case base == "abilities.go" && listed:
				rows++
			case base != "platform.go" && !slices.Contains(others, name):
				t.Errorf("%s in %s belongs into abilities.go, and needs a row in this package", name, base)
			}
		}
	}
	if rows != len(abilities) {
		t.Errorf("%d of the %d abilities were found", rows, len(abilities))
	}
}

type storing struct{ workload }

func (storing) Stores() []string { return nil }

func TestAbilityIsThereOrExcused(t *testing.T) {
	excused := []app.Excuse{app.Without[app.Storing]("it has no volumes")}
	for _, c := range []struct {
		workload app.Workload
		without  []app.Excuse
		want     string
	}{
		{workload{}, nil, "lack app.Storing"},
		{workload{}, excused, ""},
		{storing{}, nil, ""},
		{storing{}, excused, "need no excuse for app.Storing"},
	} {
		faults := implementation{app.Kind{Runs: app.Apps, Without: c.without}, platform(""), c.workload}.faults()
		got := strings.Join(slices.DeleteFunc(faults, func(f string) bool { return !strings.Contains(f, "Storing") }), "")
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%T with %v: %q", c.workload, c.without, got)
		}
	}
}
