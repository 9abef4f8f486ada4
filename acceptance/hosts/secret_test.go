//go:build acceptance

package hosts

import (
	"bytes"
	"encoding/base64"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// plantedSecret puts a secret into a file, an encoded file and a command's stdin,
// lets a command print it, and looks for it everywhere else.
func plantedSecret(t *testing.T, s *lab.State) {
	const hcl = `variable "token" {
  type      = string
  sensitive = true
}

file "token" {
  on      = host.h1
  path    = "/etc/token"
  content = "token = ${var.token}\n"
  mode    = "0600"
}

file "shown" {
  on      = host.h1
  path    = "/etc/token.encoded"
  content = base64encode(var.token)
  mode    = "0600"
}

command "take" {
  on      = host.h1
  command = "cat >/root/taken; echo it is; cat /root/taken; echo; sleep 1"
  creates = "/root/taken"
  stdin   = var.token
}

command "fail" {
  on         = host.h1
  command    = "echo cannot log in with $(cat /root/taken) >&2; exit 3"
  creates    = "/root/never"
  depends_on = [command.take]
}
`
	encoded := base64.StdEncoding.EncodeToString([]byte(suite.PlantedSecret))
	d := suite.NewConfiguration(t, s, "secret", hcl)
	outside := t.TempDir()
	suite.Write(t, harness.Dir{Path: outside}, "token.cfvars.hcl", `token = "`+suite.PlantedSecret+"\"\n")
	vars := "-var-file=" + filepath.Join(outside, "token.cfvars.hcl")
	for _, h := range []string{"h1", "h2"} {
		suite.On(t, s, h, "journalctl --rotate --vacuum-time=1s >/dev/null 2>&1; rm -f /root/taken")
	}
	w := sampleProcesses([]string{suite.PlantedSecret, encoded})
	var results []harness.Result
	results = append(results,
		suite.Must(t, d, 0, "plan", vars, "-out="+filepath.Join(d.Path, "saved.plan")),
		suite.Must(t, d, 0, "plan", vars, "-expand"),
		suite.Must(t, d, 0, "plan", vars, "-json"),
		suite.Must(t, d, 1, "apply", vars, "-auto-approve", "-json"))
	suite.Want(t, results[3].Stdout, "cannot log in with", "sensitive")
	results = append(results,
		suite.Must(t, d, 1, "apply", vars, "-auto-approve"),
		suite.Must(t, d, 0, "show", "saved.plan"))
	// Until a run is verified, a backup keeps what the secret has replaced.
	suite.On(t, s, "h1", "echo replaced >/etc/token")
	results = append(results, suite.Must(t, d, 1, "apply", vars, "-auto-approve"))
	results = append(results, d.Run(t.Context(), "drift", vars), d.Run(t.Context(), "plan", vars))
	found, samples := w()
	w = sampleProcesses([]string{suite.PlantedSecret})
	if out, err := exec.Command("sh", "-c", "sleep 0.3", suite.PlantedSecret).CombinedOutput(); err != nil {
		t.Fatalf("%v %s", err, out)
	}
	if control, _ := w(); len(control) == 0 {
		t.Error("a command line with the secret was not seen: the sampling is blind")
	}
	if samples < 20 {
		t.Errorf("only %d samples of the processes were taken", samples)
	}
	for _, f := range found {
		t.Errorf("the secret is seen by everybody: %s", f)
	}
	for _, r := range results {
		for _, text := range []string{suite.PlantedSecret, encoded} {
			if strings.Contains(r.Stdout+r.Stderr, text) {
				t.Errorf("the secret is printed: %s", r)
			}
		}
	}
	suite.WantNoSecretIn(t, suite.PlantedSecret, d.Path)
	suite.WantNoSecretIn(t, encoded, d.Path)
	for _, h := range []string{"h1", "h2"} {
		// Files that only root can read are as safe as the secret's own file, and don't count.
		out := suite.On(t, s, h, `for x in `+suite.PlantedSecret+` `+encoded+`; do
  grep -rlF -- "$x" /var/log /tmp /var/tmp /run/clusterform /var/lib/clusterform/*/ledger.json /var/lib/clusterform/*/lock 2>/dev/null
  find /var/lib/clusterform /var/cache/clusterform -type f -perm /077 -exec grep -lF -- "$x" {} + 2>/dev/null
  journalctl -q -o cat --no-pager 2>/dev/null | grep -F -- "$x"
done; :`)
		if out != "" {
			t.Errorf("the secret is found on %s:\n%s", h, out)
		}
		if out := suite.On(t, s, h, "find /var/lib/clusterform -mindepth 1 -perm /077 2>/dev/null || :"); out != "" {
			t.Errorf("others can read these on %s:\n%s", h, out)
		}
	}
	suite.On(t, s, "h1", "rm -f /root/taken")
	suite.Must(t, d, 0, "destroy", vars, "-auto-approve")
}

// pastSecret changes a secret in a file that everybody may read. Neither a rollback nor the removal of the secret from
// the file shows an earlier value.
func pastSecret(t *testing.T, s *lab.State) {
	const hcl = `variable "word" { default = "" }

file "settings" {
  on      = host.h1
  path    = "/etc/greeting.conf"
  mode    = "0644"
  content = "user=ann\ngreeting=${sensitive(var.word)}\n"
}
`
	d := suite.NewConfiguration(t, s, "past", hcl)
	suite.Must(t, d, 0, "apply", "-auto-approve", "-var=word=Rye-111")
	suite.Must(t, d, 0, "apply", "-auto-approve", "-var=word=Rye-222")
	hides := func(args ...string) {
		t.Helper()
		out := t.TempDir()
		r := suite.Must(t, d, 0, append(args, "-out="+out+"/saved.plan", "-html="+out+"/page.html")...)
		suite.Want(t, r.Stdout, "(sensitive, differs)")
		if strings.Contains(r.Stdout+r.Stderr, "Rye-") {
			t.Errorf("a secret is printed: %s", r)
		}
		suite.WantNoSecretIn(t, "Rye-", out)
	}
	hides("plan", "-rollback", "-var=word=Rye-222")
	d = suite.NewConfiguration(t, s, "past", strings.Replace(hcl, "sensitive(var.word)", "var.word", 1))
	hides("plan", "-var=word=hello")
	suite.Must(t, d, 0, "destroy", "-auto-approve")
}

// sampleProcesses looks for texts in the command lines and environments of all
// processes of the machine, those of the lab's hosts included, until the
// returned function is called.
func sampleProcesses(texts []string) func() (found []string, samples int) {
	stop := make(chan struct{})
	var done sync.WaitGroup
	seen := map[string]bool{}
	n := 0
	done.Go(func() {
		for {
			dirs, _ := filepath.Glob("/proc/[0-9]*")
			for _, d := range dirs {
				for _, f := range []string{"cmdline", "environ"} {
					b, _ := os.ReadFile(filepath.Join(d, f))
					for _, x := range texts {
						if bytes.Contains(b, []byte(x)) {
							seen[f+": "+strings.ReplaceAll(string(b), "\x00", " ")] = true
						}
					}
				}
			}
			n++
			select {
			case <-stop:
				return
			case <-time.After(15 * time.Millisecond):
			}
		}
	})
	return func() (found []string, samples int) {
		close(stop)
		done.Wait()
		for f := range seen {
			found = append(found, f)
		}
		return found, n
	}
}
