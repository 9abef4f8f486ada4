package histories

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan/sample"
)

const (
	// secretFile is on m2, and everybody may read it. Nothing in it looks like a secret, so no guess protects it.
	secretFile = "/etc/greeting.conf"
	// secretPrefix begins every secret of a history.
	secretPrefix = "Rye-"
)

const secretHCL = `
file "greeting" {
  on      = host.m2
  path    = %q
  mode    = "0644"
  content = "greeting=${%s}\n"
}
`

// changeSecret gives the file a new secret, or replaces its secret by a public value.
func changeSecret(t *trial, c *config, n int) {
	if strings.HasPrefix(c.greeting, secretPrefix) && n%3 == 2 {
		c.greeting = "hello-" + t.fresh()
	} else {
		c.greeting = secretPrefix + t.fresh()
	}
}

// rotateSecret replaces one secret by another. secretsStayHidden then plans the rollback.
func (t *trial) rotateSecret(n int) {
	if !strings.HasPrefix(t.declared.greeting, secretPrefix) {
		t.change(changeNamed("secret"), 0, cut{})
	}
	t.change(changeNamed("secret"), n, cut{})
}

func (c config) secretBlock() string {
	value := fmt.Sprintf("%q", c.greeting)
	if strings.HasPrefix(c.greeting, secretPrefix) {
		value = "sensitive(" + value + ")"
	}
	return when(c.greeting != "", fmt.Sprintf(secretHCL, secretFile, value))
}

var secretKey = key{fileOf, "m2", secretFile}

func (c config) secretContent() string { return when(c.greeting != "", "greeting="+c.greeting) }

// secretsStayHidden searches what a run said. If the file has changed or should, it also searches the next plan and
// that of a rollback, with their saved forms, their pages and their debug logs, and the logs of the file's host.
func secretsStayHidden(t *trial, o *outcome) string {
	if strings.Contains(o.said.json(), secretPrefix) {
		return "the run printed a secret"
	}
	if now := o.after[secretKey]; now == o.before[secretKey] && now == t.declared.secretContent() {
		return ""
	}
	saved := filepath.Join(t.w.Site().Configurations, "secret.plan")
	page := filepath.Join(t.w.Site().Configurations, "secret.html")
	for _, mode := range []string{"-rollback=false", "-rollback"} {
		out, c := &output{}, t.command("plan", mode, "-out="+saved, "-html="+page)
		c.Debugs = true
		exit := t.w.Run(c, nil, out)
		texts := map[string]string{"its output": out.json()}
		for _, path := range []string{saved, page} {
			text, err := os.ReadFile(path)
			if err == nil {
				texts[path], err = string(text), os.Remove(path)
			}
			if err != nil && (exit == 0 || !errors.Is(err, fs.ErrNotExist)) { // a refused plan isn't saved
				return fmt.Sprintf("plan %s exited with %d: %v", mode, exit, err)
			}
		}
		for place, text := range texts {
			if strings.Contains(text, secretPrefix) {
				return fmt.Sprintf("plan %s has a secret in %s:\n%s", mode, place, out)
			}
		}
	}
	// Only the declared secret is known.
	out := &output{}
	if t.w.Run(t.command("logs", "m2"), nil, out); strings.HasPrefix(t.declared.greeting, secretPrefix) &&
		strings.Contains(out.json(), t.declared.greeting) {
		return "logs printed a secret:\n" + out.json()
	}
	return ""
}

func TestHistoriesOfSecrets(t *testing.T) {
	sample.Omit(t)
	if *replay != "" || *howMany > 0 {
		t.Skip("the flags select other histories")
	}
	inMemory(t).again(t, "rotate 0, rollback 1, rotate 2, kill-rollback 50, kill secret 2, apply secret 0, rollback 0")
}
