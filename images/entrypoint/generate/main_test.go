package main

import (
	"bytes"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/providers/onhost"
)

// embedded is a program that a package embeds. Its directories are relative to the project.
type embedded struct {
	dir, source string
	binaries    string // below dir
	platforms   []string
	binary      func(platform string) ([]byte, error)
	quick       bool // it uses few of Go's own packages
}

// TestTheSourceGivesTheEmbeddedPrograms builds the entrypoint for this machine again, and all
// programs for every platform with CLUSTERFORM_ACCEPTANCE_LONG in the environment: that compiles
// Go's own packages for each. It needs the toolchain that built the embedded ones, since
// another gives other bytes.
func TestTheSourceGivesTheEmbeddedPrograms(t *testing.T) {
	if testing.Short() {
		t.Skip("too slow with -short")
	}
	t.Chdir("../../..")
	t.Run("entrypoint", embedded{"./images/entrypoint", "./images/entrypoint/program", "binaries",
		entrypoint.Platforms(), entrypoint.Binary, true}.test)
	t.Run("tester", embedded{"./images/entrypoint", "./images/entrypoint/tester", "binaries/tester",
		entrypoint.TesterPlatforms(), entrypoint.Tester, false}.test)
	t.Run("follower", embedded{"./providers/onhost", "./providers/onhost/program", "binaries",
		[]string{"linux/amd64", "linux/arm64"},
		func(platform string) ([]byte, error) { return onhost.Binary(filepath.Base(platform)) }, false}.test)
}

func (e embedded) test(t *testing.T) {
	data, err := os.ReadFile(filepath.Join(e.dir, e.binaries, sums))
	if err != nil {
		t.Fatal(err)
	}
	made, list, _ := strings.Cut(string(data), "\n")
	toolchain, from, _ := strings.Cut(made, " ")
	now, err := origin(e.source)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.HasSuffix(now, " "+from) {
		t.Errorf("the source is not that of the embedded programs: run go generate %s", e.dir)
	}
	want := ""
	for _, platform := range e.platforms {
		program, err := e.binary(platform)
		if err != nil {
			t.Fatal(err)
		}
		want += line(program, platform)
	}
	if list != want {
		t.Errorf("%s does not list what is embedded:\n got %swant %s", sums, list, want)
	}
	if toolchain != runtime.Version() {
		t.Skipf("the programs were built by %s, this is %s: run GOTOOLCHAIN=%[1]s go test ./images/entrypoint/generate",
			toolchain, runtime.Version())
	}
	for _, platform := range e.platforms {
		if os.Getenv("CLUSTERFORM_ACCEPTANCE_LONG") == "" && !(e.quick && platform == "linux/"+runtime.GOARCH) {
			continue
		}
		program, err := build(e.source, platform)
		if err != nil {
			t.Fatal(err)
		}
		if got := line(program, platform); !strings.Contains(list, got) {
			t.Errorf("the source gives another program than the embedded one: run go generate %s\n%s", e.dir, got)
		}
		packed, err := pack(program)
		again, _ := pack(program)
		if err != nil || !bytes.Equal(packed, again) {
			t.Errorf("%s: packing twice differs: %v", platform, err)
		}
	}
}
