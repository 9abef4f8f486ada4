//go:build acceptance

package modules

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

const proxyHCL = `
module "discovery" {
  source = "clusterform://discovery"
  hosts  = [host.p]
  agents = [host.a1, host.a2]
  routes = [
    { name = "web", host = "web.example.com", path = "/", port = 31080, health = "/" },
    { name = "picks", host = "news.example.com", path = "/editor's", port = 31080, health = "/editor's?by=a b" },
  ]
}
`

// serveTask starts a task that answers with the name of its host, except to requests for /hang.
// It writes all requests to a file.
const serveTask = `cat > /usr/local/bin/task <<'X'
#!/bin/sh
read -r method path version
while read -r line && [ ${#line} -gt 1 ]; do [ "$path" != /headers ] || echo "$line" >> /root/headers; done
echo "$method $path" >> /root/requests
[ "$(hostname)$path" != a1/hang ] || exec sleep infinity
printf 'HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\n%s' "$(hostname)"
X
chmod +x /usr/local/bin/task
printf '[Socket]\nListenStream=31080\nAccept=yes\n' > /run/systemd/system/task.socket
printf '[Service]\nExecStart=/usr/local/bin/task\nStandardInput=socket\n' > /run/systemd/system/task@.service
systemctl daemon-reload
systemctl start task.socket
`

// TestAcceptanceProxy takes a host off the network while a task there handles requests. Another
// task answers those that may be repeated.
func TestAcceptanceProxy(t *testing.T) {
	suite.InTurn(t)
	s := suite.NewLab(t, "accproxy", suite.SmallBase, "p", "a1", "a2")
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": proxyHCL})
	suite.On(t, s, "a1", serveTask)
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Eventually(t, "a health check with the whole path", func() bool {
		return strings.Contains(suite.On(t, s, "a1", "cat /root/requests"), "GET /editor's?by=a%20b\n")
	})

	suite.Until(t, s, "p", "curl -sf -H 'Host: web.example.com.' -H 'X-Forwarded-Proto: https' http://127.0.0.1/headers")
	if got := suite.On(t, s, "a1", "grep -i x-forwarded-proto /root/headers"); got != "x-forwarded-proto: http\r\n" {
		t.Errorf("the task saw %q", got)
	}

	answers := map[string]chan string{}
	for _, method := range []string{http.MethodGet, http.MethodPost} {
		q, err := http.NewRequestWithContext(t.Context(), method, "http://"+suite.Address(t, s, "p")+"/hang", nil)
		if err != nil {
			t.Fatal(err)
		}
		q.Host = "web.example.com"
		answer := make(chan string, 1)
		answers[method] = answer
		go func() {
			a, err := http.DefaultClient.Do(q)
			if err != nil {
				answer <- err.Error()
				return
			}
			defer a.Body.Close()
			body, _ := io.ReadAll(a.Body)
			answer <- fmt.Sprint(a.StatusCode, " ", string(body))
		}()
		suite.Until(t, s, "a1", "grep '^"+method+" /hang' /root/requests")
	}
	suite.On(t, s, "a2", serveTask)
	suite.Until(t, s, "p", "curl -s -H 'Host: web.example.com' http://127.0.0.1/ | grep a2")
	if err := lab.Plug(t.Context(), s, "a1", false); err != nil {
		t.Fatal(err)
	}
	if got := <-answers[http.MethodGet]; got != "200 a2" {
		t.Errorf("GET: %s", got)
	}
	if got := <-answers[http.MethodPost]; !strings.HasPrefix(got, "502 ") {
		t.Errorf("POST: %s", got)
	}
	if got := suite.On(t, s, "a2", "grep hang /root/requests"); got != "GET /hang\n" {
		t.Errorf("the other task was asked for %s", got)
	}
}
