package entrypoint

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/images/entrypoint/rules"
)

func TestBothFormsFindTheNameServer(t *testing.T) {
	start := strings.Index(scriptFunctions, "_cf_name_server() {")
	function, _, _ := strings.Cut(scriptFunctions[start:], "\n}\n")
	for settings, want := range map[string]string{
		"# nameserver 192.0.2.9\nsearch a\nnameserver\t192.0.2.1 # first\nnameserver 192.0.2.2\n": "192.0.2.1",
		"nameserver\nnameserver 2001:db8::1":                                                      "[2001:db8::1]",
		"search a\n":                                                                              "",
	} {
		if got := rules.FirstNameServer([]byte(settings)); got != want {
			t.Errorf("the program finds %q in %q", got, settings)
		}
		file := filepath.Join(t.TempDir(), "resolv.conf")
		if err := os.WriteFile(file, []byte(settings), 0o600); err != nil {
			t.Fatal(err)
		}
		script := function + "\n}\n_cf_name_server \"$0\"; printf %s \"$" + rules.NameServer + "\""
		if got, err := exec.Command("/bin/sh", "-c", script, file).Output(); err != nil || string(got) != want {
			t.Errorf("the script finds %q in %q: %v", got, settings, err)
		}
	}
}
