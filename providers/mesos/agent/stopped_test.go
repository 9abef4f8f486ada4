package agent

import (
	"bytes"
	"encoding/binary"
	"math"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/operator"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// encoded encodes fields of a protocol buffer: number and value in turn.
func encoded(fields ...any) []byte {
	var b []byte
	for i := 0; i < len(fields); i += 2 {
		n := uint64(fields[i].(int)) << 3
		switch v := fields[i+1].(type) {
		case int:
			b = binary.AppendUvarint(binary.AppendUvarint(b, n), uint64(v))
		case float64:
			b = binary.LittleEndian.AppendUint64(binary.AppendUvarint(b, n|1), math.Float64bits(v))
		case string:
			b = append(binary.AppendUvarint(binary.AppendUvarint(b, n|2), uint64(len(v))), v...)
		case []byte:
			b = append(binary.AppendUvarint(binary.AppendUvarint(b, n|2), uint64(len(v))), v...)
		}
	}
	return b
}

func sized(b []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(nil, uint32(len(b))), b...)
}

// slaveInfo is what an agent with cpus:2;mem:3072;disk(prod):10;ports:[31000-32000] and
// the attributes rack:r1;level:3 writes down, in the fault domain eu/a.
func slaveInfo() []byte {
	scalar := func(v float64) []byte { return encoded(1, v) }
	return sized(encoded(
		1, "a1", 8, 5051,
		3, encoded(1, "cpus", 2, 0, 3, scalar(2), 6, "*"),
		3, encoded(1, "mem", 2, 0, 3, scalar(3072), 6, "*"),
		3, encoded(1, "disk", 2, 0, 3, scalar(10), 13, encoded(4, 1, 3, "prod"), 7, encoded(3, encoded(1, 2, 3, encoded(1, "/data/1")))),
		3, encoded(1, "ports", 2, 1, 4, encoded(1, encoded(1, 31000, 2, 32000)), 6, "*"),
		5, encoded(1, "rack", 2, 3, 5, encoded(1, "r1")),
		5, encoded(1, "level", 2, 0, 3, scalar(3)),
		6, encoded(1, "d46f7d8e-S0"),
		7, 1,
		10, encoded(1, encoded(1, encoded(1, "eu"), 2, encoded(1, "a"))),
	))
}

// An agent is compared with its own metadata. It measures again what its flags don't name.
func TestMetadata(t *testing.T) {
	had, ok := readMetadata(slaveInfo())
	if !ok {
		t.Fatal("it cannot be read")
	}
	const domain = `{"fault_domain": {"region": {"name": "eu"}, "zone": {"name": "a"}}}`
	disks := `[{"name":"disk","type":"SCALAR","scalar":{"value":10},"role":"prod","disk":{"source":{"type":"MOUNT","mount":{"root":"/data/1"}}}}]`
	sys := steps.SystemFact{CPUs: 2, MemTotal: 4 << 30}
	for _, c := range []struct {
		name string
		now  Info
		sys  steps.SystemFact
		want string // reason
	}{
		{"as it was", Info{Hostname: "a1", Domain: domain, Attributes: "rack:r1;level:3", Resources: disks}, sys, ""},
		{"written otherwise", Info{Hostname: "a1", Domain: domain, Attributes: "rack:r 1;level:0.3e1", Resources: disks}, sys, ""},
		{"more decimals than are kept", Info{Hostname: "a1", Domain: domain, Attributes: "rack:r1;level:3.0001", Resources: disks}, sys, ""},
		{"an attribute", Info{Hostname: "a1", Domain: domain, Attributes: "rack:r2;level:3", Resources: disks}, sys, "attribute rack changes from r1 to r2"},
		{"the port", Info{Hostname: "a1", Port: "5052", Domain: domain, Attributes: "rack:r1;level:3", Resources: disks}, sys, "port changes from 5051 to 5052"},
		{"the zone", Info{Hostname: "a1", Domain: strings.Replace(domain, `"a"`, `"b"`, 1), Attributes: "rack:r1;level:3", Resources: disks}, sys, "domain changes"},
		{"memory was taken out", Info{Hostname: "a1", Domain: domain, Attributes: "rack:r1;level:3"}, steps.SystemFact{CPUs: 2, MemTotal: 3 << 30}, "resource mem changes from 3072 to 2048"},
		{"nothing is named", Info{Hostname: "a1", Domain: domain, Attributes: "rack:r1;level:3"}, sys, ""},
		{"the host was not read", Info{Hostname: "a1", Domain: domain, Attributes: "rack:r1;level:3"}, steps.SystemFact{}, ""},
		{"pinned to what was measured", Info{Hostname: "a1", Domain: domain, Attributes: "rack:r1;level:3", Resources: "mem:3072;ports:[31000-32000]"}, sys, ""},
	} {
		was, now := had.beside(c.now, c.sys)
		if _, why := Classify("equal", was, now); strings.Join(why, ", ") != c.want && (c.want == "" || !strings.Contains(strings.Join(why, ", "), c.want)) {
			t.Errorf("%s: %v, want %q", c.name, why, c.want)
		}
	}
	for _, bad := range [][]byte{nil, []byte("{}\n"), slaveInfo()[:40], sized(nil), sized([]byte{8}), sized(encoded(1, "a1", 3, encoded(1, "cpus", 3, "")))} {
		if had, ok := readMetadata(bad); ok {
			t.Errorf("%q is taken for %+v", bad, had)
		}
	}
}

// An agent records resources without a role under the default role in its flags.
func TestWithRole(t *testing.T) {
	for _, c := range []struct{ role, given, want string }{
		{"", "cpus:2;mem(dev):10", "cpus:2;mem(dev):10"},
		{"*", "cpus:2", "cpus:2"},
		{"prod", "ports:[1-2, 5-6];cpus:2;mem(dev):10", "cpus(prod):2;mem(dev):10;ports(prod):[1-2,5-6]"},
		{"prod", `[{"name":"disk","type":"SCALAR","scalar":{"value":10},"disk":{"source":{"type":"MOUNT","mount":{"root":"/d"}}}}]`, "disk(prod) at /d:10"},
	} {
		if got := withRole(c.given, c.role); got != c.want {
			t.Errorf("%s for %q: %s, want %s", c.given, c.role, got, c.want)
		}
	}
}

func FuzzMetadata(f *testing.F) {
	f.Add(slaveInfo())
	f.Add(sized([]byte{0x0a, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01}))
	f.Fuzz(func(t *testing.T, data []byte) {
		if had, ok := readMetadata(data); ok {
			had.beside(Info{}, steps.SystemFact{})
		}
	})
}

// An agent that is down and would fail to start with its metadata comes back as a new one, if the
// block allows that and the masters no longer wait for its tasks.
func TestStoppedAgent(t *testing.T) {
	const id = "d46f7d8e-3ef9-46c2-ae20-a42a9e47438f-S0"
	m := operator.Masters{}
	w := &Window{Marker: MarkerOf("x"), Host: "a1"}
	for _, c := range []struct {
		name, way, rack, agents, marker string
		owned                           string // work_dir at the last apply
		kills                           bool   // are agreed to
		action                          plan.Action
		refused                         string
	}{
		{name: "as it was", way: "drain", rack: "r1", agents: "agents-other-id", action: plan.Update},
		{name: "another attribute", way: "drain", rack: "r2", agents: "agents-other-id", action: plan.Replace},
		{name: "the masters wait for it", way: "drain", rack: "r2", agents: "agents", refused: "the masters still wait for it"},
		{name: "the masters have just read of it", way: "drain", rack: "r2", agents: "agents-recovered", refused: "the masters still wait for it"},
		{name: "the masters were not asked", way: "drain", rack: "r2", refused: "is unknown whether"},
		{name: "the masters were not asked, and tasks may end", way: "drain", rack: "r2", kills: true, action: plan.Replace},
		{name: "its tasks may still run", way: "replace", rack: "r2", agents: "agents", action: plan.Replace},
		{name: "it is not to be replaced", way: "refuse", rack: "r2", agents: "agents-other-id", refused: "attribute rack changes from r1 to r2"},
		{name: "another directory", way: "drain", rack: "r1", agents: "agents-other-id", owned: "/old", action: plan.Replace},
		{name: "another directory, and the masters wait for it", way: "drain", rack: "r1", agents: "agents", owned: "/old", refused: "the masters still wait for it"},
		{name: "a run was killed while it was replaced", way: "refuse", rack: "r2", agents: "agents-other-id", marker: "replacing " + id, action: plan.Update},
	} {
		o := &MastersView{Lanes: []string{"m1"}, Masters: m, Marker: w.Marker}
		a := State{WorkDir: "/w", Policy: "equal", Incompatible: c.way, Window: w, Masters: o, MayKill: c.kills}
		f := plan.Facts{
			a.Latest().Key():   steps.FileFact{Kind: steps.Symlink, Target: "/w/meta/slaves/" + id},
			a.metadata().Key(): steps.FileFact{Kind: steps.Regular, Content: slaveInfo()},
			w.Marker.Key():     steps.FileFact{Kind: steps.Absent},
		}
		if c.marker != "" {
			f[w.Marker.Key()] = steps.FileFact{Kind: steps.Regular, Content: []byte(c.marker + "\n")}
		}
		in := plan.Input{Facts: f, Lanes: map[string]plan.Facts{"a1": f}}
		if c.agents != "" {
			list := answer(t, c.agents)
			list.Body = bytes.ReplaceAll(list.Body, []byte("f72689ac-6318-4c1a-8efa-66f0d30511d0-S0"), []byte(id))
			in.Lanes["m1"] = plan.Facts{AskAgents(m, "").Key(): list}
		}
		if c.owned != "" {
			in.Owned = &plan.Claim{Data: map[string]string{process.OfWorkDir: c.owned, process.OfURL: "http://127.0.0.1:5051"}}
		}
		start := steps.ServiceDo{Name: process.AgentService, Verb: steps.Start}
		change := plan.Change{Action: plan.Update, Ops: []plan.Operation{start}}
		want := map[string]string{"hostname": "a1", "domain": settings.Domain{Region: "eu", Zone: "a"}.String(), "attributes": "rack:" + c.rack + ";level:3"}
		a.resume(process.Daemon{Service: linux.Service{Name: process.AgentService}, Want: want, Role: a}, &change, in)
		if change.Unsafe() != (c.refused != "") || !strings.Contains(change.Problem(), c.refused) {
			t.Errorf("%s: refused with %q, want %q", c.name, change.Problem(), c.refused)
			continue
		}
		removes := false
		for _, op := range change.Ops {
			removes = removes || op == plan.Operation(steps.Remove{Path: a.Latest().Path})
		}
		if c.refused == "" && (change.Action != c.action || removes != (c.name != "as it was") || change.Ops[len(change.Ops)-1] != plan.Operation(start)) {
			t.Errorf("%s: %s, its metadata goes: %v, %v", c.name, change.Action, removes, change.Ops)
		}
	}
}
