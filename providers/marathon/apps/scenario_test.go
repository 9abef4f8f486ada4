package apps

import (
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/app/move"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// store is the file in which the Marathon of a scenario keeps its apps, by id.
const store = "/apps.json"

func apps(h *conformance.Host) map[string]object {
	out := map[string]object{}
	_ = json.Unmarshal([]byte(h.Files[store].Content), &out)
	return out
}

// serve gives a host a Marathon that runs as long as its service does. All tasks get healthy
// at once.
func serve(hs conformance.Hosts) {
	h := hs["m1"]
	h.Services["marathon"] = conformance.Service{Active: "inactive", Enabled: "disabled"}
	h.Files[store] = conformance.Node{Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root"}
	removed := map[string]object{} // the only versions that it keeps
	shown := func(o object) object {
		o = running(o)
		delete(o, "tasks")
		return o
	}
	h.Remote = func(h *conformance.Host, q plan.Query) any {
		ask, ok := q.(steps.Ask)
		if !ok || h.Services["marathon"].Active != "active" {
			return nil
		}
		if ask.API.Authorization.Reveal() != login.Reveal() {
			return steps.HTTPFact{Status: 401}
		}
		path, _, _ := strings.Cut(ask.Path, "?")
		all := apps(h)
		var v any
		id := strings.TrimPrefix(path, "/v2/apps")
		switch name, _, version := strings.Cut(id, "/versions/"); {
		case path == "/v2/deployments":
			v = []any{}
		case path == "/v2/queue":
			v = object{"queue": []any{}}
		case path == "/v2/groups":
			list := []any{}
			for _, id := range slices.Sorted(maps.Keys(all)) {
				list = append(list, shown(all[id]))
			}
			v = object{"apps": list}
		case removed[name] != nil && version:
			v = removed[name]
		case all[id] == nil:
			return steps.HTTPFact{Status: 404}
		default:
			v = object{"app": shown(all[id])}
		}
		return steps.HTTPFact{Status: 200, Body: encoded(v)}
	}
	h.Called = func(h *conformance.Host, q steps.HTTP) (int, string) {
		u, _ := url.Parse(q.URL)
		id, all := strings.TrimPrefix(u.Path, "/v2/apps"), apps(h)
		switch {
		case h.Services["marathon"].Active != "active":
			return 503, "no leader"
		case q.Authorization.Reveal() != login.Reveal():
			return 401, ""
		}
		if q.Method == "DELETE" {
			if all[id] != nil {
				removed[id] = all[id]
			}
			delete(all, id)
		} else {
			var list []object
			if err := json.Unmarshal([]byte(q.Body), &list); err != nil || id != "" {
				return 422, "no list"
			}
			for _, sent := range list {
				id, o := sent["id"].(string), object{"instances": 1.0}
				if u.Query().Get("partialUpdate") == "true" && all[id] != nil {
					o = all[id]
				}
				maps.Copy(o, sent)
				all[id] = o
			}
		}
		n := h.Files[store]
		n.Content = string(encoded(all))
		h.Files[store] = n
		return 200, "{}"
	}
}

type marathonBlock struct{}

var login = steps.Basic("ops", secret.New("sesame-open"))

func TestScenarios(t *testing.T) {
	seen := &Marathons{}
	platform := providers.Provider{Name: "marathon", Blocks: []providers.Block{
		providers.Define("marathon", "", false, func(in *providers.Instance, _ *marathonBlock) (providers.Expansion, diag.List) {
			h := handle("1.10.26")
			h.Name, h.Hosts, h.Ready = string(in.Addr), []string{"m1"}, string(in.Addr)
			h.API.Authorization = login
			return providers.Expansion{Handle: h, Resources: []*plan.Resource{in.Resource("service", "m1", linux.Service{Name: "marathon", Enabled: linux.On(), Running: linux.On()})}}, nil
		})}}
	conformance.RunOn(t, []providers.Provider{seen.Of(platform), app.Provider(move.Hosts{}, seen.Kind()),
		linux.Provider()},
		"testdata/*.txtar", serve)
}
