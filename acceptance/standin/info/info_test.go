package info

import (
	"encoding/json"
	"fmt"
	"testing"
	"testing/quick"
)

func TestParse(t *testing.T) {
	for in, want := range map[string]string{
		"cpus:2;mem:1024":          `[{"name":"cpus","type":"SCALAR","scalar":{"value":2.0}},{"name":"mem","type":"SCALAR","scalar":{"value":1024.0}}]`,
		"cpus(prod):0.5;cpus(*):1": `[{"name":"cpus","type":"SCALAR","scalar":{"value":0.5},"role":"prod"},{"name":"cpus","type":"SCALAR","scalar":{"value":1.0}}]`,
		"ports:[5-6, 1-4]":         `[{"name":"ports","type":"RANGES","ranges":{"range":[{"begin":1,"end":6}]}}]`,
		"cpus:1;cpus:2":            `[{"name":"cpus","type":"SCALAR","scalar":{"value":3.0}}]`,
		"z:{a,b}":                  `[{"name":"z","type":"SET","set":{"item":["a","b"]}}]`,
		`[{"name":"mem","type":"SCALAR","scalar":{"value":7},"role":"*"}]`: `[{"name":"mem","type":"SCALAR","scalar":{"value":7.0}}]`,
		"cpus=4":   "Bad value for resources, missing or extra ':' in cpus=4",
		"cpus(:4":  "Bad value for resources, mismatched parentheses in cpus(:4",
		"cpus:abc": "Bad type for resource cpus value abc type TEXT",
	} {
		rs, err := ParseResources(in, "*")
		got := ""
		if err != nil {
			got = err.Error()
		} else {
			data, _ := json.Marshal(rs) // plain data
			got = string(data)
		}
		if got != want {
			t.Errorf("%s:\n%s\nwant\n%s", in, got, want)
		}
	}
	as, err := ParseAttributes("rack:r1;n:3;r:[1-2]")
	if err != nil || fmt.Sprint(AttributeMap(as)) != "[{rack r1} {n 3} {r [1-2]}]" {
		t.Errorf("%v %v", as, err)
	}
	for _, bad := range []string{"rack", "rack:", ":x", "a:b;c"} {
		if _, err := ParseAttributes(bad); err == nil {
			t.Errorf("%q was taken", bad)
		}
	}
}

func agent(t *testing.T, resources, attributes string) Agent {
	t.Helper()
	rs, err := ParseResources(resources, "*")
	if err != nil {
		t.Fatal(err)
	}
	as, err := ParseAttributes(attributes)
	if err != nil {
		t.Fatal(err)
	}
	return Agent{Hostname: "h", Port: 5051, Resources: rs, Attributes: as, Checkpoint: true}
}

func TestCompatible(t *testing.T) {
	const q = "Configuration change not permitted under 'additive' policy"
	const base, attrs = "cpus:2;ports:[1-9];disks:{a,b}", "rack:r1;n:1;r:[1-2]"
	cases := []struct {
		policy, resources, attributes, want string
	}{
		{"equal", base, attrs, ""},
		{"equal", "disks:{a,b};ports:[1-9];cpus:2", "r:[1-2];n:1;rack:r1", ""}, // the order says nothing
		{"additive", "cpus:3;ports:[1-20];disks:{a,b,c};mem:1", attrs + ";new:x", ""},
		{"additive", "cpus:1;ports:[1-9];disks:{a,b}", attrs, q + ": Value of scalar resource 'cpus' decreased from 2 to 1"},
		{"additive", "cpus:2;ports:[1-8];disks:{a,b}", attrs, q + ": Previous value of range resource 'ports' ([1-9]) not included in current [1-8]"},
		{"additive", "cpus:2;ports:[1-9];disks:{a}", attrs, q + ": Previous value of set resource 'disks' ({a, b}) not included in current {a}"},
		{"additive", "cpus(p):2;ports:[1-9];disks:{a,b}", attrs, q + ". Resource not found: cpus:2"},
		{"additive", base, "rack:r1;r:[1-2]", q + ": Couldn't find attribute n=1"},
		{"additive", base, "rack:r1;n:x;r:[1-2]", q + ": Type of attribute 'n' changed from SCALAR to TEXT"},
		{"additive", base, "rack:r1;n:2;r:[1-2]", q + ": Value of scalar attribute 'n' changed from 1 to 2"},
		{"additive", base, "rack:r1;n:1;r:[1-3]", ""},
	}
	old := agent(t, base, attrs)
	for _, c := range cases {
		err := Compatible(c.policy, old, agent(t, c.resources, c.attributes))
		if got := text(err); got != c.want {
			t.Errorf("%s %s %s: %q, want %q", c.policy, c.resources, c.attributes, got, c.want)
		}
	}
	moved := old
	moved.Hostname = "other"
	if got := text(Compatible("additive", old, moved)); got != "Configuration change not permitted under `additive` policy: Hostname changed from h to other" {
		t.Error(got)
	}
	if Compatible("equal", old, moved) == nil {
		t.Error("another host name is equal")
	}
}

func text(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

// Whatever equal accepts, additive accepts too.
func TestEqualIsAdditive(t *testing.T) {
	if err := quick.Check(func(cpus uint8, a, b uint16) bool {
		rs, err := ParseResources("cpus:"+Value{Kind: Scalar, Scalar: &ScalarOf{Number(cpus)}}.String()+";ports:"+Value{Kind: Ranges, Ranges: &RangesOf{[]Range{{uint64(min(a, b)), uint64(max(a, b))}}}}.String(), "*")
		x := Agent{Hostname: "h", Resources: rs}
		return err == nil && Compatible("equal", x, x) == nil && Compatible("additive", x, x) == nil
	}, nil); err != nil {
		t.Error(err)
	}
}

// An agent can read the metadata that it has written.
func TestMetadata(t *testing.T) {
	for _, resources := range []string{"cpus:2.5;mem(prod):1024;ports:[1-9,20-30];z:{a,b}",
		`[{"name":"disk","type":"SCALAR","scalar":{"value":7},"role":"db","disk":{"source":{"type":"MOUNT","mount":{"root":"/srv"}}}},{"name":"disk","type":"SCALAR","scalar":{"value":7},"role":"db","disk":{"source":{"type":"PATH","path":{"root":"/opt"}}}}]`} {
		a := agent(t, resources, "rack:r1;n:3;r:[1-2]")
		a.ID, a.Domain = &ID{"S1"}, json.RawMessage(`{ "fault_domain": {"zone":{"name":"z"}, "region":{"name":"r"}}}`)
		data := a.Metadata()
		back, err := ReadMetadata(data)
		if err != nil {
			t.Fatal(err)
		}
		if err := Compatible("equal", back, a); err != nil || back.ID.Value != "S1" || string(back.Metadata()) != string(data) {
			t.Errorf("%+v: %v", back, err)
		}
		if _, err := ReadMetadata(data[:len(data)-1]); err == nil {
			t.Error("half a file is read")
		}
	}
}
