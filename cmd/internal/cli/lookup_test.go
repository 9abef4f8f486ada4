package cli

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"testing"
)

func TestLookup(t *testing.T) {
	asked := 0
	a := &app{Lookup: func(_ context.Context, name string) ([]netip.Addr, error) {
		asked++
		switch name {
		case "two":
			return []netip.Addr{netip.MustParseAddr("10.0.0.2"), netip.MustParseAddr("10.0.0.1")}, nil
		case "own":
			return []netip.Addr{netip.MustParseAddr("127.0.1.1")}, nil
		case "slow":
			return nil, &net.DNSError{IsTimeout: true}
		}
		return nil, &net.DNSError{IsNotFound: true}
	}}
	look := a.lookup(t.Context())
	for _, c := range []struct {
		name, ip, refused string
		asked             int
	}{
		{"two", "10.0.0.1", "", 1}, {"two", "10.0.0.1", "", 1},
		{"none", "", "finds no IPv4 address", 2}, {"own", "", "stands for 127.0.1.1", 3},
		{"slow", "", "did not answer", 4}, {"other", "", "did not answer", 4}, {"two", "10.0.0.1", "", 4},
	} {
		ip, err := look(c.name)
		if (err != nil) != (c.refused != "") || err != nil && !strings.Contains(err.Error(), c.refused) || err == nil && ip.String() != c.ip || asked != c.asked {
			t.Errorf("%s: %s %v after %d questions", c.name, ip, err, asked)
		}
	}
}
