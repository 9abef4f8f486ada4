package proxy

import (
	"cmp"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps"
)

// comingProtections are those of the declared routes. The follower has them before the apps change, and the routes
// themselves afterwards.
type comingProtections struct {
	file   linux.File
	digest string
}

func newComingProtections(declared table.Table) comingProtections {
	list := declared.Protections()
	file := fileOf(list)
	file.Path = table.ConfigDir + "/" + table.ProtectionsFile
	return comingProtections{file, table.Digest(list.Text())}
}

func (s comingProtections) Queries() []plan.Query { return s.file.Queries() }
func (s comingProtections) Claim() plan.Claim     { return s.file.Claim() }
func (s comingProtections) Digest() string        { return s.digest }

func (s comingProtections) Diff(in plan.Input) plan.Change {
	c := s.file.Diff(in)
	if !c.IsChange() {
		return c
	}
	c.Deltas, c.Notes = nil, nil // the table of routes shows them
	c.Why = append(c.Why, "routes get their protections before their apps change")
	c.Ops = append(c.Ops, steps.WaitFor{What: "the protections to be in force", Queries: []plan.Query{statusFile},
		Timeout: reachTimeout, Logs: followerService, Until: func(f plan.Facts) (bool, string) {
			status, running := statusIn(f)
			if !running || len(status.Routes) == 0 { // nothing is served, and no app must wait for a new proxy
				return true, ""
			}
			return status.Protections == s.digest && status.Error == "", cmp.Or(status.Error, "it hasn't read them yet")
		}})
	return c
}
