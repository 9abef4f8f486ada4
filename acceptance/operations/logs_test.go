//go:build acceptance

package operations

import (
	"bufio"
	"context"
	"encoding/base64"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

const chattySecret = "Rye/4711+x"

// chattyHCL has a daemon that logs its secret in three forms, and then each line of a file.
const chattyHCL = `
file "script" {
  on      = [host.h1, host.h2]
  path    = "/etc/chatty"
  content = <<-EOT
    echo 'version one: ${local.secret} ${base64encode(local.secret)} ${urlencode(local.secret)}'
    touch /run/chatty
    exec tail -n 0 -f /run/chatty
  EOT
}
locals { secret = sensitive("` + chattySecret + `") }

file "unit" {
  on      = [host.h1, host.h2]
  path    = "/etc/systemd/system/chatty.service"
  content = "[Service]\nExecStart=/bin/sh /etc/chatty\n[Install]\nWantedBy=multi-user.target\n"
}

service "chatty" {
  on         = [host.h1, host.h2]
  restart_on = [file.script, file.unit]

  rollout {
    before = "echo before $CLUSTERFORM_HOST >>/run/turns"
    after  = "echo after $CLUSTERFORM_OUTCOME >>/run/turns"
  }
}
`

// logsAndHooks restarts a daemon between its hooks, and reads its journals and the debug log.
func logsAndHooks(t *testing.T, s *lab.State) {
	d := suite.NewConfiguration(t, s, "logs", chattyHCL)
	debugLog := filepath.Join(t.TempDir(), "debug")
	d.Env = append(d.Env, "CLUSTERFORM_DEBUG="+debugLog)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Edit(t, d, "main.cf.hcl", "version one", "version two")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Must(t, d, 0, "reboot", "-auto-approve", "-daemon=chatty", "-limit=h2")
	suite.Edit(t, d, "main.cf.hcl", "exec tail", "exit 3; tail")
	suite.Must(t, d, 1, "apply", "-auto-approve")
	suite.Edit(t, d, "main.cf.hcl", "exit 3; tail", "exec tail")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	const turn = "before h2\nafter succeeded\n"
	suite.Want(t, suite.On(t, s, "h2", "cat /run/turns")+"\n", "^"+turn+turn+"\n?$")
	suite.Want(t, suite.On(t, s, "h1", "cat /run/turns"), "before h1\nafter failed\nafter succeeded\n?$")

	shown := suite.Must(t, d, 0, "logs", "chatty", "-since=1h").Stdout
	suite.Want(t, shown, `h1 +chatty +\S+Z version two: \(sensitive\).*h2 +chatty +\S+Z version two.*h1 [^\n]*status=3`)

	if followed := followNews(t, s, d); strings.Count(followed, "news of") != 2 {
		t.Errorf("want each line once:\n%s", followed)
	}

	debug, err := os.ReadFile(debugLog)
	if err != nil {
		t.Fatal(err)
	}
	suite.Want(t, string(debug), `"connection ended" id=\d+ host=h1 `, `"command ended"[^\n]*restart chatty" took=`)
	for _, form := range []string{chattySecret, base64.StdEncoding.EncodeToString([]byte(chattySecret)),
		url.QueryEscape(chattySecret)} {
		if strings.Contains(shown+string(debug), form) {
			t.Errorf("the logs have the secret %s", form)
		}
	}
	if strings.Contains(string(debug), "version two") {
		t.Error("the debug log has the content of a file")
	}
	suite.Destroy(t, d)
}

// followNews follows the logs of both hosts while each daemon writes a line, and returns them.
func followNews(t *testing.T, s *lab.State, d harness.Dir) string {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	cmd := d.Command(ctx, "logs", "h1,h2", "-follow", "-lines=1")
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	var followed strings.Builder
	lines := bufio.NewScanner(io.TeeReader(out, &followed))
	await := func(text string) {
		for lines.Scan() {
			if strings.Contains(lines.Text(), text) {
				return
			}
		}
		t.Fatalf("logs ended without %q:\n%s", text, &followed)
	}
	await("chatty")
	for _, host := range []string{"h2", "h1"} {
		suite.On(t, s, host, "echo news of "+host+" >>/run/chatty")
		await("news of " + host)
	}
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	for lines.Scan() {
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("an interrupt is the usual end of -follow: %v", err)
	}
	return followed.String()
}
