package acceptance

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// recorder stands for each program that the check calls. It logs its call, and fails if that matches FAILING.
const recorder = `#!/bin/sh
call="${0##*/} $*"
echo "$call" >>"$CALLS"
case $call in
"go build -o "*) for tool in choose progress rules; do ln -s "$0" "$3$tool"; done ;;
"choose "*) echo "1 Suite_$4 ./suites" >"$2" ;;
"progress "*) cat ;;
"id -u") echo 0 ;;
"dpkg-query "*) echo "install ok installed" ;;
"xargs cat") echo "func TestOne(t *testing.T) {" ;;
xargs*) cat >/dev/null ;;
esac
! echo "$call" | grep -qE -- "$FAILING"
`

// checks are what CI must run, as patterns of calls.
var checks = []string{
	`^gofmt -l \.$`,
	`^go vet -tags acceptance \./\.\.\.$`,
	`^go run .*/staticcheck@.* -tags acceptance \./\.\.\.$`,
	`^xargs shellcheck$`,
	`^xargs -r shellcheck -s sh$`,
	`^go run .*/actionlint@.* \.github/workflows/`,
	`^go mod tidy -diff$`,
	`^go run .*/gotestsum@.* -vet=off -coverprofile .* \./\.\.\.$`,
	`^rules `,
	`^go run .*/gotestsum@.* -race `,
	`^go run .*/gotestsum@.* -tags acceptance .*Suite_first`,
	`^go run .*/gotestsum@.* -tags acceptance .*Suite_core,short,due`,
}

// runCI runs .ci/run with the recorder, and returns the calls.
func runCI(t *testing.T, failing string) (string, error) {
	bin := t.TempDir()
	if err := os.WriteFile(filepath.Join(bin, "recorder"), []byte(recorder), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, program := range []string{"go", "gofmt", "shellcheck", "xargs", "id", "apt-get", "dpkg-query"} {
		if err := os.Symlink("recorder", filepath.Join(bin, program)); err != nil {
			t.Fatal(err)
		}
	}
	log := filepath.Join(bin, "calls")
	cmd := exec.CommandContext(t.Context(), "../.ci/run")
	cmd.Env = []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "CALLS=" + log, "FAILING=" + failing}
	out, failure := cmd.CombinedOutput()
	calls, err := os.ReadFile(log)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return string(calls), failure
}

func TestCIRunsEveryCheck(t *testing.T) {
	calls, err := runCI(t, "^no call$")
	if err != nil {
		t.Fatalf("%v after\n%s", err, calls)
	}
	if strings.Contains(calls, " -short") {
		t.Errorf("CI runs the short form of tests:\n%s", calls)
	}
	for _, check := range checks {
		if !regexp.MustCompile("(?m)" + check).MatchString(calls) {
			t.Errorf("no call matches %s:\n%s", check, calls)
		}
	}
}

// Some checks run in the background, where a failure is easily lost.
func TestCIFailsWithEachCheck(t *testing.T) {
	if testing.Short() {
		t.Skip("too slow with -short")
	}
	for _, check := range checks {
		if _, err := runCI(t, check); err == nil {
			t.Errorf("CI passes although %s fails", check)
		}
	}
}
