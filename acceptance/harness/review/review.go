//go:build acceptance

// Package review tries what a stranger can do in a cluster of lab hosts, with ordinary clients and without a login.
package review

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"al.essio.dev/pkg/shellescape"
	"github.com/go-zookeeper/zk"

	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// TaskHCL declares the app from whose task the review also looks. Its agent must be Cluster.Agent.
const TaskHCL = `
app %q {
  platform = marathon.main
  command  = "while sleep 1; do if [ -e /srv/review/%[1]s ]; then sh /srv/review/%[1]s; fi; done"
  cpus     = 0.1
  memory   = "64MiB"
  marathon { constraints = [["hostname", "LIKE", %q]] }
}
`

// Cluster is what is reviewed.
type Cluster struct {
	Lab *lab.State
	// Outsider is a host of the lab that doesn't belong to it.
	Outsider string
	// Task names an app of TaskHCL, and Agent its host.
	Task, Agent string
	// Secrets are what nobody may find.
	Secrets []string
}

// listener is a port that a host lists as listening.
type listener struct{ host, address, program string }

// forOthers are the programs that are meant for strangers, or that take keys.
var forOthers = []string{"sshd", "haproxy", "perl", "docker-proxy"}

// Findings returns all that strangers can do or read.
func (c Cluster) Findings(t *testing.T) (found []string) {
	t.Helper()
	var addresses []string
	for _, l := range c.listeners(t) {
		switch _, port, _ := net.SplitHostPort(l.address); {
		case slices.Contains(forOthers, l.program):
		case port == "2181":
			found = append(found, c.nodes(t, l.address)...)
		case port == "2888" || port == "3888":
			if !wantsCertificate(l.address) {
				found = append(found, "anybody can be a peer at "+l.address)
			}
		default:
			addresses = append(addresses, l.address)
		}
	}
	look := func(place, text string) {
		for line := range strings.Lines(strings.TrimSpace(text)) {
			found = append(found, place+" "+strings.TrimSpace(line))
		}
	}
	for _, h := range c.Lab.Hosts {
		own := slices.DeleteFunc(slices.Clone(addresses), func(a string) bool {
			return h.Name != c.Outsider && !strings.HasPrefix(a, h.Address.String()+":")
		})
		look("nobody on "+h.Name, suite.On(t, c.Lab, h.Name,
			"cd /; setpriv --reuid=nobody --regid=nogroup --clear-groups sh -c "+shellescape.Quote(c.script(own))))
	}
	script := fmt.Sprintf("rm $0; {\n%s\nid -u | grep -qx 0 && echo is root\n"+
		"grep -qas 'eyJhbGc[i]' /proc/[0-9]*/environ && echo has a token\n} >$0.tmp; mv $0.tmp $0.out", c.script(addresses))
	suite.On(t, c.Lab, c.Agent, fmt.Sprintf("install -dm777 /srv/review; cd /srv/review; rm -f *.out\n"+
		"echo %s | install -m644 /dev/stdin new; mv new %s", shellescape.Quote(script), c.Task))
	look("a task", suite.Until(t, c.Lab, c.Agent, "cat /srv/review/"+c.Task+".out 2>/dev/null"))
	return found
}

var socket = regexp.MustCompile(`(?m)^\S+ +\d+ +\d+ +(\S+):(\d+) +\S+ +users:\(\("([^"]+)"`)

func (c Cluster) listeners(t *testing.T) (all []listener) {
	for _, h := range c.Lab.Hosts {
		for _, m := range socket.FindAllStringSubmatch(suite.On(t, c.Lab, h.Name, "ss -Hltnp"), -1) {
			l := listener{h.Name, net.JoinHostPort(h.Address.String(), m[2]), m[3]}
			if !strings.Contains(m[1], "127.0.0.") && m[1] != "[::1]" && !slices.Contains(all, l) {
				all = append(all, l)
			}
		}
	}
	return all
}

// requests are what the daemons that we know must refuse, as arguments of curl after the address.
var requests = []string{"/state", "/flags", "/files/debug", "/containers", "/v2/apps", "/v2/_catalog", "/v1/jobs",
	"/containers/json", "/v2/stranger/blobs/uploads/ -X POST",
	`/api/v1 -H 'Content-Type: application/json' -d '{"type":"GET_FLAGS"}'`,
	`/v2/apps/stranger -X PUT -H 'Content-Type: application/json' -d '{"cmd":"id","instances":0}'`}

// script prints the requests that succeed, and the files with a secret. It has no secret in clear itself.
func (c Cluster) script(addresses []string) string {
	var b strings.Builder
	for _, address := range addresses {
		var calls []string
		for _, scheme := range []string{"http", "https"} {
			for _, request := range requests {
				calls = append(calls, fmt.Sprintf(`-skLm3 -o /dev/null -w '%%{http_code} %%{method} %%{url}\n' %s://%s%s`,
					scheme, address, request))
			}
		}
		fmt.Fprintf(&b, "curl %s | sed -n 's/^2.. /can /p'\n", strings.Join(calls, " --next "))
	}
	patterns := ""
	for _, secret := range c.Secrets {
		patterns += fmt.Sprintf(" -e '%s[%s]'", secret[:len(secret)-1], secret[len(secret)-1:])
	}
	const places = "/etc /var/log /var/lib/clusterform* /var/lib/mesos /var/lib/zookeeper /var/lib/marathon /opt " +
		"/usr/local /run /tmp /proc/[0-9]*/cmdline /proc/[0-9]*/environ"
	return b.String() + "grep -rlas -D skip" + patterns + " " + places + " | sed 's/^/reads a secret in /'"
}

// nodes tries to create a node below each one that it can list, and looks for the secrets in all.
func (c Cluster) nodes(t *testing.T, address string) (found []string) {
	conn, _, err := zk.Connect([]string{address}, 10*time.Second, zk.WithLogger(mesostest.QuietLogger{}))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	var walk func(node string)
	walk = func(node string) {
		below := strings.TrimSuffix(node, "/") + "/"
		children, _, err := conn.Children(node)
		if err != nil && !errors.Is(err, zk.ErrNoAuth) && !errors.Is(err, zk.ErrNoNode) {
			t.Fatalf("listing %s at %s: %v", node, address, err)
		}
		if _, err := conn.Create(below+"stranger", nil, zk.FlagEphemeral, zk.WorldACL(zk.PermAll)); err == nil {
			found = append(found, "anybody can write below "+node+" at "+address)
			_ = conn.Delete(below+"stranger", -1) // the session's end removes it too
		}
		data, _, _ := conn.Get(node)
		if slices.ContainsFunc(c.Secrets, func(s string) bool { return strings.Contains(string(data), s) }) {
			found = append(found, "anybody reads a secret in "+node+" at "+address)
		}
		for _, child := range children {
			walk(below + child)
		}
	}
	walk("/")
	return found
}

// wantsCertificate reports whether a port speaks TLS, and ends the handshake of a client without a certificate.
func wantsCertificate(address string) bool {
	asked := false
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: 5 * time.Second}, "tcp", address, &tls.Config{
		InsecureSkipVerify: true, MaxVersion: tls.VersionTLS12, // later versions reject after the handshake
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			asked = true
			return &tls.Certificate{}, nil
		}})
	if err == nil {
		conn.Close()
	}
	return asked && err != nil
}
