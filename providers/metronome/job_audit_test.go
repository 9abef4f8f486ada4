package metronome

import (
	"slices"
	"testing"
)

func TestUnknownFieldsOfJobs(t *testing.T) {
	s, err := parse([]byte(`{"id": "a", "historySummary": {"successCount": 1}, "run": {"cmd": "x", "priority": 3},
		"schedules": [{"cron": "0 * * * *", "nextRunAt": "soon"}, {"cron": "5 * * * *"}]}`))
	if got := unknownFields(s.def); err != nil || !slices.Equal(got, []string{"run.priority", "schedules[1]"}) {
		t.Errorf("unknown are %q, %v", got, err)
	}
}
