package metronome

import (
	_ "embed"
	"slices"
	"strings"
	"testing"
	"time"
)

//go:embed testdata/cron.txt
var runs string

// Schedules are understood as Metronome understands them.
func TestCron(t *testing.T) {
	for line := range strings.Lines(runs) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		col := strings.Split(strings.TrimSpace(line), " | ")
		c, err := parseCron(col[0])
		if col[3] == "invalid" || col[3] == "odd" {
			if err == nil {
				t.Errorf("%s isn't refused", col[0])
			}
			continue
		}
		zone, zoneErr := time.LoadLocation(col[1])
		from, timeErr := time.Parse(time.RFC3339, col[2])
		if err != nil || zoneErr != nil || timeErr != nil {
			t.Errorf("%s: %v %v %v", col[0], err, zoneErr, timeErr)
			continue
		}
		var got []string
		for _, run := range c.next(from.In(zone), 3) {
			got = append(got, run.Format("2006-01-02T15:04Z07:00"))
		}
		if strings.Join(got, " ") != col[3] {
			t.Errorf("%s after %s in %s:\n%s, and Metronome\n%s", col[0], col[2], col[1], strings.Join(got, " "), col[3])
		}
	}
}

// Answers write a schedule in another way than it was sent.
func TestCronAnswers(t *testing.T) {
	for sent, answered := range map[string]string{
		"00 02  * * *": "0 2 * * *", "0 0 * * 7": "0 0 * * 0", "0 0 * * MON,SUN": "0 0 * * 1,0", "0 0 * * fri-sun": "0 0 * * 5-7",
		"0 0 * JAN-MAR mon": "0 0 * 1-3 1", "0 0 l * *": "0 0 L * *",
		"0 */1 * * *": "0 * * * *", "*/01 */10 */1 */1 */1": "* */10 * * *",
	} {
		a, err := parseCron(sent)
		b, err2 := parseCron(answered)
		if err != nil || err2 != nil || a.normal != b.normal {
			t.Errorf("%s and %s differ: %q %q %v %v", sent, answered, a.normal, b.normal, err, err2)
		}
	}
}

// A schedule is refused, or its normal form has the same runs.
func FuzzCron(f *testing.F) {
	for line := range strings.Lines(runs) {
		text, _, _ := strings.Cut(line, " | ")
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		c, err := parseCron(text)
		if err != nil {
			return
		}
		again, err := parseCron(c.normal)
		from := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
		if err != nil || again.normal != c.normal || !slices.Equal(again.next(from, 3), c.next(from, 3)) {
			t.Errorf("%q is %q, which has other runs (%v)", text, c.normal, err)
		}
	})
}
