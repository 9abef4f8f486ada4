package swarm

import (
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

func onNFS() []mount {
	m := mount{Type: "volume", Source: "orders"}
	m.VolumeOptions.DriverConfig.Options = volumeOptions{Type: "nfs", O: "addr=new"}
	return []mount{m}
}

func TestDrainReadsTheVolumeOnTheNode(tt *testing.T) {
	t := newTrial(tt)
	t.apply(swarmOf("m1", "w1"))
	t.objects["/containers/json"] = []fields{{}}
	t.serve("db", "m1").mounts = onNFS()
	volume := fields{"Driver": "local"}
	t.objects["/volumes/orders"] = []fields{volume}
	t.refuses(leavesOrders, swarmOf("m1", "w1", "drained = [host.m1]"))
	volume["Options"] = fields{"type": "nfs"}
	t.apply(swarmOf("m1", "w1", "drained = [host.m1]"))
}

func TestExistingVolumeKeepsItsOptions(t *testing.T) {
	e := Deployment{swarm: &Swarm{}, update: Update{To: &ServiceSpec{}}}
	e.update.To.TaskTemplate.ContainerSpec.Mounts = onNFS()
	for body, want := range map[string]int{
		`{}`:                 0,
		`{"Driver":"local"}`: 1,
		`{"Driver":"local","Options":{"type":"nfs","o":"addr=old"}}`: 1,
		`{"Driver":"local","Options":{"type":"nfs","o":"addr=new"}}`: 0,
	} {
		f := plan.Facts{e.swarm.local("/volumes/orders").Key(): steps.HTTPFact{Status: 200, Body: []byte(body)}}
		if got := e.ignored(&plan.Inquiry{Known: map[string]plan.Facts{"w1": f}}, "w1"); len(got) != want {
			t.Errorf("%s: %v", body, got)
		}
	}
}

func TestReadOnlyDirectoryThatIsEmptyElsewhere(t *testing.T) {
	s := &Swarm{Nodes: []Node{{Name: "a"}, {Name: "b"}}}
	m := mount{Type: "bind", Source: "/srv/www", ReadOnly: true}
	key := steps.Listing{Path: m.Source}.Key()
	full, empty := steps.ListingFact{Exists: true, Entries: []steps.Entry{{Name: "x"}}}, steps.ListingFact{Exists: true}
	for _, c := range []struct {
		a, b steps.ListingFact
		want bool
	}{{full, empty, true}, {full, full, false}, {empty, empty, false}} {
		q := &plan.Inquiry{Known: map[string]plan.Facts{"a": {key: c.a}, "b": {key: c.b}}}
		if actual, why := s.hiddenData(q, "a", m); why != "" != c.want || actual.isLocal() != c.want {
			t.Errorf("%+v: %q", c, why)
		}
	}
}

func TestOtherWaysToTheFilesOfAVolume(t *testing.T) {
	s, f := new(Swarm), plan.Facts{}
	respond(f, s.local("/volumes/bound"), `{"Driver": "local", "Options": {"device": "/srv/db"}}`)
	q := &plan.Inquiry{Known: map[string]plan.Facts{"w1": f}, Missing: map[string][]plan.Query{}}
	for _, c := range []struct {
		volume, dir string
		want        bool
	}{
		{"db", "/var/lib/docker/volumes/db/_data", true},
		{"db", "/srv/engine/volumes/db/_data/pg", true},
		{"db", "/var/lib/docker/volumes/db", true},
		{"db", "/var/lib/docker/volumes/db2/_data", false},
		{"db", "/var/lib/docker/volumes", false},
		{"bound", "/srv/db/pg", true},
	} {
		volume := s.resolved(q, "w1", mount{Type: "volume", Source: c.volume})
		if got := volume.overlaps(s.resolved(q, "w1", mount{Type: "bind", Source: c.dir})); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
