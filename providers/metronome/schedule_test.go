package metronome

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/definition"
)

// scheduled evaluates a job with a schedule block; job is nil if it is refused.
func scheduled(t *testing.T, schedule args, more ...string) (job definition.JSON, said string) {
	t.Helper()
	blocks := append(more, nestedBlock("schedule", "", schedule))
	resources, said := evaluate(t, standing(), nestedBlock("metronome", "main", nil)+
		nestedBlock("job", "report", args{"platform": "metronome.main", "command": str("x")}, blocks...))
	for _, r := range resources {
		if j, ok := r.Spec.(app.JobResource); ok {
			job = j.Job.(Job).def
		}
	}
	return job, said
}

func TestSchedulesThatBreakMetronome(t *testing.T) {
	for _, x := range []struct {
		cron, zone, want string
		valid            bool
	}{
		{"0 3 1 1 * 2021", "UTC", "no run in the future", false},
		{"0 3 1 1 * 2098", "UTC", "has a last run", true},
		{"0 3 1 1 * *", "UTC", "", true},
		{"0 3 31W * *", "UTC", "31W, but February can be shorter", false},
		{"0 3 1,29W FEB *", "UTC", "29W, but February", false},
		{"0 3 31W 3-5 *", "UTC", "31W, but April", false},
		{"0 3 31W JAN,MAR *", "UTC", "", true},
		{"0 3 28W * *", "EST5EDT", "", true},
		{"0 3 31 * *", "EST", "which Metronome refuses", false},
	} {
		job, said := scheduled(t, args{"cron": str(x.cron), "timezone": str(x.zone)})
		if (job != nil) != x.valid || !strings.Contains(said, x.want) || (said == "") != (x.want == "") {
			t.Errorf("%s in %s: want %q, got %v and\n%s", x.cron, x.zone, x.want, job, said)
		}
	}
}

func TestScheduleOverridesJSON(t *testing.T) {
	const existing = `{"schedules": [{"id": "nightly", "cron": "0 2 * * *", "timezone": "Asia/Tokyo",
		"concurrencyPolicy": "FORBID", "enabled": false, "startingDeadlineSeconds": 120}]}`
	job, said := scheduled(t, args{"cron": str("0 4 * * *"), "concurrent": "true"},
		nestedBlock("metronome", "", args{"json": str(existing)}))
	const want = `[{"concurrencyPolicy":"ALLOW","cron":"0 4 * * *","enabled":false,"id":"nightly",` +
		`"startingDeadlineSeconds":120,"timezone":"Asia/Tokyo"}]`
	if got := strings.TrimSpace(string(definition.Encoded(job["schedules"]))); got != want {
		t.Errorf("the schedule is %s\n%s", got, said)
	}
}
