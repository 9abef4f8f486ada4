//go:build acceptance

package hosts

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

const treeHCL = `
directory "site" {
  on             = [host.h1, host.h2]
  path           = "/srv/site"
  source         = "site"
  exclude        = ["*.log", "/uploads/"]
  owner          = "www-data"
  exclusive      = true
  remove_unknown = true
}

file "beside" {
  on      = host.h1
  path    = "/srv/site/d0/beside.log.txt"
  content = "of another block"
}
`

// describeTree prints the kinds, modes, targets and digests of what the source of treeHCL declares.
const describeTree = `find . -mindepth 1 \( -name '*.log*' -o -name uploads -o -name .git \) -prune -o \
  -printf '%y %m %p %l\n' -type f -exec sha256sum {} + | LC_ALL=C sort`

// TestAcceptanceTrees compares a host's directory with its source after each kind of run.
func TestAcceptanceTrees(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "acctrees", suite.SmallBase, "h1", "h2")
	d := suite.NewConfiguration(t, s, "trees", treeHCL)
	d.Resources = false
	local := func(script string) string {
		t.Helper()
		cmd := exec.Command("sh", "-ec", "umask 022; "+script)
		cmd.Dir = filepath.Join(d.Path, "site")
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		return string(out)
	}
	wantTree := func(want string) {
		t.Helper()
		for _, host := range []string{"h1", "h2"} {
			got := suite.On(t, s, host, "cd /srv/site && "+describeTree+"; find . -name '*clusterform*'")
			if got != want {
				t.Fatalf("%s differs:\n%s", host, suite.Difference(want, got))
			}
		}
	}
	suite.Want(t, suite.Must(t, d, 1, "validate").Stderr, "site is unreadable: no such file")
	if err := os.Mkdir(filepath.Join(d.Path, "site"), 0o755); err != nil {
		t.Fatal(err)
	}
	suite.Want(t, suite.Must(t, d, 1, "validate").Stderr, "Empty source")

	local(`for d in $(seq 0 29); do mkdir -p d$d/in; for f in $(seq 15); do echo $d $f >d$d/in/$f; done; done
mkdir -m 700 closed empty .git; echo x >.git/HEAD; echo x >own.log; echo x >"it's a \\name"; : >nothing
echo true >run; chmod 755 run; echo x >closed/key; chmod 600 closed/key; ln -s d0/in link
head -c 100000 /dev/urandom >large; head -c 3000 /dev/urandom >small`)
	suite.Want(t, suite.Must(t, d, 0, "apply", "-auto-approve").Stdout, "457 files")
	first := local(describeTree)
	wantTree(first)
	suite.Want(t, suite.On(t, s, "h2", "find /srv/site ! -type l ! -user www-data -o -name .git -o -name own.log"), "^$")
	suite.On(t, s, "h1", "cd /srv/site; mkdir uploads; echo x >uploads/a; echo x >d1/in/app.log")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	// Only what differs is written, and a rollback undoes all of it.
	const inode = "stat -c %i /srv/site/d1/in/1"
	untouched := suite.On(t, s, "h1", inode)
	local(`for d in $(seq 2 20); do echo new >>d$d/in/1; done; rm d1/in/2; rm -r d29; mkdir -p a/b; echo x >a/b/c
chmod 644 run; ln -sfn d1 link; rm nothing small; mkdir nothing; : >nothing/f; ln -s large small; rm -r d28; : >d28`)
	out := suite.Must(t, d, 0, "plan").Stdout
	suite.Want(t, out, "4 new, 21 changed", `\./d10/in/1`, `\+new`, "/srv/site/d1/in/2", "/srv/site/d29")
	if strings.Contains(out, "d9/in/1") {
		t.Errorf("the overview has all changed files:\n%s", out)
	}
	suite.Want(t, suite.Must(t, d, 0, "plan", "-expand").Stdout, "d9/in/1")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	wantTree(local(describeTree))
	suite.Want(t, suite.On(t, s, "h1", inode+"; cd /srv/site; cat uploads/a d1/in/app.log d0/beside.log.txt"),
		"^"+untouched+"x\nx\nof another block$")
	suite.Must(t, d, 0, "apply", "-rollback", "-auto-approve")
	wantTree(first)
	suite.Must(t, d, 0, "apply", "-auto-approve")

	// Drift; a directory that has an excluded file needs consent.
	suite.On(t, s, "h2", "cd /srv/site; echo x >d3/in/3; chmod 666 d4/in/4; rm -r d5; mkdir old; echo x >old/a.log")
	suite.Want(t, suite.Must(t, d, 2, "drift").Stdout, "directory.site", "h2")
	r := suite.Must(t, d, 7, "apply", "-auto-approve")
	suite.Want(t, r.Stdout+r.Stderr, "the excluded a.log")
	suite.Must(t, d, 0, "apply", "-auto-approve", "-allow=data-loss")
	wantTree(local(describeTree))

	for round, after := range []time.Duration{0, 100 * time.Millisecond, 400 * time.Millisecond} {
		local(fmt.Sprintf(`for f in d*/in/*; do echo %d >>$f; done`, round))
		suite.ApplyAndKill(t, d, suite.KillPoint{Event: 1, After: after,
			Of: func(e suite.Event) bool { return suite.Operation(e) != "" }})
		suite.Must(t, d, 0, "apply", "-auto-approve", "-lock-timeout=60s")
		wantTree(local(describeTree))
	}

	// remove_all doesn't take excluded files without consent.
	back := suite.Edit(t, d, "main.cf.hcl", "  exclusive ", "  remove_all = true\n  exclusive ")
	local("echo x >last")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	r = suite.Must(t, d, 7, "destroy", "-auto-approve")
	suite.Want(t, r.Stdout+r.Stderr, "the excluded d1/in/app.log, uploads")
	back()
	suite.Must(t, d, 0, "apply", "-auto-approve")

	// Without its block, the files stay.
	suite.Destroy(t, d)
	wantTree(local(describeTree))
}
