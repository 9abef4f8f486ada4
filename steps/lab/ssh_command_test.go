package lab

import (
	"strings"
	"testing"
)

func TestSSHTakesASeparatorBeforeTheCommand(t *testing.T) {
	s := &State{SSHConfig: "config", Hosts: []Host{{Name: "m1"}}}
	for _, command := range []string{"ls -l", "-- ls -l"} {
		argv, err := s.SSH("m1", strings.Fields(command)...)
		if got := strings.Join(argv, " "); got != "ssh -F config m1 -- ls -l" {
			t.Errorf("%s: got %q, %v", command, got, err)
		}
	}
}
