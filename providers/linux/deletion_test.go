package linux

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestNewEntriesOfADeletedDirectory(t *testing.T) {
	effects := func(dir string, entries ...steps.Entry) []plan.Effect {
		facts := plan.Facts{steps.Listing{Path: dir}.Key(): steps.ListingFact{Exists: true, Entries: entries}}
		return deletion{dir: dir}.Effects(&plan.Inquiry{Known: map[string]plan.Facts{"h": facts}}, "h")
	}
	for _, c := range []struct {
		dir, old, added string
		counts          bool
	}{
		{"/srv/db", "dump1.sql", "dump2.sql", true},
		{"/srv/db", "server.log", "orders", true},
		{"/srv/db", "orders", "login.db", true},
		{"/srv/cache/db", "orders", "users", true},
		{"/srv/db", "orders", "server.log.2.gz", false},
		{"/srv/db", "orders", "server.pid", false},
		{"/var/log/shop", "access", "access.1", false},
		{"/srv/shop/cache", "3fa9", "77b0", false},
	} {
		old, added := steps.Entry{Name: c.old}, steps.Entry{Name: c.added}
		if more := plan.Unshown(effects(c.dir, old), effects(c.dir, old, added)); (more != nil) != c.counts {
			t.Errorf("%+v: %v", c, more)
		}
	}
}
