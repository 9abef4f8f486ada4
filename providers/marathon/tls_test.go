package marathon

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/framework"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// certificate is certificate.web on some hosts, with a keystore.
func certificate(on string) string {
	return nestedBlock("certificate", "web", args{"on": on, "path": str("/etc/ssl/web.pem"), "key_path": str("/etc/ssl/web.key")},
		nestedBlock("keystore", "", args{"path": str("/etc/ssl/100%.p12"), "password": hidden("sesame-store")}))
}

// secured is the nested block that refers to it.
func secured(a args) string {
	a["certificate"] = "certificate.web"
	return nestedBlock("tls", "", a)
}

// Marathon reads a copy of the keystore that only it can read; the password is in the file
// for root alone. A renewed certificate restarts it.
func TestTLS(t *testing.T) {
	f, resources := good(t, 2, certificate("[host.m1, host.m2]"), block(2, "1.10.26", nil, secured(args{})))
	text := map[string]string{}
	for _, x := range f.Files(f.Instances[0]) {
		text[x.Path] = string(x.Content) + x.Secret.Reveal()
	}
	for path, want := range map[string]string{
		software.EnvironmentPath(): "MARATHON_SSL_KEYSTORE_PATH=\"/run/marathon/keystore\"\n",
		software.SecretsPath():     "MARATHON_SSL_KEYSTORE_PASSWORD=\"sesame-store\"\n",
		software.DropInPath():      "ExecStartPre=/usr/bin/install -m 0400 -o marathon -g marathon \"/etc/ssl/100%%.p12\" /run/marathon/keystore\n",
	} {
		if !strings.Contains(text[path], want) {
			t.Errorf("%s:\n%s", path, text[path])
		}
	}
	if strings.Contains(text[software.EnvironmentPath()]+text[software.DropInPath()], "sesame") || f.API.Servers[0].URL != "http://10.0.0.11:8080" {
		t.Errorf("%+v", f.API)
	}
	restarts := false
	for _, r := range resources {
		if _, ok := daemon.RoleOf[framework.Role](r.Spec); ok {
			restarts = restarts || strings.Contains(strings.Join(r.Triggers, " "), "certificate.web@m1")
		}
	}
	if !restarts {
		t.Error("a renewed certificate doesn't restart the service")
	}
}

func TestTLSAlone(t *testing.T) {
	refused(t, "ca = file", 1, certificate("host.m1"), block(1, "1.10.26", nil, secured(args{"only": "true"})))
	f, resources := good(t, 1, certificate("host.m1"), block(1, "1.10.26", nil, secured(args{"only": "true", "ca": str("PEM")}), basicAuth("ops", "sesame-http")))
	if _, off := f.Flags["disable_http"]; !off || f.API.Servers[0].URL != "https://10.0.0.11:8443" || f.API.TLS.CA != "PEM" {
		t.Errorf("%+v", f.API)
	}
	asked := gateOf(t, resources).Queries()
	// Until it runs with the declared settings, it is asked where it listens now. TLS is tried first.
	const plaintext = "MARATHON_HOSTNAME=\"x\"\nMARATHON_HTTP_PORT=\"8080\"\n"
	for text, want := range map[string]string{
		plaintext: "http://10.0.0.11:8080/v2/leader",
		plaintext + "MARATHON_SSL_KEYSTORE_PATH=\"/run/x\"\nMARATHON_HTTPS_PORT=\"9443\"\n": "http://10.0.0.11:9443/v2/leader",
	} {
		env := plan.Facts{asked[1].Key(): steps.FileFact{Kind: steps.Regular, Content: []byte(text)}}
		if at, _ := asked[0].(steps.HTTP).Where(env); at.URL != want {
			t.Errorf("it is asked at %s, want %s", at.URL, want)
		}
	}
	refused(t, "makes no keystore on m2", 2, certificate("host.m1"), block(2, "1.10.26", nil, secured(args{})))
}

// While the leader still speaks HTTP, an instance with HTTPS alone answers with an error. Only then
// does its gate accept that.
func TestCutOffFromLeader(t *testing.T) {
	for past, passes := range map[string]bool{"MARATHON_HTTP_PORT=8080\n": true, "MARATHON_DISABLE_HTTP=\n": false} {
		_, resources := good(t, 2, certificate("[host.m1, host.m2]"), block(2, "1.10.26", nil, secured(args{"only": "true", "ca": str("pem")})))
		h := conformance.NewHost()
		h.Files[software.EnvironmentPath()] = conformance.Node{Kind: steps.Regular, Content: past}
		gate := gateOf(t, resources)
		w := gate.Diff(plan.Input{Changed: []string{"service"}, Lanes: map[string]plan.Facts{"m2": h.Answer(gate.Queries())}}).Ops[0].(steps.WaitFor)
		says := func(a steps.HTTPFact) plan.Facts {
			f := plan.Facts{}
			for _, q := range w.Queries {
				if _, asked := q.(steps.HTTP); asked {
					f[q.Key()] = a
				}
			}
			return f
		}
		if ok, last := w.Until(says(steps.HTTPFact{Status: 502})); ok != passes {
			t.Errorf("the other instance has %q: %v, %s", past, ok, last)
		}
		if ok, _ := w.Until(says(steps.HTTPFact{Error: "cannot connect"})); ok {
			t.Error("an instance that doesn't answer passes")
		}
	}
}
