package move

import (
	"fmt"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/placement"
	"github.com/clusterform/clusterform/steps"
)

// A move copies no read-only or shared path of a host. This file finds the new nodes that have other files there.

// emptyDirectory is an answer to askContents.
const emptyDirectory = "empty"

// askContents prints nothing for a missing path. It has the checksum of the files below 1 MB, unless there are more
// than 1,000 entries, or others write there.
func askContents(v app.Volume) steps.Output {
	script := fmt.Sprintf(`p=%s
[ -e "$p" ] || exit 0
[ ! -d "$p" ] || [ -n "$(ls -A "$p" | head -n 1)" ] || { echo %s; exit 0; }
echo files
`, steps.Quote(v.Place().Dir), emptyDirectory)
	if v.Data.V != app.SharedData {
		script += `[ "$(find -H "$p" | head -n 1001 | wc -l)" -gt 1000 ] ||
find -H "$p" -type f -size -2048 -exec cksum {} + | LC_ALL=C sort | cksum
`
	}
	return steps.Output{Script: script}
}

// otherFiles finds the expected volumes whose files differ between the hosts of an app on Mesos and its new nodes.
type otherFiles struct {
	next    app.Resource
	origins []app.Origin
}

// Effects implements plan.Guard.
func (o otherFiles) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	placer, tells := o.next.App.(app.Placer)
	volumes := comparedVolumes(o.next.Volumes)
	if !tells || len(volumes) == 0 {
		return nil
	}
	old, nodes := o.oldHosts(q), placer.Hosts(q, lane)
	for _, v := range volumes {
		effects = append(effects, compareFiles(q, v, old, nodes)...)
	}
	return effects
}

func (o otherFiles) oldHosts(q *plan.Inquiry) (hosts []string) {
	sh := &shipment{Resource: o.next, in: plan.Input{Lanes: q.Known, Missing: q.Missing}}
	for _, old := range oldSides(q, o.next, o.origins) {
		hosts = slices.AppendSeq(hosts, maps.Keys(sh.tasksOf(old)))
	}
	return providers.SortedSet(hosts)
}

// otherJobFiles is otherFiles for a job. Any host that isn't one of its new nodes may have run it.
type otherJobFiles struct{ next app.JobResource }

// Effects implements plan.Guard.
func (o otherJobFiles) Effects(q *plan.Inquiry, lane string) (effects []plan.Effect) {
	placer, tells := o.next.Job.(app.Placer)
	if !tells {
		return nil
	}
	for _, v := range comparedVolumes(providers.Map(o.next.Volumes, app.JobVolume.AsVolume)) {
		nodes := placer.Hosts(q, lane)
		old := providers.Filter(slices.Sorted(maps.Keys(o.next.Written.In.World.Hosts)), func(host string) bool {
			return !slices.Contains(nodes, host) && contentsOn(q, host, v) != ""
		})
		effects = append(effects, compareFiles(q, v, old, nodes)...)
	}
	return effects
}

func comparedVolumes(volumes []app.Volume) []app.Volume {
	return providers.Filter(app.ExpectedVolumes(volumes), func(v app.Volume) bool {
		return placement.MayHoldData(v.Host.V) && v.Place().Dir != "/"
	})
}

func contentsOn(q *plan.Inquiry, host string, v app.Volume) string {
	f, _ := q.AskBeyond(host, askContents(v))
	answer, _ := askContents(v).In(f)
	return answer.String()
}

var (
	emptyOnNewNode = plan.Rule{Kind: plan.LeavesBehind, Needs: plan.AllowDataLoss,
		When: "An app or a job leaves Mesos, and a read-only or `shared` directory with files on its old hosts " +
			"is empty on a new node.",
		Unchecked: "hosts that aren't declared, and paths that the same run changes"}
	differentOnNewNode = plan.Rule{Kind: plan.LeavesBehind,
		When: "An app or a job leaves Mesos, and a read-only path has other files on a new node than on its " +
			"old hosts.",
		Unchecked: "files of 1 MB or more, directories with more than 1,000 entries, and paths that the same run " +
			"changes"}
)

// compareFiles names the nodes whose files none of the old hosts has. Only an empty directory needs consent, because
// files such as certificates differ on purpose. Platforms deal with a missing path themselves.
func compareFiles(q *plan.Inquiry, v app.Volume, old, nodes []string) []plan.Effect {
	contents := func(host string) string { return contentsOn(q, host, v) }
	known := providers.Map(old, contents)
	if !slices.ContainsFunc(known, func(text string) bool { return text != "" && text != emptyDirectory }) {
		return nil
	}
	var empty, different []string
	for _, host := range nodes {
		switch text := contents(host); {
		case text == "" || slices.Contains(known, text) || app.ChangesPath(q, host, v.Place().Dir):
		case text == emptyDirectory:
			empty = append(empty, host)
		default:
			different = append(different, host)
		}
	}
	const remedy = "First put the same files on these nodes."
	files := fmt.Sprintf("the files in %s on %s", v.Place().Dir, diag.Listed(old, 5))
	switch {
	case empty != nil:
		return []plan.Effect{emptyOnNewNode.On(files, "that directory is empty on "+diag.Listed(empty, 5), remedy)}
	case different != nil:
		detail := "new tasks find other files on " + diag.Listed(different, 5)
		return []plan.Effect{differentOnNewNode.On(files, detail, remedy)}
	}
	return nil
}
