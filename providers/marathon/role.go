package marathon

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/steps"
)

// newRole gives apps the new role of their Marathon after that has changed. Whenever an app
// changes, Marathon checks all apps, and refuses the change while another app outside of groups
// has the former role (RootGroup.validRootGroup). So all of them must change together.
type newRole struct {
	api  steps.API
	role string
}

// withRole is what an answer says of an app.
type withRole struct {
	ID          string     `json:"id"`
	Role        string     `json:"role"`
	Running     int        `json:"tasksRunning"`
	Deployments []struct{} `json:"deployments"`
}

func (r newRole) ask() steps.Ask {
	return steps.Ask{API: r.api, Path: "/v2/apps", Timeout: 20 * time.Second}
}

// apps returns the apps outside of groups that have another role, and whether any app outside
// of groups is being deployed. why says why that isn't known.
func (r newRole) apps(f plan.Facts) (old []withRole, busy bool, why string) {
	view, err := r.ask().Decode[struct{ Apps []withRole }](f)
	if err != nil {
		return nil, false, "Marathon doesn't show its apps: " + err.Error()
	}
	for _, app := range view.Apps {
		if strings.Count(app.ID, "/") > 1 {
			continue
		}
		busy = busy || len(app.Deployments) > 0
		if app.Role != r.role {
			old = append(old, app)
		}
	}
	return old, busy, ""
}

func (r newRole) Queries() []plan.Query { return []plan.Query{r.ask()} }
func (r newRole) Claim() plan.Claim     { return plan.Claim{} }

func (r newRole) Diff(in plan.Input) plan.Change {
	old, _, _ := r.apps(in.Facts)
	if len(old) == 0 {
		return plan.NoChange()
	}
	c := plan.Change{Action: plan.Update, Why: []string{"Marathon refuses to create or change an app while others have its former role, so they all get the new one together"}}
	names := providers.Map(old, func(app withRole) string { return app.ID })
	c.Notes = []string{"one deployment replaces the tasks of " + diag.Listed(names, 12)}
	for _, app := range old {
		c.Deltas = append(c.Deltas, plan.Delta{Field: app.ID, Before: app.Role, After: r.role})
		c.Risk.Tasks += app.Running
	}
	if c.Risk.Tasks > 0 {
		c.Risk.Level = plan.Drains
	}
	c.Ops = []plan.Operation{steps.Call{
		What:  "give " + providers.Count(len(old), "app") + " the role " + r.role,
		Watch: r.Queries(), Next: steps.Ensure(r.done, r.request), Timeout: 10 * time.Minute,
	}}
	return c
}

// explainRole explains the deltas of all apps by the one attribute.
func explainRole(block plan.Addr) plan.Explainer {
	return func(_ plan.Input, d plan.Delta) ([]plan.Edit, bool) {
		d.Field = "role"
		return []plan.Edit{{Delta: d, Of: block}}, true
	}
}

// request gives the new role to all apps that have another one.
func (r newRole) request(f plan.Facts) (steps.Ask, string) {
	old, busy, why := r.apps(f)
	if busy {
		why = "the end of a deployment"
	}
	body := []map[string]string{}
	for _, app := range old {
		body = append(body, map[string]string{"id": app.ID, "role": r.role})
	}
	text, _ := json.Marshal(body) // only strings
	q := r.ask()
	q.Method, q.Path = http.MethodPut, "/v2/apps?partialUpdate=true"
	q.Body, q.ContentType = string(text), "application/json"
	return q, why
}

func (r newRole) done(f plan.Facts) (bool, string) {
	old, busy, why := r.apps(f)
	switch {
	case why != "":
		return false, why
	case len(old) > 0:
		return false, old[0].ID + " has the role " + old[0].Role
	}
	return !busy, "their tasks are being replaced"
}

// refuseChange refuses what Marathon has registered with, and can't simply change. From 1.9 on, it updates its
// registration after each election, and exits if the masters reject that (ReviveOffersStreamLogic.scala).
func (m *marathon) refuseChange(was map[string]string) string {
	former, user := was["mesos_user"], m.Flags["mesos_user"].Value
	if former != "" && user != former && release.Feature("1.9.0").In(m.Version) {
		return fmt.Sprintf("Mesos doesn't allow a framework to change its user, and each Marathon would end with status "+
			"106 when it is elected. Keep mesos_user = %q in flags, and set the user of each app instead: "+
			"marathon { user = %q }.", former, user)
	}
	return m.formerRole(was)
}

// formerRole refuses a change of the role unless former_role agrees to it.
func (m *marathon) formerRole(was map[string]string) string {
	r := cmp.Or(was["mesos_role"], "*")
	if r == m.former || r == m.Role || was["mesos_role"] == m.Role {
		return ""
	}
	return fmt.Sprintf("The role of Marathon would change from %q to %q. All apps outside of groups would get the new one in one deployment, which replaces their tasks. If you want that, write former_role = %q.", r, m.Role, r)
}
