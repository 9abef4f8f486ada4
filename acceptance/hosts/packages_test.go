//go:build acceptance

package acceptance

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/steps/lab"
)

// smallDeb makes a package with a script that runs when it is set up, and further lines in its
// control file.
func smallDeb(t *testing.T, name, setup string, control ...string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), name)
	if err := os.MkdirAll(dir+"/DEBIAN", 0o755); err != nil {
		t.Fatal(err)
	}
	for file, text := range map[string]string{
		"control":  fmt.Sprintf("Package: %s\nVersion: 1.0-1\nArchitecture: all\nMaintainer: a test <test@example.com>\nDescription: a test\n%s", name, strings.Join(control, "")),
		"postinst": "#!/bin/sh\n" + setup + "\n",
		"md5sums":  "",
	} {
		if err := os.WriteFile(dir+"/DEBIAN/"+file, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := exec.CommandContext(t.Context(), "dpkg-deb", "--root-owner-group", "-b", dir, dir+".deb").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return dir + ".deb"
}

// transactions counts the calls of apt-get that changed packages of a host.
func transactions(t *testing.T, s *lab.State, host string) int {
	return strings.Count(on(t, s, host, "cat /var/log/apt/history.log 2>/dev/null || :"), "Start-Date:")
}

// Packages are installed in one transaction. If one can't be set up, the error names it, and
// the others are still installed.
func packagesInOneGo(t *testing.T, s *lab.State) {
	text := `package "tools" {
  on    = host.h1
  names = ["tree", "rsyslog"]
}
`
	files := map[string]string{}
	for _, name := range []string{"cf-first", "cf-second", "cf-third"} {
		files[name] = smallDeb(t, name, "[ "+name+" != cf-second ] || [ -e /etc/cf-allowed ] || { echo it may not; exit 3; }")
		text += fmt.Sprintf("\npackage %q {\n  on   = host.h1\n  file = %q\n  hold = true\n}\n", name, files[name])
	}
	d := configured(t, s, "packages", text)
	r := d.Run(t.Context(), "apply", "-auto-approve")
	if r.Code != 1 {
		t.Errorf("want exit status 1: %s", r)
	}
	want(t, r.Stderr, `package\.cf-second`, "it may not")
	for _, other := range []string{"package.tools", "cf-first", "cf-third"} {
		if strings.Contains(r.Stderr, other) {
			t.Errorf("%s is told to have failed: %s", other, r.Stderr)
		}
	}
	want(t, on(t, s, "h1", "dpkg-query -W -f '${Package} ${Status}\\n' tree rsyslog cf-first cf-second cf-third"),
		"tree install ok installed", "rsyslog install ok installed", "cf-first hold ok installed", "cf-third hold ok installed", "cf-second install ok half-configured")
	on(t, s, "h1", "touch /etc/cf-allowed")
	must(t, d, 0, "apply", "-auto-approve")
	must(t, d, 0, "plan", "-detailed-exitcode")

	// A new build with the same version replaces the installed one, once.
	if err := os.Rename(smallDeb(t, "cf-first", "touch /etc/cf-built-again"), files["cf-first"]); err != nil {
		t.Fatal(err)
	}
	want(t, must(t, d, 0, "apply", "-auto-approve").Stdout, `1\.0-1 \(sha256:`)
	on(t, s, "h1", "rm /etc/cf-built-again")
	must(t, d, 0, "plan", "-detailed-exitcode")
	gone(t, d)

	before := transactions(t, s, "h1")
	must(t, d, 0, "apply", "-auto-approve")
	if n := transactions(t, s, "h1") - before; n != 2 { // one for packages from repositories, one for package files
		t.Errorf("%d transactions for five packages", n)
	}
	gone(t, d)
	on(t, s, "h1", "rm /etc/cf-allowed")
}
