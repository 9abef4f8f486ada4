package acceptance

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/clusterform/clusterform/plan/sample"
)

// recorder stands for each program that the check calls. It logs its call, and fails if that matches FAILING.
const recorder = `#!/bin/sh
call="${0##*/} $*"
case $1:$CLUSTERFORM_ACCEPTANCE_WHOLE in test:1) call="$call with all cases" ;; esac
echo "$call" >>"$CALLS"
case $call in
*/choose\ *) echo "1 Suite_$4 ./suites" >"$6/calls"; : >"$6/deb"; : >"$6/conda" ;;
*/progress\ *) cat ;;
"id -u") echo 0 ;;
"dpkg-query "*) echo "install ok installed" ;;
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
	`^go test .* -coverprofile .* \./\.\.\. with all cases$`,
	`^go run .*/progress 1$`,
	`^go run .*/rules `,
	`^go test .* -race `,
	`^go test .* -tags acceptance .*Suite_due`,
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
	for _, check := range checks {
		if !regexp.MustCompile("(?m)" + check).MatchString(calls) {
			t.Errorf("no call matches %s:\n%s", check, calls)
		}
	}
}

// Some checks run in the background, where a failure is easily lost.
func TestCIFailsWithEachCheck(t *testing.T) {
	for _, check := range sample.Of(checks, 3) {
		if _, err := runCI(t, check); err == nil {
			t.Errorf("CI passes although %s fails", check)
		}
	}
}
