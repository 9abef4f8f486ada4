package histories

import (
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
)

const tickerService = `file "unit" {
  on      = host.a
  path    = "/etc/systemd/system/ticker.service"
  content = "[Service]\nExecStart=/bin/sleep 100\n[Install]\nWantedBy=multi-user.target\n"
}
service "ticker" {
  on         = host.a
  restart_on = [file.unit]
}`

func TestRemovalOfAServiceIsChecked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWeek(t, hosts)
		service := strings.Replace(tickerService, "restart_on", "rollout { max_unavailable = 1 }\n restart_on", 1)
		w.output(add(service)(w.start), "apply", "-auto-approve")
		without := remove(`service "ticker"`)(add(service)(w.start))
		out := w.output(without, "apply", "-auto-approve")
		if !regexp.MustCompile(`service.ticker +a1, a2 +one at a time: .*check`).MatchString(out) {
			t.Errorf("the run says:\n%s", out)
		}
	})
}

// A service without a rollout still restarts in stages on the hosts of serving members.
func TestEffectOfAStagedRestartAgreesWithTheOrder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWeek(t, hosts)
		w.start = add(tickerService)(w.start)
		w.output(w.start, "apply", "-auto-approve")
		out := w.output(in(`file "unit"`, "sleep 100", "sleep 200")(w.start), "plan")
		if !strings.Contains(out, "restarts  service.ticker on a1, a2\n") || !strings.Contains(out, "one at a time") {
			t.Errorf("the plan says:\n%s", out)
		}
	})
}
