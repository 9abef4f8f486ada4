package standin_test

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestACLs replays requests to a master whose ACLs allow nothing: operators get empty lists
// instead of what they may not see, and agents can't register again.
func TestACLs(t *testing.T) {
	t.Parallel()
	o := newOne(t, "--attributes=")
	machines := `{"windows":[{"machine_ids":[{"hostname":"x","ip":"10.0.0.1"}],"unavailability":{"start":{"nanoseconds":1}}}]}`
	creds := filepath.Join(t.TempDir(), "creds")
	if err := os.WriteFile(creds, []byte(`{"credentials":[{"principal":"admin","secret":"s3cret"}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	plain := o.m.cmd.Args[1:]
	restart := func(args ...string) {
		t.Helper()
		o.m.signal(syscall.SIGTERM)
		o.m.status(5 * time.Second)
		var kept []string
		for _, a := range plain {
			if !strings.HasPrefix(a, "--cluster=") {
				kept = append(kept, a)
			}
		}
		o.m = start(t, "mesos-master", nil, append(kept, append(args, "--credentials="+creds, "--authenticate_http_readonly", "--authenticate_http_readwrite")...)...)
		o.m.says("Recovered 1 agents from the registry")
	}
	o.a.signal(syscall.SIGKILL)
	restart(`--acls={"permissive":false}`)
	o.a = start(t, "mesos-agent", nil, o.args...)
	o.m.says("because it is not authorized")
	for _, c := range of(captures(t, "acls.txtar"), "", o.id) {
		t.Run(c.name, func(t *testing.T) { c.replay(t, o.base) })
	}
	// The rules allow some requests of one principal, and the master rejects the others.
	restart(`--acls={"permissive":false,"register_agents":[{"principals":{"type":"ANY"},"agents":{"type":"ANY"}}],"get_endpoints":[{"principals":{"values":["admin"]},"paths":{"values":["/metrics/snapshot"]}}],"update_maintenance_schedules":[{"principals":{"values":["admin"]},"machines":{"type":"ANY"}}]}`)
	req, _ := http.NewRequest(http.MethodGet, o.base, nil)
	req.SetBasicAuth("admin", "s3cret")
	for path, want := range map[string]int{"/metrics/snapshot": 200, "/flags": 403, "/maintenance/schedule": 200} {
		if a := request(t, http.MethodGet, o.base+path, req.Header, ""); a.status != want {
			t.Errorf("%s: %d, want %d", path, a.status, want)
		}
	}
	if a := request(t, http.MethodPost, o.base+"/maintenance/schedule", req.Header, machines); a.status != 200 {
		t.Errorf("posting a schedule: %d %s", a.status, a.body)
	}
	// Users who may write but not read get an empty schedule, and would replace the existing
	// one.
	if a := request(t, http.MethodGet, o.base+"/maintenance/schedule", req.Header, ""); a.body != "{}" {
		t.Errorf("a schedule that may not be seen: %s", a.body)
	}
}
