package linux

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func TestCasualtiesNeedConsent(t *testing.T) {
	c := Package{Name: "db", Absent: true, Purge: true}.remove(steps.PackageFact{Version: "1"})
	found := steps.CasualtiesFact{Managed: []string{"stays", "goes"}, Automatic: []string{"libdb"},
		Directories: []string{"/var/lib/db", "/var/log/db", "/srv/db/cache"}}
	f := plan.Facts{steps.Casualties{Name: "db", Purge: true}.Key(): found}
	for _, dir := range found.Directories {
		f[steps.Listing{Path: dir}.Key()] = steps.ListingFact{Exists: true, Entries: []steps.Entry{{Name: "x"}}}
		f[steps.Search{Dir: dir}.Key()] = steps.SearchFact{Files: []string{dir + "/x"}}
	}
	q := &plan.Inquiry{Known: map[string]plan.Facts{"h": f}, Ended: map[plan.Ident]bool{
		{Lane: "h", Kind: "package", ID: "goes"}: true, {Lane: "h", Kind: "directory", ID: "/srv/db"}: true}}
	var got []string
	for _, e := range c.Guards[0].Effects(q, "h") {
		got = append(got, e.Object+":"+e.Needs)
	}
	want := []string{"the package stays:data-loss", "automatically installed packages:", "/var/lib/db:data-loss",
		"/var/log/db:"}
	if !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}

func TestInstallListsWhatItRemoves(t *testing.T) {
	s := Package{Name: "chrony"}
	found := steps.CasualtiesFact{Managed: []string{"declared", "goes"}, Automatic: []string{"timesyncd"}}
	f := plan.Facts{steps.Casualties{Name: s.Name, Install: true}.Key(): found}
	for _, ask := range s.Queries() {
		if _, isPackage := ask.(steps.Package); isPackage {
			f[ask.Key()] = steps.PackageFact{Available: []string{"4.3"}}
		}
	}
	q := &plan.Inquiry{Known: map[string]plan.Facts{"h": f},
		Declared: []*plan.Resource{{Lane: "h", Spec: Package{Name: "declared"}}},
		Ended:    map[plan.Ident]bool{{Lane: "h", Kind: "package", ID: "goes"}: true}}
	var got []string
	for _, finder := range s.Diff(plan.Input{Facts: f}).Guards {
		for _, e := range finder.Effects(q, "h") {
			got = append(got, e.Object+":"+e.Needs)
		}
	}
	if want := []string{"the package declared:data-loss", "the package timesyncd:"}; !slices.Equal(got, want) {
		t.Errorf("%q", got)
	}
}

// A host chooses the version that a plan would choose from the same lists.
func TestHostResolvesLikePlan(t *testing.T) {
	offered := []string{"3.0~rc1-1", "2.0-1", "1.11.2+dfsg-2", "1.11.2+dfsg-1", "1.11.0-1", "1.9-1", "1-1"}
	var apt, yum string
	for _, v := range offered {
		apt += fmt.Sprintf(" tool | %s | file:/repo ./ Packages\n tool | 1.99 | file:/repo ./ Sources\n", v)
		yum = fmt.Sprintf("tool.noarch\n    %s  own\ntool-doc.noarch 1.99-1 own\n", v) + yum
	}
	for _, want := range []string{"< 2", "<= 2", "> 2", ">= 1.4, < 1.11", "~> 1.9", "~> 1.9.0", "~> 1", "!= 2.0.0, < 3",
		"< 1", "= 1.11, < 2", "< 2.0-rc1", "<v1.10"} {
		for _, list := range []string{apt, yum} {
			cmd := exec.Command("sh", "-c", steps.Library("cf_newest")+"cf_newest tool "+steps.Quote(want))
			cmd.Stdin = strings.NewReader(list)
			out, err := cmd.CombinedOutput()
			if got := strings.TrimSpace(string(out)); got != Newest(offered, want) || (got == "") != (err != nil) {
				t.Errorf("%s: %q (%v), want %q", want, got, err, Newest(offered, want))
			}
		}
	}
}
