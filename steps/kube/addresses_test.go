package kube

import "testing"

func TestAddressesOfOtherServicesConflict(t *testing.T) {
	service := func(name, ip string, nodePort int) Object {
		o := Ref{Kind: Kind{APIVersion: "v1", Name: "Service"}, Namespace: "shop", Name: name}.New()
		o["spec"] = Object{"clusterIP": ip, "ports": []Object{{"nodePort": nodePort}}}
		return o.Clone()
	}
	live := []Object{service("web", "10.0.0.1", 30001), service("db", "10.0.0.2", 30002), service("peers", "None", 0)}
	for _, c := range []struct {
		ip       string
		nodePort int
		taken    bool
	}{{"10.0.0.2", 0, true}, {"", 30002, true}, {"10.0.0.1", 30001, false}, {"None", 0, false}} {
		if got := conflictAmong(live, service("web", c.ip, c.nodePort)); (got != "") != c.taken {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestNodePortOutOfRange(t *testing.T) {
	service := func(port int) Object { return Object{"spec": Object{"ports": []Object{{"nodePort": port}}}}.Clone() }
	live := []Object{service(0), service(8000), service(9000)}
	for port, refused := range map[int]bool{0: false, 7999: true, 8000: false, 8500: false, 9000: false, 9001: true,
		29999: true, 30000: false, 32767: false, 32768: true} {
		if got := portOutOfRange(live, service(port)); (got != "") != refused {
			t.Errorf("%d: %q", port, got)
		}
	}
	if portOutOfRange(nil, Object{"spec": Object{"healthCheckNodePort": 80}}.Clone()) == "" {
		t.Error("a cluster without node ports accepts 80 for health checks")
	}
}
