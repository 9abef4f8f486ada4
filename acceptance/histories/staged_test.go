package histories

import (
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
