package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// relayConfig is what a relay is told: the names of the two TAP devices to make
// and join, and how long each packet is held back.
type relayConfig struct {
	Outer  string        `json:"outer"` // goes to the bridge
	Inner  string        `json:"inner"` // becomes the host's eth0
	Delay  time.Duration `json:"delay"`
	Groups []string      `json:"groups"` // control groups to enter
}

// netem holds packets back in the kernel, in both directions of a link. The
// limit is in packets: the default of 1000 loses some at full speed.
func netem(ctx context.Context, s *State, h Host) error {
	link := linkName(s.Name, h.Index)
	delay := []string{"root", "netem", "delay", fmt.Sprintf("%dus", h.Delay.Microseconds()), "limit", "100000"}
	if _, err := run(ctx, ipLimit, "", "tc", append([]string{"qdisc", "replace", "dev", link}, delay...)...); err != nil {
		return err
	}
	inside := append([]string{"--net=" + netnsPath(s.Dir, h.Name), "tc", "qdisc", "replace", "dev", "eth0"}, delay...)
	_, err := run(ctx, ipLimit, "", "nsenter", inside...)
	return err
}

// connectRelay connects a host through a process that holds packets back, for
// kernels without netem.
func connectRelay(ctx context.Context, s *State, h Host, command []string) error {
	if len(command) == 0 {
		return failHost(h.Name, "No way to delay packets", "A delay needs the kernel module sch_netem, which "+
			"isn't loaded. Load the module, or remove the delay.")
	}
	link := linkName(s.Name, h.Index)
	c := relayConfig{Outer: link, Inner: link + "t", Delay: h.Delay}
	for _, g := range hostGroups(s.Name, h.Name) {
		c.Groups = append(c.Groups, filepath.Join(g, "relay"))
	}
	data, err := json.Marshal(c)
	if err != nil {
		return err
	}
	file, log := relayConfigPath(s.Dir, h.Name), filepath.Join(hostDir(s.Dir, h.Name), "relay.log")
	if err := replaceFile(file, data, 0o644); err != nil {
		return err
	}
	ended, err := startDetached(relayLock(s.Dir, h.Name), log, command[0], append(command[1:len(command):len(command)], file)...)
	if err != nil {
		return err
	}
	if err := awaitLinks(ctx, ended, log, c.Outer, c.Inner); err != nil {
		return err
	}
	_, err = run(ctx, ipLimit, "", "ip", "link", "set", c.Inner, "netns", netnsPath(s.Dir, h.Name), "name", "eth0")
	return err
}

// endRelay ends the relay of a host, and its devices with it.
func endRelay(ctx context.Context, s *State, h Host) error {
	config := relayConfigPath(s.Dir, h.Name)
	return end(ctx, "the relay of host "+h.Name, func() ([]int, bool, error) {
		alive, err := lockHeld(relayLock(s.Dir, h.Name))
		if !alive || err != nil {
			return nil, false, err
		}
		pids, err := started(func(argv []string) bool { return slices.Contains(argv[1:], config) })
		return pids, true, err
	})
}

// awaitLinks waits until a relay has made its devices.
func awaitLinks(ctx context.Context, ended <-chan error, log string, links ...string) error {
	limit := time.After(10 * time.Second)
	for {
		missing := 0
		for _, l := range links {
			if _, err := os.Stat(filepath.Join("/sys/class/net", l)); err != nil {
				missing++
			}
		}
		if missing == 0 {
			return nil
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case err := <-ended:
			said, _ := os.ReadFile(log)
			return fmt.Errorf("the relay that delays packets ended: %v\n%s", err, lastLines(string(said), 10))
		case <-limit:
			return fmt.Errorf("the relay that delays packets made no network devices within 10 s")
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// packet is a frame and the time at which it is passed on.
type packet struct {
	due  time.Time
	data []byte
}

// pass copies packets from one device to the other, each as late as told. A
// full queue drops, as a router does. It ends when a device is gone.
func pass(from interface{ Read([]byte) (int, error) }, to interface{ Write([]byte) (int, error) }, delay time.Duration) error {
	queue := make(chan packet, 16384)
	done := make(chan error, 1)
	go func() {
		for p := range queue {
			time.Sleep(time.Until(p.due))
			// A device that is down refuses packets. They are lost, as on a real network.
			to.Write(p.data)
		}
	}()
	go func() {
		defer close(queue)
		buf := make([]byte, 65536)
		for {
			n, err := from.Read(buf)
			if err != nil {
				done <- err
				return
			}
			select {
			case queue <- packet{time.Now().Add(delay), append([]byte(nil), buf[:n]...)}:
			default:
			}
		}
	}()
	return <-done
}
