package histories

import (
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/clusterform/clusterform/acceptance/world"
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

func TestTasksArentReplacedWhileTheProxyHasAnOldLogin(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWeek(t, hosts)
		w.output(w.start, "apply", "-auto-approve")
		password, release := in("", "first-api-secret", "second-api-secret"), in(`app "web"`, "site:1.0", "site:1.1")
		w.output(release(w.start), "plan", "-target=app.web")
		w.output(both(password, release)(w.start), "plan", "-target=app.web", "-target=proxy.edge")
		refused := func(change edit, remedy string, args ...string) {
			var out strings.Builder
			code := w.Run(world.Command{Name: "test", HCL: both(password, change)(w.start), Args: args}, nil, &out)
			if code == 0 || !strings.Contains(out.String(), remedy) {
				t.Errorf("exit code %d:\n%s", code, &out)
			}
		}
		refused(release, "Include proxy.edge in the plan", "plan", "-target=app.web")
		refused(in(`marathon "main"`, "\n", "\n role = \"apps\"\n former_role = \"*\"\n"), "new login first", "plan")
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
