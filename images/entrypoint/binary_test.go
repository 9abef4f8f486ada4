package entrypoint_test

import (
	"bytes"
	"debug/elf"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"sync"
	"testing"

	"debug/buildinfo"

	"github.com/clusterform/clusterform/images/entrypoint"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/sample"
)

var machines = map[string]elf.Machine{
	"linux/386": elf.EM_386, "linux/amd64": elf.EM_X86_64, "linux/arm": elf.EM_ARM, "linux/arm64": elf.EM_AARCH64,
	"linux/ppc64le": elf.EM_PPC64, "linux/riscv64": elf.EM_RISCV, "linux/s390x": elf.EM_S390,
}

// plainBuild compiles the program with the flags of the tests, so that Go reuses its own compiled packages.
var plainBuild = sync.OnceValues(func() ([]byte, error) {
	dir, err := os.MkdirTemp("", "entrypoint-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if out, err := exec.Command("go", "build", "-buildvcs=false", "-o", dir, "./program").CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%w: %s", err, out)
	}
	return os.ReadFile(filepath.Join(dir, "program"))
})

// bytesFor returns the program that images get. The sample of the tests takes a plain build instead.
func bytesFor(t testing.TB, platform string) []byte {
	t.Helper()
	if platform == own() && !sample.All() {
		program, err := plainBuild()
		if err != nil {
			t.Fatal(err)
		}
		return program
	}
	program, err := entrypoint.For(entrypoint.Renderer, platform).Bytes(t.Context(), func(text string) { t.Log(text) })
	if err != nil {
		t.Fatal(err)
	}
	return program
}

// maxSize is the most bytes that the program may add to an image.
const maxSize = 2_000_000

func TestBinaries(t *testing.T) {
	if len(entrypoint.Platforms(entrypoint.Renderer)) != len(machines) {
		t.Errorf("platforms: %v", entrypoint.Platforms(entrypoint.Renderer))
	}
	for _, platform := range entrypoint.Platforms(entrypoint.Renderer) {
		if !sample.All() || platform != own() && !sample.Long() {
			continue // each such build compiles Go's own packages again
		}
		program := bytesFor(t, platform)
		if len(program) > maxSize {
			t.Errorf("%s: %d bytes, more than %d", platform, len(program), maxSize)
		}
		file, err := elf.NewFile(bytes.NewReader(program))
		if err != nil {
			t.Errorf("%s: %v", platform, err)
			continue
		}
		if file.Machine != machines[platform] {
			t.Errorf("%s: it is for %v", platform, file.Machine)
		}
		for _, p := range file.Progs {
			if p.Type == elf.PT_INTERP || p.Type == elf.PT_DYNAMIC {
				t.Errorf("%s: it is not static: %v", platform, p.Type)
			}
		}
		if file.Section(".symtab") != nil || file.Section(".debug_info") != nil {
			t.Errorf("%s: it is not stripped", platform)
		}
		info, err := buildinfo.Read(bytes.NewReader(program))
		if err != nil || !isOurs(info) {
			t.Errorf("%s: %v: built from %+v", platform, err, info)
		}
		if bytes.Contains(program, []byte("/root/")) || bytes.Contains(program, []byte("/home/")) {
			t.Errorf("%s: it holds a path of the machine that built it", platform)
		}
	}
}

// isOurs holds for a program made of the standard library and this module, with
// no trace of a working copy.
func isOurs(info *debug.BuildInfo) bool {
	for _, s := range info.Settings {
		if strings.HasPrefix(s.Key, "vcs") {
			return false
		}
	}
	return info.Path == "github.com/clusterform/clusterform/images/entrypoint/program" && len(info.Deps) == 0
}

func TestPlatforms(t *testing.T) {
	arm, err := entrypoint.Binary(entrypoint.Spec{}, "linux/arm")
	if err != nil {
		t.Fatal(err)
	}
	for _, variant := range []string{"linux/arm/v5", "linux/arm/v6", "linux/arm/v7"} {
		if got, err := entrypoint.Binary(entrypoint.Spec{}, variant); err != nil || got.ID != arm.ID {
			t.Errorf("%s: %v", variant, err)
		}
	}
	for _, platform := range []string{"", "linux", "amd64", "linux/", "linux/mips64le", "windows/amd64", "linux/amd64/v2/x", "Linux/amd64", "linux/../x"} {
		_, err := entrypoint.Binary(entrypoint.Spec{}, platform)
		var d diag.Diagnostic
		if !errors.As(err, &d) {
			t.Errorf("%q: %v", platform, err)
			continue
		}
		if !strings.Contains(d.Detail, "linux/386, linux/amd64, linux/arm, linux/arm64, linux/ppc64le, linux/riscv64, linux/s390x") || strings.Contains(d.Summary, "mips") {
			t.Errorf("%q: %v", platform, err)
		}
	}
}
