package apply

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestTwoThatCrashInTurnEndThePatience(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, tries := time.Now(), 0
		poll(t.Context(), func(lasts func(int, time.Duration) bool) bool {
			tries++
			return lasts(tries%2, time.Minute)
		})
		if waited := time.Since(began); waited != time.Minute {
			t.Errorf("it waited %s", waited)
		}
	})
}
