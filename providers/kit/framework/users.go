package framework

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/definition"
	"github.com/clusterform/clusterform/steps"
)

// lists has, for what a framework keeps, the kind of its claims and the request for all of them.
var lists = map[string]struct{ kind, path string }{
	"apps": {"app", "/v2/groups?embed=group.groups&embed=group.apps&embed=group.pods"},
	"jobs": {"job", "/v1/jobs"},
}

// listed is an app, a pod or a job, or a group of apps and pods.
type listed struct {
	ID                 string
	Instances          *int
	Labels             map[string]any
	Apps, Pods, Groups []listed
}

func (g listed) members() []listed {
	out := slices.Concat(g.Apps, g.Pods)
	for _, below := range g.Groups {
		out = append(out, below.members()...)
	}
	return out
}

// Find implements plan.UserFinder: the users of a framework are the apps or jobs of others. They
// lose nothing if the plan stops no instance.
func (s left) Find(q *plan.Inquiry, _ string) (out []plan.User, unknown string) {
	at := slices.IndexFunc(q.Hosts, func(host string) bool {
		return q.Ends(plan.Ident{Lane: host, Kind: "service", ID: s.of.Name})
	})
	if at < 0 {
		return nil, ""
	}
	list := lists[s.of.Keeps]
	api, block := s.api(q.Declared)
	all, unknown := s.of.listAll(q, q.Hosts[at], api)
	for _, x := range all {
		if x.Instances != nil && *x.Instances == 0 && app.HasSuccessorWithData(x.ID, q.Declared) {
			continue
		}
		if owner, _ := x.Labels[definition.OwnerLabel].(string); owner != q.Name {
			out = append(out, plan.User{Name: q.Owned("the "+list.kind+" "+x.ID, owner),
				Is: []plan.Ident{{Kind: list.kind, ID: block + ":" + x.ID}}})
		}
	}
	return out, unknown
}

// listAll returns the apps and pods, or the jobs, of a framework. unknown says why it can't.
func (s *Software) listAll(q *plan.Inquiry, lane string, api steps.API) (all []listed, unknown string) {
	ask := steps.Ask{API: api, Path: lists[s.Keeps].path, Timeout: 20 * time.Second}
	facts, _ := q.Ask(lane, ask)
	answer, _ := ask.In(facts)
	if answer.Status != http.StatusOK {
		return nil, cmp.Or(answer.Error, fmt.Sprintf("%s answered %d", s.Title, answer.Status))
	}
	root, err := ask.Decode[listed](facts)
	if s.Keeps == "jobs" { // they have no groups
		root.Apps, err = ask.Decode[[]listed](facts)
	}
	if err != nil {
		return nil, "the answer of " + s.Title + " is unreadable"
	}
	return root.members(), ""
}

// api returns the framework's API and the address of its block. Once the block is gone, so are
// its settings: an instance is then asked on its own host, at the default port.
func (s left) api(declared []*plan.Resource) (api steps.API, block string) {
	api.Servers = []steps.Server{{URL: "http://127.0.0.1:" + strconv.Itoa(s.of.Port)}}
	for _, r := range declared {
		service, ok := daemon.RoleOf[Role](r.Spec)
		if ok && service.f.Software == s.of && service.f.Path() == s.claim.ID {
			api, block = service.f.Asked(), service.f.Addr
		}
	}
	api.Proxied = true
	return api, block
}
