package services

import "testing"

func TestKilledCheckDoesNotHideTheFailedOne(t *testing.T) {
	passed, failed, killed := checkResult{}, checkResult{1, "/ answered 500\n"}, checkResult{ExitCode: 137}
	for want, log := range map[string][]checkResult{
		failed.Output: {passed, failed, killed},
		"":            {failed, passed, killed},
	} {
		var c checkedContainer
		c.State.Health.Log = log
		if got := string(c.failedCheck()); got != want {
			t.Errorf("%v: got %q, want %q", log, got, want)
		}
	}
}
