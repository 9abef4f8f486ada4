package lab

// LinkName is the machine's end of a host's cable, for tests that pull it out
// in ways Plug does not.
func LinkName(s *State, host string) string {
	h, _ := s.Host(host)
	return linkName(s.Name, h.Index)
}
