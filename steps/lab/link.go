package lab

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/clusterform/clusterform/plan/diag"
)

// hasNamespace tells whether a host's network namespace exists: it lives as long
// as it is mounted on its file.
func hasNamespace(s *State, h Host) bool {
	kind, err := fsMagic(netnsPath(s.Dir, h.Name))
	return err == nil && kind == magicNsfs
}

// ensureNetwork gives a host its network namespace, link, address and routes.
// relay is the command for kernels that cannot delay packets themselves.
func ensureNetwork(ctx context.Context, s *State, h Host, relay []string) error {
	if ns := netnsPath(s.Dir, h.Name); !hasNamespace(s, h) {
		if err := os.WriteFile(ns, nil, 0o444); err != nil {
			return err
		}
		if _, err := run(ctx, ipLimit, "", "unshare", "--net="+ns, "true"); err != nil {
			return err
		}
	}
	err := ensureLink(ctx, s, h, relay)
	var ds diag.List
	if err != nil && !errors.As(err, &ds) && ctx.Err() == nil {
		// The last command of a killed run may have interfered: the kernel finishes a command
		// even if its process is gone. So try again.
		err = ensureLink(ctx, s, h, relay)
	}
	return err
}

// ensureLink connects a host's eth0 with the bridge. It looks at both ends to find out whether
// they are connected, and sets all their properties again.
func ensureLink(ctx context.Context, s *State, h Host, relay []string) error {
	link, ns := linkName(s.Name, h.Index), netnsPath(s.Dir, h.Name)
	mac := hardwareAddress(s.Name, h.Index)
	way := connection(ctx, s, h)
	if way == unconnected {
		if err := disconnect(ctx, s, h); err != nil {
			return err
		}
		if _, err := run(ctx, ipLimit, "", "ip", "link", "add", link, "type", "veth", "peer", "name", "eth0", "address", mac, "netns", ns); err != nil {
			return err
		}
		way = byPair
	}
	if h.Delay > 0 && way == byPair && netem(ctx, s, h) != nil {
		// The kernel lacks netem, or lets nobody use it.
		if err := errors.Join(disconnect(ctx, s, h), connectRelay(ctx, s, h, relay)); err != nil {
			return err
		}
	}
	if _, err := run(ctx, ipLimit, "", "ip", "link", "set", link, "mtu", fmt.Sprint(s.MTU), "master", s.Bridge, "up", "alias", "clusterform lab "+s.Name+" host "+h.Name); err != nil {
		return err
	}
	return s.driver(h).attach(ctx, s, h)
}

// way is how a host's eth0 is connected with its link on the machine.
type way int

const (
	unconnected way = iota
	byPair          // two ends of one veth pair
	byRelay         // two TAP devices, which exist only as long as a process joins them
)

// linkEnd is one end of a connection, as iproute2 describes it.
type linkEnd struct {
	Index int `json:"ifindex"`
	Peer  int `json:"link_index"` // of the other end of a veth pair, in that one's namespace
	Info  struct {
		Kind string `json:"info_kind"`
	} `json:"linkinfo"`
}

// connection looks at both ends of a host's connection.
func connection(ctx context.Context, s *State, h Host) way {
	outer := lookAt(ctx, linkName(s.Name, h.Index))
	inner := lookAt(ctx, "eth0", "nsenter", "--net="+netnsPath(s.Dir, h.Name))
	return joined(outer, inner)
}

func joined(outer, inner linkEnd) way {
	switch kind := outer.Info.Kind; {
	case kind != inner.Info.Kind:
		return unconnected
	case kind == "veth" && outer.Peer == inner.Index && inner.Peer == outer.Index:
		return byPair
	case kind == "tun":
		return byRelay
	}
	return unconnected
}

// lookAt describes a link in the namespace that a command enters. The zero value means that
// there is no such link.
func lookAt(ctx context.Context, link string, enter ...string) linkEnd {
	argv := append(enter, "ip", "-details", "-json", "link", "show", "dev", link)
	out, err := run(ctx, ipLimit, "", argv[0], argv[1:]...)
	var ends []linkEnd
	if err != nil || json.Unmarshal([]byte(out), &ends) != nil || len(ends) != 1 {
		return linkEnd{}
	}
	return ends[0]
}

// disconnect removes both ends, whatever they are.
func disconnect(ctx context.Context, s *State, h Host) error {
	if err := endRelay(ctx, s, h); err != nil {
		return err
	}
	remove := func(link string, enter ...string) error {
		if lookAt(ctx, link, enter...).Index == 0 {
			return nil
		}
		argv := append(enter, "ip", "link", "delete", link)
		_, err := run(ctx, ipLimit, "", argv[0], argv[1:]...)
		return err
	}
	return errors.Join(remove(linkName(s.Name, h.Index)), remove("eth0", "nsenter", "--net="+netnsPath(s.Dir, h.Name)))
}
