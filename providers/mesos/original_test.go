package mesos

import (
	"path"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// Hosts that ran ZooKeeper and Mesos before clusterform get their own files back when the blocks are
// removed, including files that clusterform had to remove.
func TestOriginalsComeBack(t *testing.T) {
	w := newWorld(t)
	files := func(h *conformance.Host) string {
		text, _, _ := strings.Cut(tree(h), "service ")
		return text
	}
	before := map[string]string{}
	for n, h := range w.hosts {
		for _, p := range []string{"zookeeper", "mesos"} {
			if err := h.Do(steps.Install{Packages: []steps.PackageSpec{{Name: p}}, NoStart: true}); err != nil {
				t.Fatal(err)
			}
		}
		for p, text := range map[string]string{
			confPath + "/zoo.cfg": "dataDir=/var/lib/zookeeper\nclientPort=2181\n", confPath + "/myid": "1\n", "/etc/mesos/zk": "zk://old:2181/mesos\n",
			"/etc/mesos-master/quorum": "1\n", "/etc/mesos-master/cluster": "old\n", "/etc/mesos-slave/attributes/zone": "a\n", "/etc/mesos-slave/gc_delay": "2days\n",
		} {
			if err := h.Do(steps.MakeDir{Path: path.Dir(p)}); err != nil {
				t.Fatal(err)
			}
			h.Files[p] = conformance.Node{Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root", Content: text}
		}
		before[n] = files(h)
	}
	w.walk(nil, plan.Options{Allow: []string{plan.AllowDrops}})
	w.walk(func(a args) { a["attributes"] = object1("rack", "r2") }, plan.Options{})
	w.removeBlocks()
	for n, h := range w.hosts {
		if got := files(h); got != before[n] {
			t.Errorf("%s had\n%s\nand has\n%s", n, before[n], got)
		}
	}
}

// A stray file in attributes or resources also comes back, when everything else is unchanged.
func TestStrayAttributeComesBack(t *testing.T) {
	s := process.Orphans["mesos-flags"](plan.Orphan{ID: "/etc/x", Existed: true, Data: map[string]string{"original": "/kept"}})
	list := func(names ...string) steps.ListingFact {
		l := steps.ListingFact{Exists: true}
		for _, n := range names {
			l.Entries = append(l.Entries, steps.Entry{Name: n})
		}
		return l
	}
	f := plan.Facts{}
	for _, q := range s.Queries() {
		f[q.Key()] = list()
	}
	f[steps.Listing{Path: "/kept"}.Key()], f[steps.Listing{Path: "/etc/x"}.Key()] = list("attributes"), list("attributes", "new")
	if c := s.Diff(plan.Input{Facts: f}); c.IsChange() {
		t.Errorf("nothing is missing: %+v", c)
	}
	f[steps.Listing{Path: "/kept/attributes"}.Key()] = list("zone")
	if c := s.Diff(plan.Input{Facts: f}); len(c.Ops) == 0 || c.Ops[0] != plan.Operation(steps.CopyAll{From: "/kept", To: "/etc/x"}) {
		t.Errorf("%+v", c)
	}
}
