package kubernetes

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps/kube"
)

func TestExpiringJobHasRun(t *testing.T) {
	live := stored(t, jobKind, "once", "deletionTimestamp: now", "")
	o := object{clusters: declaring(), ref: live.Ref(), owner: "us", expiring: "digest", text: secret.New(live.JSON())}
	claim := o.Claim()
	f := plan.Facts{o.list().Key(): kube.Objects{Lane: "one", ByName: map[string]kube.Object{"once": live}}}
	if c := o.Diff(plan.Input{Facts: f, Owned: &claim}); c.IsChange() || c.Refusal != nil {
		t.Errorf("a Job that is being deleted after its run: %+v", c)
	}
}

func TestObjectThatIsBeingDeletedIsRefused(t *testing.T) {
	live := stored(t, claimKind, "rows", "deletionTimestamp: now", "")
	o := object{clusters: declaring(), ref: live.Ref(), owner: "us", text: secret.New(live.JSON())}
	o.block = &[]object{o}
	f := plan.Facts{o.list().Key(): kube.Objects{Lane: "one", ByName: map[string]kube.Object{"rows": live}}}
	if c := o.Diff(plan.Input{Facts: f}); !strings.Contains(c.Problem(), "is being deleted") {
		t.Errorf("the change is %+v", c)
	}
}
