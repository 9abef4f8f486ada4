package settings

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// The flag table treats these values as plain text, but daemons parse them.
func TestFormats(t *testing.T) {
	const volume = `{"host_path": "tmp", "container_path": "/data"}`
	for _, c := range []struct{ flag, value, want string }{
		{"default_container_info", `{"type": "MESOS", "volumes": [` + volume + `]}`, ""},
		{"default_container_info", `{"type": "MESOS"} # shared`, "column 19"},
		{"default_container_info", `{"type": 1}`, "must be a ContainerInfo"},
		{"default_container_info", `{"type": "DOCKER"}`, `"type": "MESOS"`},
		{"default_container_info", `{"type": "MESOS", "volumes": [{"container_path": "/data"}]}`, "host_path"},
		{"default_container_info", `{"type": "MESOS", "volumes": [{"host_path": "tmp", "container_path": "data"}]}`, "an absolute container_path"},
		{"default_container_info", `{"type": "MESOS", "volumes": [` + volume + `, {"host_path": "x", "container_path": "/data/x"}]}`, "/data/x is inside /data"},
		{"default_container_info", `{"type": "MESOS", "volumes": [{"source": {"type": "SANDBOX_PATH", "sandbox_path": {"type": "SELF", "path": "tmp"}}, "container_path": "/tmp"}]}`, ""},
		{"default_container_dns", `{"mesos": [{"network_mode": "CNI"}, {"network_mode": "CNI", "network_name": "a"}], "docker": [{"network_mode": "BRIDGE"}]}`, ""},
		{"default_container_dns", `{"mesos": [{"network_mode": "HOST"}]}`, "not \"HOST\""},
		{"default_container_dns", `{"docker": [{"network_mode": "USER"}, {"network_mode": "USER"}]}`, "twice"},
		{"default_container_dns", `{“mesos”: []}`, "column 2"},
		{"rate_limits", "\n\n  {\"limits\" []}", "line 3, column 13"},
		{"advertise_ip", "192.0.2.7", ""},
		{"advertise_ip", "mesos.example.com", "IPv4"},
		{"advertise_ip", "2001:db8::1", "IPv4"},
		{"advertise_port", "5050", ""},
		{"advertise_port", "65536", "65536"},
		{"weights", "prod=2,test=0.5", ""},
		{"weights", "prod=0", `"prod=0"`},
		{"agent_removal_rate_limit", "1/10mins", ""},
		{"agent_removal_rate_limit", "10mins", "1/10mins"},
		{"agent_removal_rate_limit", "1/soon", "isn't a duration"},
		{"domain", `{"fault_domain": {"region": {"name": "eu"}, "zone": {"name": "eu-1"}}}`, ""},
		{"domain", `{"fault_domain": {"region": {"name": "eu"}}}`, "the zone is missing"},
		{"xfs_project_range", "[5000-10000]", ""},
		{"xfs_project_range", "5000-10000", "[5000-10000]"},
		{"container_ports_isolated_range", "[31000-32000]", ""},
		{"cgroups_net_cls_primary_handle", "0x0012", ""},
		{"cgroups_net_cls_primary_handle", "12", "0x0012"},
	} {
		if formats[c.flag] == nil {
			t.Fatalf("%s is not looked at", c.flag)
		}
		if got := formatProblem(c.flag, c.value); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s = %s: %q, want %q", c.flag, c.value, got, c.want)
		}
	}
}

func TestOneErrorForOneMistake(t *testing.T) {
	for _, value := range []string{`{"limits" []}`, `{"limits": [{"principal": "a", "qps": -1}]}`} {
		given := providers.Attr[map[string]string]{V: map[string]string{"rate_limits": value}}
		if _, ds := Read(release.Master, given, nil); len(ds) != 1 {
			t.Errorf("%s: %v", value, ds)
		}
	}
}
