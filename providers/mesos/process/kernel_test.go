package process

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestKernelOfIsolators(t *testing.T) {
	p := &Preflight{Want: map[string]string{"isolation": "posix/cpu,disk/xfs,docker/volume"}}
	q, _ := p.needs()
	const all = "config\nCONFIG_XFS_FS=y\nCONFIG_XFS_QUOTA=y\nprogram dvdcli\n"
	for _, c := range []struct{ output, want string }{
		{all, ""},
		{"program dvdcli\n", ""}, // the configuration of this kernel is nowhere
		{strings.Replace(all, "CONFIG_XFS_QUOTA=y\n", "", 1), "needs CONFIG_XFS_QUOTA"},
		{strings.Replace(all, "FS=y", "FS=m", 1), "needs the kernel module xfs"},
		{strings.Replace(all, "FS=y", "FS=m\nmodule xfs", 1), ""},
		{strings.Replace(all, "program dvdcli", "", 1), "needs the program dvdcli"},
	} {
		r := p.Check(plan.Facts{q.Key(): steps.OutputFact{Stdout: []byte(c.output)}})
		if len(r) != 1 || r[0].Well() != (c.want == "") || c.want != "" && !strings.Contains(r[0].Findings[0].Problem, c.want) {
			t.Errorf("%q: %+v", c.output, r)
		}
	}
	if out, err := exec.Command("sh", "-c", q.Script).CombinedOutput(); err != nil || strings.Contains(string(out), ":") {
		t.Errorf("the script fails: %v %s", err, out)
	}
	if qs := (&Preflight{Want: map[string]string{"isolation": "posix/cpu"}}).CheckQueries(); qs != nil {
		t.Errorf("isolators without needs ask %v", qs)
	}
}
