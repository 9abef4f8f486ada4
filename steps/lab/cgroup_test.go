package lab

import (
	"os"
	"path/filepath"
	"testing"
)

func TestContainersLack(t *testing.T) {
	machine := func(file, controllers string) string {
		root := t.TempDir()
		if err := os.Mkdir(filepath.Join(root, "unified"), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(root, file), []byte(controllers), 0o644); err != nil {
			t.Fatal(err)
		}
		return root
	}
	onlyV2, hybrid := machine("cgroup.controllers", "cpu io memory\n"), machine("unified/cgroup.controllers", "hugetlb\n")
	for _, c := range []struct {
		root    string
		version int
		want    string
	}{
		{onlyV2, 0, ""}, {onlyV2, 1, "this machine has only cgroups v2"}, {onlyV2, 2, ""},
		{hybrid, 0, ""}, {hybrid, 1, ""}, {hybrid, 2, "this machine's cgroups v2 lack cpu, memory"},
	} {
		if got := lacks(c.root, c.version, []string{"cpu", "memory"}); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
