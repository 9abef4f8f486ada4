package linux

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// A file that was adopted as it was found is copied before it is replaced, like a file that
// nobody owns.
func TestFoundFileIsKept(t *testing.T) {
	s := File{Path: "/etc/x", Content: []byte("declared\n"), Original: "/var/lib/clusterform/test/original/x"}
	owned := s.Claim()
	owned.Adopted = true
	facts := plan.Facts{
		s.query().Key(): steps.FileFact{Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root",
			Content: []byte("found\n"), Digest: plan.Hash([]byte("found\n"))},
		steps.Login{}.Key(): steps.LoginFact{User: "root"},
	}
	c := s.Diff(plan.Input{Facts: facts, Owned: &owned, Found: true})
	if len(c.Ops) == 0 {
		t.Fatalf("nothing changes: %+v", c)
	}
	if o, ok := c.Ops[0].(steps.Copy); !ok || o.To != s.Original {
		t.Errorf("it is replaced without a copy: %s", c.Ops[0].Describe())
	}
}
