package mesos

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// Ciphers that are set by hand win over those of the tls block, for daemons and for
// executors, and under the older name as well.
func TestCiphersByHand(t *testing.T) {
	for _, name := range []string{"LIBPROCESS_SSL_CIPHERS", "SSL_CIPHERS"} {
		w := newWorld(t)
		w.more, w.masterFlags = []string{ssl(nil)}, object1("agent_ping_timeout", "20secs")
		own := func(agents args) { agents["environment"] = object1(name, "AES256-SHA") }
		if _, ds := w.desired(own); len(ds.WithoutStanding()) > 0 && name == "LIBPROCESS_SSL_CIPHERS" {
			t.Errorf("it is complained of: %v", ds)
		}
		p, ds := w.plan(own, plan.Options{})
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		if _, ds := apply.Walk(context.Background(), p, w.hosts, apply.Options{}); ds.HasErrors() {
			t.Fatal(ds)
		}
		files := w.hosts["a1"].Files
		if got := files["/etc/default/mesos-slave"].Content; !strings.Contains(got, "\nLIBPROCESS_SSL_CIPHERS='AES256-SHA'\n") {
			t.Errorf("%s: the agent has\n%s", name, got)
		}
		if got := files["/etc/mesos-slave/executor_environment_variables"].Content; !strings.Contains(got, `"LIBPROCESS_SSL_CIPHERS":"AES256-SHA"`) {
			t.Errorf("%s: executors have %s", name, got)
		}
	}
}

// Programs without TLS ignore its variables: the plan is refused, unless it installs other
// programs.
func TestBuildWithoutTLS(t *testing.T) {
	prefix := t.TempDir()
	write := func(name, text string) {
		t.Helper()
		name = filepath.Join(prefix, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte("#!/bin/sh\necho '"+text+"'\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct {
		name, help, libraries string
		plain                 bool
	}{
		{"with TLS", "--allowed_devices --[no-]authenticate_http_executors", "", false},
		{"without", "--allowed_devices", "libmesos.so libssl.so", true},
		{"an early one with TLS", "--attributes", "libmesos.so libssl.so", false},
		{"an early one without", "--attributes", "libmesos.so", true},
		{"nobody knows", "--attributes", "", false},
	} {
		write("bin/mesos-agent", c.help)
		write("bin/ldd", c.libraries)
		cmd := exec.Command("sh", "-c", process.AskTLS(prefix).Script)
		cmd.Env = []string{"PATH=" + prefix + "/bin:/usr/bin:/bin"}
		if out, err := cmd.Output(); err != nil || (string(out) == "plain\n") != c.plain {
			t.Errorf("%s: %q %v", c.name, out, err)
		}
	}

	w := newWorld(t)
	for _, h := range w.hosts {
		h.Outputs = map[string]func(*conformance.Host) steps.OutputFact{
			process.AskTLS("/usr").Script: func(*conformance.Host) steps.OutputFact { return steps.OutputFact{Stdout: []byte("plain\n")} },
		}
	}
	w.walk(nil, plan.Options{})
	w.more = []string{ssl(args{"support_downgrade": "true"})}
	if _, ds := w.plan(nil, plan.Options{}); !ds.HasErrors() || !strings.Contains(ds.Error(), "built without TLS") {
		t.Errorf("it is to speak TLS: %v", ds)
	}
	for _, h := range w.hosts {
		h.Offers["mesos"] = []string{"1.11.1-2.0.1"}
	}
	w.version = "1.11.1"
	if _, ds := w.plan(nil, plan.Options{}); ds.HasErrors() {
		t.Errorf("others are installed: %v", ds)
	}
}
