package linux

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestDeletionOfAnotherConfigurationsFiles(t *testing.T) {
	const own = `{"name":"shop","owned":{"file.a":{"kind":"file","id":"/srv/db/a"}}}`
	for _, c := range []struct{ other, refused string }{
		{"", ""},
		{`{"name":"blog","owned":{"file.b":{"kind":"file","id":"/srv/db/b"}}}`, "/srv/db/b"},
		{`{"name":"blog","owned":{"file.b":{"kind":"file","id":"/srv/db2/b"}}}`, ""},
		{`{"name":"blog","owned":{"file.b":{"kind":"file","id":"/srv/db/b","data":{"absent":"true"}}}}`, ""},
		{`{"name":"blog","own`, "/srv/db"},
	} {
		q := &plan.Inquiry{Name: "shop", Destroy: true, Known: map[string]plan.Facts{"h": {
			allLedgers.Key():                     steps.OutputFact{Stdout: []byte(own + "\n" + c.other)},
			steps.Listing{Path: "/srv/db"}.Key(): steps.ListingFact{Exists: true}}}}
		var refused []string
		for _, finder := range (deletion{dir: "/srv/db"}).change().Finders {
			for _, e := range finder.Effects(q, "h") {
				if e.Needs == plan.AllowDataLoss {
					refused = append(refused, e.Object)
				}
			}
		}
		if got := strings.Join(refused, " "); got != c.refused {
			t.Errorf("beside %s, %q needs consent, want %q", c.other, got, c.refused)
		}
	}
}
