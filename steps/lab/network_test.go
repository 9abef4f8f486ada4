package lab

import (
	"fmt"
	"net/netip"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func prefix(s string) netip.Prefix { return netip.MustParsePrefix(s) }
func addr(s string) netip.Addr     { return netip.MustParseAddr(s) }

func wanted(hosts ...string) []HostSpec {
	var out []HostSpec
	for _, h := range hosts {
		name, a, ok := strings.Cut(h, "=")
		spec := HostSpec{Name: name}
		if ok {
			spec.Address = addr(a)
		}
		out = append(out, spec)
	}
	return out
}

func TestAllocate(t *testing.T) {
	for name, c := range map[string]struct {
		network  string
		existing []Host
		wanted   []HostSpec
		want     string // "name=address" in the order of wanted, or the summary of the first error
	}{
		"from the eleventh on": {"10.77.0.0/16", nil, wanted("m1", "a1", "a2"),
			"m1=10.77.0.11 a1=10.77.0.12 a2=10.77.0.13"},
		"asked for goes first": {"10.77.0.0/16", nil, wanted("m1", "a1=10.77.0.11"),
			"m1=10.77.0.12 a1=10.77.0.11"},
		"existing stay": {"10.77.0.0/16", []Host{{Name: "m1", Address: addr("10.77.0.12")}},
			wanted("a1", "a2", "m1"), "a1=10.77.0.11 a2=10.77.0.13 m1=10.77.0.12"},
		"existing, same address again": {"10.77.0.0/16", []Host{{Name: "m1", Address: addr("10.77.0.12")}},
			wanted("m1=10.77.0.12"), "m1=10.77.0.12"},
		"existing cannot move": {"10.77.0.0/16", []Host{{Name: "m1", Address: addr("10.77.0.12")}},
			wanted("m1=10.77.0.13"), "Address of a running host"},
		"outside": {"10.77.0.0/16", nil, wanted("m1=10.78.0.1"),
			"Address outside the lab's network"},
		"outside, and movable": {"10.77.0.0/16", nil,
			[]HostSpec{{Name: "m1", Address: addr("10.78.0.1"), Movable: true}}, "m1=10.77.0.11"},
		"network's own address":         {"10.77.0.0/16", nil, wanted("m1=10.77.0.0"), "Address outside the lab's network"},
		"broadcast":                     {"10.77.0.0/16", nil, wanted("m1=10.77.255.255"), "Address outside the lab's network"},
		"the machine's":                 {"10.77.0.0/16", nil, wanted("m1=10.77.0.1"), "Address used twice"},
		"twice":                         {"10.77.0.0/16", nil, wanted("m1=10.77.0.9", "m2=10.77.0.9"), "Address used twice"},
		"small network goes round":      {"10.9.0.0/28", nil, wanted("a", "b", "c", "d", "e", "f"), "a=10.9.0.11 b=10.9.0.12 c=10.9.0.13 d=10.9.0.14 e=10.9.0.2 f=10.9.0.3"},
		"small network, all but one":    {"10.9.0.0/28", existing(12), wanted("x"), "x=10.9.0.14"},
		"small network, none left":      {"10.9.0.0/28", existing(13), wanted("x"), "Lab network too small"},
		"range does not begin with .0":  {"10.9.0.16/28", nil, wanted("a"), "a=10.9.0.27"},
		"an address between the others": {"10.77.0.0/16", nil, wanted("a", "b=10.77.0.12", "c"), "a=10.77.0.11 b=10.77.0.12 c=10.77.0.13"},
	} {
		t.Run(name, func(t *testing.T) {
			got, ds := allocate(prefix(c.network), c.existing, c.wanted)
			var shown []string
			for _, w := range c.wanted {
				shown = append(shown, fmt.Sprintf("%s=%s", w.Name, got[w.Name]))
			}
			text := strings.Join(shown, " ")
			if len(ds) > 0 {
				text = ds[0].Summary
			}
			if text != c.want {
				t.Errorf("got  %s\nwant %s\n%v", text, c.want, ds)
			}
		})
	}
}

// existing makes hosts that fill 10.9.0.0/28 from its second address on.
func existing(n int) []Host {
	var out []Host
	for i := range n {
		out = append(out, Host{Name: fmt.Sprintf("old%d", i), Address: netip.AddrFrom4([4]byte{10, 9, 0, byte(2 + i)})})
	}
	return out
}

func TestChooseNetwork(t *testing.T) {
	routes := []route{{prefix("0.0.0.0/0"), "eth0"}, {prefix("192.0.2.0/24"), "eth0"}, {prefix("10.77.4.0/24"), "tun0"}, {prefix("10.78.0.0/16"), "cfother"}}
	for name, c := range map[string]struct {
		asked   string
		servers []netip.Addr
		want    string
	}{
		"first that is free":             {"", nil, "10.79.0.0/16"},
		"name server inside a candidate": {"", []netip.Addr{addr("10.79.1.1")}, "10.80.0.0/16"},
		"asked and free":                 {"172.30.0.0/24", nil, "172.30.0.0/24"},
		"asked, wider than a route":      {"10.0.0.0/8", nil, "Lab network clashes"},
		"asked, inside a route":          {"192.0.2.128/25", nil, "Lab network clashes"},
		"asked, holds a name server":     {"172.30.0.0/24", []netip.Addr{addr("172.30.0.53")}, "Lab network clashes"},
	} {
		t.Run(name, func(t *testing.T) {
			var asked netip.Prefix
			if c.asked != "" {
				asked = prefix(c.asked)
			}
			got, ds := chooseNetwork(asked, routes, c.servers, "cfown")
			text := got.String()
			if len(ds) > 0 {
				text = ds[0].Summary
			}
			if text != c.want {
				t.Errorf("got %s, want %s", text, c.want)
			}
		})
	}
	t.Run("own bridge does not clash", func(t *testing.T) {
		if _, ds := chooseNetwork(prefix("10.78.0.0/16"), routes, nil, "cfother"); len(ds) > 0 {
			t.Error(ds)
		}
	})
	t.Run("none free", func(t *testing.T) {
		if _, ds := chooseNetwork(netip.Prefix{}, []route{{prefix("10.0.0.0/8"), "vpn0"}}, nil, "cfown"); !ds.HasErrors() {
			t.Error("a network was chosen although all clash")
		}
	})
}

func TestParseRoutes(t *testing.T) {
	got, err := parseRoutes([]byte(`[{"dst":"default","gateway":"192.0.2.1","dev":"eth0","flags":[]},
		{"dst":"192.0.2.0/24","dev":"eth0","protocol":"kernel"},
		{"dst":"198.51.100.7","dev":"wg0"},
		{"type":"unreachable","dst":"10.0.0.0/8"},
		{"type":"local","dst":"192.0.2.2","dev":"eth0","table":"local"},
		{"type":"broadcast","dst":"192.0.2.255","dev":"eth0","table":"local"}]`))
	if err != nil {
		t.Fatal(err)
	}
	want := []route{{prefix("0.0.0.0/0"), "eth0"}, {prefix("192.0.2.0/24"), "eth0"}, {prefix("198.51.100.7/32"), "wg0"}, {prefix("10.0.0.0/8"), ""}}
	if diff := cmp.Diff(want, got, cmp.Comparer(func(a, b route) bool { return a == b })); diff != "" {
		t.Error(diff)
	}
}

func TestResolvConf(t *testing.T) {
	files := map[string]string{}
	read := func(name string) ([]byte, error) {
		if text, ok := files[name]; ok {
			return []byte(text), nil
		}
		return nil, os.ErrNotExist
	}
	files["/etc/resolv.conf"] = "# by hand\nsearch example.org\nnameserver 192.0.2.53\nnameserver 127.0.0.1\n"
	text, servers := resolvConf(read)
	if want := "search example.org\nnameserver 192.0.2.53\n"; text != want || len(servers) != 1 {
		t.Errorf("got %q, %v; want %q", text, servers, want)
	}
	files["/etc/resolv.conf"] = "nameserver 127.0.0.53\noptions edns0\n"
	files["/run/systemd/resolve/resolv.conf"] = "nameserver 198.51.100.1\n"
	if text, _ := resolvConf(read); text != "nameserver 198.51.100.1\n" {
		t.Errorf("the list of systemd-resolved is not used: %q", text)
	}
	delete(files, "/run/systemd/resolve/resolv.conf")
	if text, servers := resolvConf(read); text != "" || servers != nil {
		t.Errorf("a loopback server reaches no host, yet got %q", text)
	}
}

func TestExistingHostsGainNoAbility(t *testing.T) {
	s := State{Hosts: []Host{{Name: "plain"}, {Name: "docker", Engine: true}}}
	for _, c := range []struct {
		wanted  HostSpec
		refused bool
	}{
		{HostSpec{Name: "plain", Containers: true}, true},
		{HostSpec{Name: "docker", Kubelet: true}, true},
		{HostSpec{Name: "docker"}, false},
		{HostSpec{Name: "new", Kubelet: true}, false},
	} {
		if ds := s.unable([]HostSpec{c.wanted}); ds.HasErrors() != c.refused {
			t.Errorf("%+v: %v", c.wanted, ds)
		}
	}
}
