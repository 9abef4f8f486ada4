package api

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/steps"
)

// Enterprise Linux 6 and 7 have curl 7.19 and 7.29, which refuse the option --http1.1 and
// pass over it in a file.
func TestOldCurl(t *testing.T) {
	dir := t.TempDir()
	const curl = `#!/bin/sh
for o; do case $o in --http*) echo "curl: option $o: is unknown" >&2; exit 2 ;; esac; done
grep -q '^url = "http://m1:5050/health"$' && printf 'HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok'
`
	if err := os.WriteFile(dir+"/curl", []byte(curl), 0o755); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "sh", "-c", curlHTTP(steps.HTTP{URL: "http://m1:5050/health"}))
	cmd.Env = []string{"PATH=" + dir + ":" + os.Getenv("PATH")}
	var errs strings.Builder
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if f := curlHTTPFact(steps.HTTP{}, steps.Result{Stdout: out}); err != nil || f.Status != 200 || string(f.Body) != "ok" {
		t.Errorf("%v: %s%s", err, out, errs.String())
	}
}
