package zookeeper

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// A server that 3.4 left without a snapshot is upgraded over a pass in which it may start
// so. The host below does as ZooKeeper does (FileTxnSnapLog.restore).
func TestUpgradeWithoutSnapshot(t *testing.T) {
	const snapshot, cfg = defaultDataDir + "/version-2/snapshot.1", confDir + "/zoo.cfg"
	file := func(text string) conformance.Node {
		return conformance.Node{Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root", Content: text}
	}
	for _, c := range []struct {
		name, version string
		snapshot      bool // it has one
		writes        bool // and writes one when it starts
		want          []string
		refused       string
	}{
		{"3.8", "3.8.0-11", false, true, []string{"servers start without a snapshot", "as declared"}, ""},
		{"with a snapshot", "3.8.0-11", true, true, []string{"as declared"}, ""},
		{"within 3.4", "3.4.14-1", false, true, []string{"as declared"}, ""},
		{"a version without the key", "3.5.5-1", false, true, nil, "Install 3.5.6 or later"},
		{"one that writes none", "3.6.1-1", false, false, []string{"servers start without a snapshot"}, `config = { "snapshot.trust.empty" = true }`},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := conformance.NewHost()
			h.Offers["zookeeper"] = []string{c.version, "3.4.13-6"}
			h.Brings["zookeeper"] = conformance.Brought{Users: []string{"zookeeper"}, Files: map[string]conformance.Node{
				cfg:                      file(""),
				defaultDataDir + "/myid": {Kind: steps.Symlink, Mode: 0o777, Owner: "root", Group: "root", Target: confDir + "/myid"},
			}}
			h.Remote = func(h *conformance.Host, q plan.Query) any {
				if _, ok := q.(steps.TCP); !ok || h.Services["zookeeper"].Active != "active" {
					return nil
				}
				_, has := h.Files[snapshot]
				if old := strings.HasPrefix(h.Packages["zookeeper"].Version, "3.4."); !old && !has {
					if !strings.Contains(h.Files[cfg].Content, "snapshot.trust.empty=true\n") {
						return nil
					}
					if c.writes {
						h.Files[snapshot] = file("")
					}
				}
				return steps.TCPFact{Open: true, Answer: []byte("Mode: standalone\n")}
			}
			made := func(version string) (*planner.Plan, diag.List) {
				d, ds := evaluate(t, 1, fmt.Sprintf("version = %q", version))
				if ds.HasErrors() {
					t.Fatal(ds)
				}
				return planner.Make(context.Background(), d, conformance.Hosts{"m1": h}, plan.Options{})
			}
			apply := func(version string) (titles []string, ds diag.List) {
				for range 4 {
					p, ds := made(version)
					if ds.HasErrors() {
						return titles, ds
					}
					if p.Empty() {
						return titles, nil
					}
					title := "as declared"
					if p.Later() {
						title = p.Passes[0].Passes[0].Title
					}
					if _, ds := apply.Walk(context.Background(), p, conformance.Hosts{"m1": h},
						apply.Options{}); ds.HasErrors() {
						return titles, ds
					}
					titles = append(titles, title)
				}
				t.Fatalf("it does not end: %q", titles)
				return nil, nil
			}
			if _, ds := apply("3.4.13"); ds.HasErrors() {
				t.Fatal(ds)
			}
			h.Files[defaultDataDir+"/version-2"] = conformance.Node{Kind: steps.Dir, Mode: 0o755, Owner: "zookeeper", Group: "zookeeper"}
			h.Files[defaultDataDir+"/version-2/log.1"] = file("")
			if c.snapshot {
				h.Files[snapshot] = file("")
			}
			got, ds := apply(strings.Split(c.version, "-")[0])
			if !slices.Equal(got, c.want) || ds.HasErrors() != (c.refused != "") || c.refused != "" && !strings.Contains(ds.Error(), c.refused) {
				t.Errorf("passes are %q, want %q (%v)", got, c.want, ds)
			}
		})
	}
}
