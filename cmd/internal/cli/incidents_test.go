package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rogpeppe/go-internal/txtar"

	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view/linestest"
	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
)

// An incident is a file with what a real Mesos 1.11.0 and Marathon 1.10.26 answered during a fault. Its comment says
// what was done, and its first part is the output of status. The other parts are the answers that differ from those in
// healthy.txtar. The flag -incident records one, and -update rewrites the outputs.
const incidentsDir = "testdata/incidents"

func TestIncidents(t *testing.T) {
	if *recorded != "" {
		recordIncident(t, *recorded)
		return
	}
	files, err := filepath.Glob(incidentsDir + "/*.txtar")
	if err != nil || len(files) == 0 {
		t.Fatalf("no incidents: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txtar"), func(t *testing.T) {
			incident := readIncident(t, file)
			hosts := replayOf(readIncident(t, incidentsDir+"/healthy.txtar"), incident)
			file, _ := filepath.Abs(file) // the test changes its directory
			t.Chdir(incidentsDir + "/cluster")
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(time.Until(hosts.now(t)))
				got := replayIncident(t, hosts)
				if *update {
					incident.Files[0].Data = []byte(got)
					writeIncident(t, file, incident)
				} else if want := string(incident.Files[0].Data); got != want {
					t.Errorf("status shows\n%s\nwant\n%s", got, want)
				}
			})
		})
	}
}

// The manual quotes the output of status for recorded incidents. A line "…" stands for omitted ones.
func TestIncidentsOfManual(t *testing.T) {
	manual := pages(t)
	for page, name := range map[string]string{"docs/operate/status.md": "memory"} {
		_, quoted, _ := strings.Cut(manual[filepath.Join(checkout, page)], "$ clusterform status\n")
		quoted, _, _ = strings.Cut(quoted, "```")
		pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(quoted), "…\n", `(.*\n)+`) + "$")
		if output := readIncident(t, incidentsDir+"/"+name+".txtar").Files[0].Data; !pattern.Match(output) {
			t.Errorf("%s doesn't quote this output of status:\n%s", page, output)
		}
	}
}

// replayIncident returns the output of status, and checks that the other forms agree with it.
func replayIncident(t *testing.T, hosts *replay) string {
	var groups []*plan.Group
	connect := func(config *eval.Result, _ run.HostOptions) (run.Hosts, diag.List) {
		groups = config.Desired.Groups
		return hosts, nil
	}
	text, code := runOn(t.Context(), connect, "status")
	metrics, _ := runOn(t.Context(), connect, "status", "-prometheus=-")
	alerts := regexp.MustCompile(`(?m)^clusterform_problems.* [1-9]$`).MatchString(metrics)
	if alerts != (code != exitOK) {
		t.Errorf("status exits with %d, and its metrics are\n%s", code, metrics)
	}
	reports, _ := runOn(t.Context(), connect, "status", "-json")
	apps, _ := runOn(t.Context(), connect, "app", "list", "-json")
	for line := range strings.Lines(reports + apps) {
		if err := linestest.Check(line); err != nil {
			t.Error(err)
		}
	}
	plansAgree(t, reports, groups, hosts)
	for _, problem := range regexp.MustCompile(`"problem":"[^"]*"`).FindAllString(apps, -1) {
		if !strings.Contains(reports, problem) {
			t.Errorf("only app list has the %s", problem)
		}
	}
	return fmt.Sprintf("%s\nexit code %d\n", text, code)
}

// plansAgree checks that plans count exactly those members of quorums that status doesn't show as down.
func plansAgree(t *testing.T, reports string, groups []*plan.Group, hosts *replay) {
	kinds := map[string]string{"zookeeper.main": "ZooKeeper server", "mesos.prod.masters": "master",
		"marathon.main": "Marathon"}
	compared := 0
	for _, g := range groups {
		for line := range strings.Lines(reports) {
			var r struct {
				Kind, Host string
				Facts      struct{ Role, Mode *string }
			}
			if json.Unmarshal([]byte(line), &r) != nil || r.Kind != kinds[g.Name] || r.Kind == "" {
				continue
			}
			got, _ := replayedLane{of: hosts, host: r.Host}.Read(t.Context(), g.Ask(r.Host))
			role := *cmp.Or(r.Facts.Role, r.Facts.Mode)
			h := g.HealthOf(r.Host, map[string]plan.Facts{r.Host: got.Facts})
			if compared++; h.Counts() == (role == "down" || role == "") {
				t.Errorf("status shows the %s as %q, and a plan takes it for %+v", r.Kind, role, h)
			}
		}
	}
	if compared != len(kinds) {
		t.Errorf("%d members were compared", compared)
	}
}

func runOn(ctx context.Context, hosts func(*eval.Result, run.HostOptions) (run.Hosts, diag.List),
	args ...string) (string, int) {
	var out bytes.Buffer
	code := Main(ctx, World{Args: args, Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, Hosts: hosts})
	return out.String(), code
}

func readIncident(t *testing.T, file string) *txtar.Archive {
	incident, err := txtar.ParseFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return incident
}

func writeIncident(t *testing.T, file string, incident *txtar.Archive) {
	if err := os.WriteFile(file, txtar.Format(incident), 0o644); err != nil {
		t.Fatal(err)
	}
}
