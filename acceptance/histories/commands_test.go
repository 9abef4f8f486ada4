package histories

import (
	"bytes"
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"

	"filippo.io/age"
	"github.com/rogpeppe/go-internal/txtar"

	"github.com/clusterform/clusterform/acceptance/world"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
)

// TestPlansOfOtherCommands has the overviews of maintenance, drift, rollbacks and a restore.
func TestPlansOfOtherCommands(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var plans txtar.Archive
		a, w := readAttributes(t), newWeek(t, hosts)
		varying := regexp.MustCompile(`\(run \w+\)|2000-?01-?01T[\d:]+Z`)
		planText := regexp.MustCompile(`(?ms)^(clusterform will|test differs).*?^(Plan|Drift): .*?\n`)
		show := func(name, hcl string, args ...string) {
			var out bytes.Buffer
			code := w.Run(world.Command{Name: "test", HCL: hcl, Args: args}, nil, &out)
			if code != 0 && name != "drift" {
				t.Errorf("%s: exit code %d\n%s", name, code, &out)
			}
			text := cmp.Or(planText.FindString(out.String()), out.String())
			text = strings.ReplaceAll(text, filepath.Join(w.At.Configurations, "test")+"/", "")
			text = varying.ReplaceAllString(text, "…")
			plans.Files = append(plans.Files, txtar.File{Name: name, Data: []byte(text)})
		}
		w.start = add(database)(withOpenRoute(w.start))
		w.start = remove(`app "admin"`)(w.start) // with its login, a rollback hides the whole table of routes
		w.output(w.start, "apply", "-auto-approve")
		show("reboot of the database's agent", "", "reboot", "-dry-run", "-limit=a1")
		show("reboot of all", "", "reboot", "-dry-run")
		w.OfferUpgrade("a2")
		show("patch", "", "patch", "-dry-run")
		givenUp := in(`mesos "prod"`, "\n", "\n rollout { max_unavailable_tasks = { \"/db\" = \"100%\" } }\n")
		show("drain of a database without a budget", givenUp(w.start), "drain", "-dry-run", "-reason=a new disk", "a1")
		show("drain", w.start, "drain", "-reason=a new disk", "-auto-approve", "a2")
		show("undrain", "", "undrain", "-auto-approve", "a2")

		for _, names := range [][]string{
			{"zookeeper.tick_time", "mesos.agents.logging_level", "marathon.failover_timeout", "app.memory"},
			{"file.content", "file.mode", "proxy.timeout", "app.port.route.sticky"},
			{"mesos.agents.disk.kind", "mesos.acl.users"},
		} {
			show("apply of "+names[0], a.Set(w.start, names...), "apply", "-auto-approve", "-allow=kills")
			show("back by an edit", w.start, "plan", "-allow=access")
			show("back by a rollback", a.Set(w.start, names...), "plan", "-rollback")
			w.output(w.start, "apply", "-auto-approve", "-allow=kills,access")
		}
		w.Write("a2", map[string]string{"/etc/mesos-slave/attributes/rack": "r9", "/etc/index.html": "broken"})
		show("drift", w.start, "drift")
		w.output(w.start, "apply", "-auto-approve")

		key, err := age.GenerateHybridIdentity()
		identity, backup := filepath.Join(t.TempDir(), "key"), filepath.Join(t.TempDir(), "backup")
		if err != nil || os.WriteFile(identity, []byte(key.String()), 0o600) != nil {
			t.Fatal("no key for the backup: ", err)
		}
		w.output("", "backup", "-recipient="+key.Recipient().String(), "-out="+backup)
		show("restore", "", "restore", "-auto-approve", "-identity="+identity, backup)
		conformance.Golden(t, "testdata/week/commands.txtar", txtar.Format(&plans), *rewrite)
	})
}
