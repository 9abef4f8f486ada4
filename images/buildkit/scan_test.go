package buildkit

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/images"
	"github.com/clusterform/clusterform/images/buildkit/solve"
)

func TestScanner(t *testing.T) {
	shell := func(line string) []string { return []string{"/bin/sh", "-c", line} }
	for _, c := range []struct {
		command []string
		timeout time.Duration
		want    string // "" if the image passes
		verdict bool
	}{
		{shell(`cmp - "$SBOM" && test "${SBOM##*/}" = image.cdx.json`), time.Minute, "", false},
		{shell("echo CVE-1 >&2; exit 2"), time.Minute, "for linux/arm64 isn't delivered, because its scanner exited with status 2.\n    CVE-1", true},
		{shell("no-such-scanner"), time.Minute, "gave no verdict: exit status 127", false},
		{[]string{"no-such-scanner"}, time.Minute, "not found", false},
		{shell("kill -9 $$"), time.Minute, "gave no verdict: signal: killed", false},
		{shell("sleep 600; true"), time.Millisecond, "longer than its timeout of 1ms", false},
	} {
		s := images.Scanner{Command: c.command, Format: "cyclonedx", Timeout: c.timeout}
		said, err := runScanner(t.Context(), s, []byte("{}\n"))
		if (err == nil) != (c.want == "") {
			t.Errorf("%q: %v: %s", c.command, err, said)
		}
		if err == nil {
			continue
		}
		err = scanFault(s, "linux/arm64", said, err)
		if _, verdict := errors.AsType[*solve.RefusedError](err); verdict != c.verdict || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: %T: %[2]v", c.command, err)
		}
	}
}
