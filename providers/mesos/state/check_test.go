package state

import (
	"maps"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
)

// Declarations that the masters would reject are refused before anything is touched.
func TestRefusals(t *testing.T) {
	role := func(name string, a args, quota ...args) string {
		var inner []string
		for _, q := range quota {
			inner = append(inner, nestedBlock("quota", "", q))
		}
		return nestedBlock("role", name, a, inner...)
	}
	res := func(change args, volumes ...string) string {
		a := args{"role": str("db"), "hosts": hostObject("a1"), "resources": object1("cpus", "1", "disk", "1GB")}
		maps.Copy(a, change)
		return nestedBlock("reservation", "db", a, volumes...)
	}
	vol := func(kv ...string) string {
		a := args{"size": str("512MB"), "path": str("data")}
		for i := 0; i < len(kv); i += 2 {
			a[kv[i]] = str(kv[i+1])
		}
		return nestedBlock("volume", "v1", a)
	}
	named := func(typ, label string, b string) string {
		_, rest, _ := strings.Cut(b, "{")
		return typ + " " + str(label) + " {" + rest
	}
	tier := args{"labels": object1("tier", "gold")}
	two, cpu := args{"weight": str("2")}, args{"guarantees": object1("cpus", "1")}
	for name, c := range map[string]struct {
		version string
		flags   map[string]string
		blocks  []string
		say     string
	}{
		"weights too old":       {"0.28.0", nil, []string{role("prod", two)}, `flags = { weights = "prod=2" }`},
		"weight of nothing":     {"", nil, []string{role("prod", args{"weight": str("0")})}, "greater than 0"},
		"weight in two places":  {"", map[string]string{"weights": "prod=3"}, []string{role("prod", two)}, "from the flag"},
		"role twice":            {"", nil, []string{role("prod", two), role("prod", two)}, "a role has one weight"},
		"role of nothing":       {"", nil, []string{role("prod", args{})}, "Role without anything"},
		"role with a blank":     {"", nil, []string{role("a b", two)}, "Invalid role name"},
		"role with a dash":      {"", nil, []string{role("-a", two)}, "Invalid role name"},
		"role within a role":    {"1.3.0", nil, []string{role("a/b", two)}, "need Mesos 1.4.0"},
		"role off the list":     {"", map[string]string{"roles": "prod,dev"}, []string{role("prd", two)}, `Did you mean "prod"?`},
		"quota too old":         {"0.26.0", nil, []string{role("prod", args{}, cpu)}, "need Mesos 0.27.0"},
		"limits too old":        {"1.8.0", nil, []string{role("prod", args{}, args{"limits": object1("cpus", "1")})}, "needs Mesos 1.9.0"},
		"quota of all":          {"1.9.0", nil, []string{role("*", args{}, cpu)}, "needs Mesos 1.10.0"},
		"quota within a role":   {"", nil, []string{role("eng/dev", args{}, cpu)}, `such as "eng"`},
		"empty quota":           {"", nil, []string{role("prod", args{}, args{})}, "Empty quota"},
		"guarantee above limit": {"", nil, []string{role("prod", args{}, args{"guarantees": object1("mem", "2GB"), "limits": object1("mem", "1GB")})}, "guaranteed 2048 of mem and limited to 1024"},
		"quota of ports":        {"", nil, []string{role("prod", args{}, args{"limits": object1("ports", "1-2")})}, "A quota needs amounts"},
		"reservation too old":   {"0.28.0", nil, []string{res(nil)}, `"cpus(prod)"`},
		"reservation for all":   {"", nil, []string{res(args{"role": str("*")})}, "Reservation for everybody"},
		"role in two places":    {"", nil, []string{res(args{"resources": object1("cpus(db)", "1")})}, "Role in two places"},
		"nothing reserved":      {"", nil, []string{res(args{"resources": "{}"})}, "Nothing is reserved"},
		"no agent there":        {"", nil, []string{res(args{"hosts": hostObject("m1")})}, "m1 runs no agent"},
		"principal of nobody":   {"", nil, []string{res(args{"principal": str("ops")})}, "Principal without authentication"},
		"reservation twice":     {"", nil, []string{res(nil), res(nil)}, "Reservation declared twice"},
		"two that are one":      {"", nil, []string{res(nil), named("reservation", "other", res(nil))}, "Duplicate reservation"},
		"more than there is":    {"", nil, []string{res(nil), named("reservation", "other", res(args{"labels": object1("tier", "gold"), "resources": object1("cpus", "3.5")}))}, "need 4.5 of cpus, but the agent has only 4"},
		"none to reserve":       {"", nil, []string{res(args{"resources": object1("gpus", "1")})}, "need 1 of gpus, but the agent has only 0"},
		"volume too large":      {"", nil, []string{res(nil, vol("size", "2GB"))}, "2048 MB, but the reservation has 1024 MB"},
		"volume twice":          {"", nil, []string{res(nil, vol(), vol())}, "Volume declared twice"},
		"one volume in two":     {"", nil, []string{res(nil, vol()), named("reservation", "other", res(tier, vol()))}, `"db" also has a volume "v1"`},
		"volume of Windows":     {"", nil, []string{res(nil, named("volume", `a\b`, vol()))}, "Invalid volume name"},
		"absolute path":         {"", nil, []string{res(nil, vol("path", "/data"))}, "Path outside the sandbox"},
		"path upwards":          {"", nil, []string{res(nil, vol("path", "a/../../b"))}, "Path outside the sandbox"},
		"unknown removal":       {"", nil, []string{res(nil, vol("on_removal", "drop"))}, `"refuse", "destroy" or "keep"`},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			if c.version != "" {
				w.version = c.version
			}
			w.flags, w.more = c.flags, c.blocks
			w.refused(c.say)
		})
	}
}

// If the masters require credentials, clusterform needs one too.
func TestClosedMasters(t *testing.T) {
	w := newWorld(t)
	w.closed, w.more = true, []string{nestedBlock("role", "prod", args{"weight": str("2")})}
	w.refused("Operator credential is missing")
}

// Only the reservation's own resources count: not static or refined ones, those of another
// principal, or those on a separate disk.
func TestOwnReservation(t *testing.T) {
	s := reservation{Role: "db", Principal: "ops", Agent: "10.0.0.21:5051", Host: "a1", Want: map[string]string{"cpus": "1", "disk": "100"}, Refined: true}
	own := `"reservations":[{"type":"DYNAMIC","role":"db","principal":"ops"}]`
	body := `{"slaves":[{"id":"S0","pid":"slave(1)@10.0.0.21:5051","active":false},{"id":"S9","pid":"slave(1)@10.0.0.21:5052","active":true},
	{"id":"S1","pid":"slave(1)@10.0.0.21:5051","active":true,"reserved_resources_full":{"other":[{"name":"cpus","scalar":{"value":9},` + own + `}],"db":[
	{"name":"cpus","type":"SCALAR","scalar":{"value":0.5},` + own + `},
	{"name":"cpus","type":"SCALAR","scalar":{"value":4},"role":"db","reservations":[{"type":"STATIC","role":"db"}]},
	{"name":"cpus","type":"SCALAR","scalar":{"value":4},"role":"db"},
	{"name":"cpus","type":"SCALAR","scalar":{"value":4},"reservations":[{"type":"DYNAMIC","role":"a"},{"type":"DYNAMIC","role":"db","principal":"ops"}]},
	{"name":"cpus","type":"SCALAR","scalar":{"value":4},"reservations":[{"type":"DYNAMIC","role":"db","principal":"ops","labels":{"labels":[{"key":"a","value":"b"}]}}]},
	{"name":"disk","type":"SCALAR","scalar":{"value":50},` + own + `,"disk":{"source":{"type":"MOUNT"}}},
	{"name":"disk","type":"SCALAR","scalar":{"value":80},` + own + `,"disk":{"persistence":{"id":"framework-made"},"volume":{"container_path":"x","mode":"RW"}}},
	{"name":"disk","type":"SCALAR","scalar":{"value":70},` + own + `}]}}]}`
	facts := answered(s.query(), body)
	at, why, asked := s.have(facts)
	if why != "" || !asked || at.id != "S1" || at.String() != "cpus 0.5, disk 150, volume framework-made" {
		t.Fatalf("%s %v %+v", why, asked, at)
	}
	if m, o := s.resources(s.missing(at)), s.resources(s.surplus(at)); !strings.Contains(m, `"name":"cpus","type":"SCALAR","scalar":{"value":0.5}`) || strings.Contains(m, "disk") || !strings.Contains(o, `"name":"disk","type":"SCALAR","scalar":{"value":50}`) || strings.Contains(o, "cpus") {
		t.Errorf("missing %s, too much %s", m, o)
	}
	drained := strings.ReplaceAll(body, `5051","active":true`, `5051","active":false,"deactivated":true`)
	if at, why, _ := s.have(answered(s.query(), drained)); at.id != "S1" || why != "" {
		t.Errorf("an agent that is drained: %+v %s", at, why)
	}
	// A volume of somebody else stays, and the rest of the reservation is released.
	s.Want, s.Gone = nil, true
	if o := s.resources(s.surplus(at)); !strings.Contains(o, `"name":"disk","type":"SCALAR","scalar":{"value":70}`) {
		t.Errorf("given back: %s", o)
	}
	for departed, want := range map[bool]plan.Action{true: plan.Forget, false: plan.Unknown} {
		s.departed = departed
		if c := s.Diff(plan.Input{Facts: answered(s.query(), `{"slaves":[]}`), Owned: &plan.Claim{}}); c.Action != want {
			t.Errorf("an agent that isn't registered, and has left the cluster (%v): %+v", departed, c)
		}
	}
	s.Agent = "10.0.0.22:5051"
	if _, why, _ := s.have(facts); why == "" {
		t.Error("an agent that is not registered has something reserved")
	}
}
