package proxy

import (
	"encoding/json"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
)

var followerLockedOut = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
	When: "Tasks are replaced while a proxy still has the old login of their platform, as with `-target`."}

// staleAccess finds a follower that won't learn of the new tasks of a change, because it still has another login.
type staleAccess struct {
	proxy    *proxy
	platform string
	// early: the change belongs to the platform's own block, so it comes before those of the proxy.
	early bool
}

// guard adds the finder to the changes of a resource that end tasks.
func (s staleAccess) guard(r *plan.Resource) {
	earlier := r.Weigh
	r.Weigh = func(c *plan.Change, in plan.Input) {
		if earlier != nil {
			earlier(c, in)
		}
		if c.Risk.Tasks > 0 && (in.Partial || s.early) {
			c.Guards = append(c.Guards, s)
		}
	}
}

func (s staleAccess) Effects(q *plan.Inquiry, _ string) []plan.Effect {
	p, remedy := s.proxy, "Include "+string(s.proxy.addr)+" in the plan."
	if s.early {
		remedy = "Apply the new login first, without this change."
	}
	for _, t := range p.tables {
		isFollower := func(c plan.Planned) bool { return c.Key() == p.follower(t.Lane) }
		if !s.early && slices.ContainsFunc(q.PlannedOn(t.Lane), isFollower) {
			continue
		}
		f, _ := q.AskBeyond(t.Lane, p.presentPlatforms())
		have, _ := p.presentPlatforms().In(f)
		var present []feed.Access
		_ = json.Unmarshal(have.Content, &present) // the declared file has no content here
		if old, follows := s.among(present); follows {
			if declared, _ := s.among(p.access); old.Authorization != declared.Authorization {
				return []plan.Effect{followerLockedOut.On("the routes of "+string(p.addr),
					"it still has the old login of "+s.platform+", so it wouldn't find the new tasks", remedy)}
			}
		}
	}
	return nil
}

func (s staleAccess) among(all []feed.Access) (feed.Access, bool) {
	return providers.First(all, func(a feed.Access) bool { return a.Name == s.platform })
}
