package entrypoint

import (
	"bytes"
	"compress/gzip"
	"embed"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
)

// MaxSize is the most bytes the program may have on any platform.
const MaxSize = 1_500_000

//go:embed binaries
var binaries embed.FS

// architectures are those the program is built for, as Go names them.
var architectures = []string{"386", "amd64", "arm", "arm64", "ppc64le", "riscv64", "s390x"}

// Platforms lists the platforms that Binary knows, sorted, as in linux/arm64.
func Platforms() []string {
	all := make([]string, len(architectures))
	for i, a := range architectures {
		all[i] = "linux/" + a
	}
	return all
}

// Supports reports whether the program exists for a platform such as linux/amd64 or
// linux/arm/v7. The variant does not matter: the program is built for the oldest.
func Supports(platform string) bool {
	_, ok := architecture(platform)
	return ok
}

// Binary returns the program for a platform as OCI writes it: os/architecture or
// os/architecture/variant. The error for any other is a diag.Diagnostic without a
// source range, for the caller to give it one.
func Binary(platform string) ([]byte, error) {
	arch, ok := architecture(platform)
	if !ok {
		return nil, diag.Diagnostic{
			Summary: "No entrypoint for this platform",
			Detail: fmt.Sprintf("Template blocks aren't supported on %q, only on %s.\n\n"+
				"Remove this platform, or set envsubst, which works wherever the base image has a shell.", platform, strings.Join(Platforms(), ", ")),
		}
	}
	return unpack("binaries/linux-" + arch + ".gz")
}

// unpack returns an embedded program.
func unpack(file string) ([]byte, error) {
	packed, err := binaries.ReadFile(file)
	if err != nil {
		return nil, err
	}
	reader, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return io.ReadAll(reader)
}

// architecture is Go's name for the architecture of a platform.
func architecture(platform string) (string, bool) {
	parts := strings.Split(platform, "/")
	if len(parts) < 2 || len(parts) > 3 || parts[0] != "linux" {
		return "", false
	}
	return parts[1], slices.Contains(architectures, parts[1])
}
