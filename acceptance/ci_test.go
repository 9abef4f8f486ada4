package acceptance

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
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
*/rules\ -packages) echo with/rules ;;
"go list ./steps/... ./...") printf 'with/rules\nwithout/rules\n' ;;
"go env GOCACHE") echo "${CALLS%/*}/cache" ;;
mmdebstrap*) for root; do :; done; mkdir "$root/etc" "$root/root" ;;
"id -u") echo 0 ;;
"dpkg-query "*) echo "install ok installed" ;;
xargs*) cat >/dev/null ;;
esac
! echo "$call" | grep -qE -- "$FAILING"
`

// checks are what CI must run, as patterns of calls.
var checks = []string{
	`^bwrap .* setpriv --reuid=[1-9].* env -i .* go test \./\.\.\.$`,
	`^gofmt -l \.$`,
	`^go vet -tags acceptance \./\.\.\.$`,
	`^go run .*/staticcheck@.* -tags acceptance \./\.\.\.$`,
	`^xargs shellcheck$`,
	`^xargs -r shellcheck -s sh$`,
	`^go run .*/actionlint@.* \.github/workflows/`,
	`^go mod tidy -diff$`,
	`^go test .* -coverprofile \S+ with/rules with all cases$`,
	`^go test .*m without/rules with all cases$`,
	`^go run .*/progress 1$`,
	`^go run .*/rules /`,
	`^go test .* -race `,
	`^go test .* -tags acceptance .*Suite_due`,
}

// runCI runs .ci/run with the recorder, and returns the calls.
func runCI(t *testing.T, failing string) (string, error) {
	if runtime.GOOS != "linux" {
		t.Skip("the scripts of CI are for Linux")
	}
	bin := t.TempDir()
	if err := os.WriteFile(filepath.Join(bin, "recorder"), []byte(recorder), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, program := range []string{"go", "gofmt", "shellcheck", "xargs", "id", "apt-get", "dpkg-query", "git",
		"mmdebstrap", "chown", "bwrap"} {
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

func TestCIBeginsWithTheCommandOfTheREADME(t *testing.T) {
	calls, _ := runCI(t, "^bwrap ")
	if strings.Contains(calls, "\ngo test ") {
		t.Errorf("other tests run first:\n%s", calls)
	}
	readme, err := os.ReadFile("../README.md")
	if err != nil {
		t.Fatal(err)
	}
	command := regexp.MustCompile(`(?m)^(go test .*?) +#`).FindSubmatch(readme)
	if command == nil || !strings.HasSuffix(calls[:strings.LastIndex(calls, "\nchown ")], " "+string(command[1])) {
		t.Errorf("the README has %q, but CI ran:\n%s", command, calls)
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
