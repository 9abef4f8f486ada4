package move

import (
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/transfer"
	"github.com/clusterform/clusterform/steps"
)

func TestCopyNamesTheJobsThatKeepTheOldFiles(t *testing.T) {
	copies := strandedJobs{{From: transfer.Place{Host: "a1", Dir: "/srv/db"}}}
	for _, c := range []struct {
		image, command, mounts string
		want                   int
	}{
		{"tar", "", "/srv/db/", 1},
		{"tar", "", "/srv", 1},
		{"tar", "", "/", 0},
		{"tar", "tar c /srv/db", "/srv/db2", 0},
		{"", "tar c /srv/db/base", "", 1},
		{"", "tar c /srv/db2 /old/srv/db", "", 0},
	} {
		var body, volume providers.Body
		volume.Set("host", cty.StringVal(c.mounts), "")
		body.Block("volume", volume, "/data")
		body.Set("command", cty.StringVal(c.command), "")
		if c.image != "" {
			body.Set("image", cty.StringVal(c.image), "")
		}
		var job app.JobResource
		job.Written = &app.Declaration{In: providers.Instance{Body: body}}
		got := copies.Effects(&plan.Inquiry{Declared: []*plan.Resource{{Addr: "job.backup", Spec: job}}}, "")
		if len(got) != c.want || c.want > 0 && got[0].Needs != plan.AllowInUse {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

// placedJob runs on w1.
type placedJob struct{ app.Job }

func (placedJob) Hosts(*plan.Inquiry, string) []string { return []string{"w1"} }

func TestMovedJobFindsAnEmptyDirectory(t *testing.T) {
	v := app.JobVolume{Host: providers.Attr[string]{V: "/srv/in", Set: true}, ReadOnly: providers.Attr[bool]{V: true}}
	world := &providers.World{Hosts: map[string]*providers.Host{}}
	q := &plan.Inquiry{Known: map[string]plan.Facts{}}
	for host, contents := range map[string]string{"m1": "", "a1": "files", "w1": emptyDirectory} {
		world.Hosts[host] = &providers.Host{Name: host}
		q.Known[host] = plan.Facts{askContents(v.AsVolume()).Key(): steps.OutputFact{Stdout: []byte(contents)}}
	}
	job := app.JobResource{Job: placedJob{}, Volumes: []app.JobVolume{v},
		Written: &app.Declaration{In: providers.Instance{World: world}}}

	got := otherJobFiles{job}.Effects(q, "")
	if len(got) != 1 || got[0].Object != "the files in /srv/in on a1" || got[0].Needs != plan.AllowDataLoss {
		t.Errorf("got %+v", got)
	}
}
