package modules_test

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/providers/all"
)

const sysdigHCL = `
host "a" { address = "10.0.0.21" }
module "sysdig" {
  source   = "clusterform://sysdig"
  agents   = [host.a]
  headers  = []
  packages = []
  %s
}
`

// TestSysdigWrapper runs the wrapper with a sysdig that prints its setting and its arguments.
func TestSysdigWrapper(t *testing.T) {
	sample.Need(t, "curl")
	const secret = `sesame$HOME&'(;:`
	server := func(user string, status int, body string) *httptest.Server {
		s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if u, p, _ := r.BasicAuth(); u != user || p != secret {
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			w.WriteHeader(status)
			fmt.Fprint(w, body)
		}))
		t.Cleanup(s.Close)
		return s
	}
	standby := server("ops", http.StatusTemporaryRedirect, "")
	leader := server("ops", http.StatusOK, `{"frameworks":[{"id":"f"}]}`)
	idle := server("ops", http.StatusOK, `{"frameworks":[],"completed_frameworks":[{"id":"f"}]}`)
	marathon := server("viewer", http.StatusOK, "pong")
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: leader.Certificate().Raw})
	api := fmt.Sprintf("https://ops:%s@%s/master/state?sysdig=,https://viewer:%[1]s@%[3]s",
		secret, leader.Listener.Addr(), marathon.Listener.Addr())

	for name, c := range map[string]struct {
		version      string
		master       *httptest.Server
		api, warning string
	}{
		"the first client":   {"0.9.0", leader, api, ""},
		"the last client":    {"0.34.1", leader, api, ""},
		"without the client": {"0.35.0", leader, "", "only Sysdig 0.9 to 0.34"},
		"a later major":      {"1.10.0", leader, "", "only Sysdig 0.9 to 0.34"},
		"no frameworks":      {"0.29.3", idle, "", "no master lists a framework"},
		"a wrong credential": {"0.29.3", marathon, "", "401"},
	} {
		t.Run(name, func(t *testing.T) {
			hosts, shown := load(t, fmt.Sprintf(sysdigHCL, fmt.Sprintf(`masters = [%q, "%s/"]
  marathon            = [%q]
  credential          = { principal = "ops", secret = %q }
  marathon_credential = { principal = "viewer", secret = %[4]q }
  ca                  = %q`, standby.URL, c.master.URL, marathon.URL, secret, ca)))
			dir, files := t.TempDir(), hosts["a"].Files
			for _, name := range []string{"masters", "marathon", "ca.pem"} {
				writeFiles(t, dir, map[string]string{name: files["/etc/mesos-sysdig/"+name].Content})
			}
			writeFiles(t, dir, map[string]string{
				"wrapper": strings.Replace(files["/usr/local/bin/mesos-csysdig"].Content, "/etc/mesos-sysdig", dir, 1),
				"sysdig":  "#!/bin/sh\necho sysdig version " + c.version + "\n",
				"csysdig": "#!/bin/sh\nprintf '%s|' \"$SYSDIG_MESOS_API\" \"$@\"\n",
			})
			var warnings strings.Builder
			cmd := exec.Command("sh", filepath.Join(dir, "wrapper"), "-pm", "proc.name = web")
			cmd.Env, cmd.Stderr = []string{"PATH=" + dir + ":" + os.Getenv("PATH")}, &warnings
			out, err := cmd.Output()
			if want := c.api + "|-pm|proc.name = web|"; err != nil || string(out) != want {
				t.Errorf("got %q (%v), want %q", out, err, want)
			}
			if got := warnings.String(); !strings.Contains(got, c.warning) || c.warning == "" && got != "" {
				t.Errorf("the warnings are %q, want %q", got, c.warning)
			}
			if strings.Contains(shown+warnings.String(), "sesame") {
				t.Errorf("the secret shows in:\n%s%s", shown, &warnings)
			}
		})
	}
}

func TestSysdigDiagnostics(t *testing.T) {
	const masters = `masters = ["http://m1:5050"]` + "\n"
	for arguments, want := range map[string]string{
		masters + `sysdig_version = "0.34.1"`:                             "",
		`sysdig_version = "0.35.0"`:                                       "",
		masters + `sysdig_version = "0.35.0"`:                             "Only Sysdig 0.9 to 0.34",
		masters + `sysdig_version = "~> 0.29"`:                            "must be exact",
		masters + `credential = { principal = "a", secret = "sesame,1" }`: "can't send this credential",
		`masters = ["m1:5050"]`:                                           "must be a URL",
		`marathon = ["http://m1:8080"]`:                                   "marathon needs masters",
	} {
		dir := t.TempDir()
		writeFiles(t, dir, map[string]string{"main.cf.hcl": fmt.Sprintf(sysdigHCL, arguments)})
		res, ds := eval.Load(eval.Options{Dir: dir, Providers: all.Providers()})
		if len(ds) == 0 {
			ds = res.Desired.Checks
		}
		if got := fmt.Sprint(ds); (len(ds) == 0) != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %q", arguments, got, want)
		}
	}
}
