package fleet

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/ledger"
)

func TestShrunk(t *testing.T) {
	// The first three hosts of each source are masters.
	for _, c := range []struct {
		hosts, first, leave int
		want                string
	}{
		{1, 0, 1, "1 of the 1 hosts"},
		{3, 0, 1, ""},
		{11, 3, 2, ""},
		{11, 3, 3, "3 of the 11 hosts of var.all"},
		{100, 0, 2, "2 of the 3 hosts of masters"},
		{100, 3, 10, ""},
		{100, 3, 11, "11 of the 100 hosts"},
	} {
		r, d := Empty(nil), &plan.Desired{Members: map[string]plan.MemberRef{}}
		index := &ledger.Ledger{Members: map[string]plan.MemberRef{}}
		r.Lanes, r.Ledgers["index"] = []string{"index"}, index
		for i := range c.hosts {
			name, ref := fmt.Sprint("h", i), plan.MemberRef{Address: fmt.Sprint(i), From: "var.all"}
			if i < 3 {
				ref = ref.In("masters")
			}
			index.Members[name], r.Left[name] = ref, i >= c.first && i < c.first+c.leave
			if !r.Left[name] {
				d.Members[name] = ref
			}
		}
		ds := r.shrunk(d, plan.Options{})
		if ds.HasErrors() != (c.want != "") || ds != nil && !strings.HasPrefix(ds[0].Detail, c.want) {
			t.Errorf("%+v: %v", c, ds)
		}
	}
}
