package lab

import "context"

// Cut ends a host as a power failure does: no process of it gets to write
// anything more. Up boots it again, with the files it had.
func Cut(ctx context.Context, s *State, host string) error {
	if _, ok := s.Host(host); !ok {
		return s.unknownHost(host)
	}
	return endHost(ctx, s, host)
}

func endHost(ctx context.Context, s *State, host string) error {
	return end(ctx, "host "+host, func() ([]int, bool, error) { return hostProcesses(s.Name, s.Dir, host) })
}

// Plug connects a host to the network or takes its cable out; connections stay
// half open, as they do on real networks.
func Plug(ctx context.Context, s *State, host string, in bool) error {
	h, ok := s.Host(host)
	if !ok {
		return s.unknownHost(host)
	}
	state := "down"
	if in {
		state = "up"
	}
	_, err := run(ctx, ipLimit, "", "ip", "link", "set", linkName(s.Name, h.Index), state)
	return err
}
