package solve

import (
	"errors"
	"testing"
)

func TestRequestsTakeTurnsAfterCongestion(t *testing.T) {
	s, refused := &stageFiles{}, 0
	request := func() (string, error) {
		if !s.turn.TryRLock() {
			return "alone", nil
		}
		s.turn.RUnlock()
		refused++
		return "", errors.New("flightcontrol: exceeded retry timeout")
	}
	for range 2 {
		if got, err := ask(s, request); got != "alone" || refused != 1 {
			t.Fatalf("got %q, %v after %d refusals", got, err, refused)
		}
	}
}
