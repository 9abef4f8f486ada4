package world

import (
	"encoding/json"
	"errors"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps"
)

// The proxy "edge" in memory compiles its routes with the follower's code, and assumes that they have
// tasks. The follower itself and HAProxy run only on lab hosts.

const (
	followerService = "clusterform-follower"
	followerPath    = "/usr/local/lib/clusterform/follower"
	edgeService     = "clusterform-haproxy"
)

// edge is what the follower knows.
type edge struct {
	Platforms map[string]followed
	routes    []table.Route
}

type followed struct{ Apps []feed.App }

func (e edge) app(b table.Backend) feed.App {
	for _, a := range e.Platforms[b.Platform].Apps {
		if a.Name == b.App {
			return a
		}
	}
	return feed.App{}
}

func asksFollower(q plan.Query) bool {
	file, ok := q.(steps.File)
	return ok && file.Path == table.StatusPath
}

// follow does one round of the follower.
func (m *machine) follow() {
	if m.Services[followerService].Active != "active" {
		delete(m.Files, table.StatusPath)
		return
	}
	m.readPlatforms()
	c := table.Compiler{App: m.edge.app}
	text := []byte(m.Files[table.ConfigDir+"/"+table.TableFile].Content)
	status := table.Status{At: time.Now(), Table: table.Digest(text)}
	protections := []byte(m.Files[table.ConfigDir+"/"+table.ProtectionsFile].Content)
	status.Protections = table.Digest(protections)
	var declared, coming table.Table
	// A run may not have written these files yet.
	_ = json.Unmarshal(text, &declared)
	_ = json.Unmarshal(protections, &coming)
	_ = json.Unmarshal([]byte(m.Files[table.ConfigDir+"/"+table.SettingsFile].Content), &c.Settings)
	for _, r := range declared.Protected(coming) {
		c.Declare(r)
		status.Backends = append(status.Backends, table.WithoutLabels(r.Backends)...)
	}
	for _, platform := range slices.Sorted(maps.Keys(m.edge.Platforms)) {
		for _, a := range m.edge.Platforms[platform].Apps {
			c.Labelled(platform, a)
		}
	}
	m.edge.routes = c.Routes()
	status.Names.Table = table.Digest([]byte(m.Files[NamesPath].Content))
	status.Names.Coming = table.Digest([]byte(m.Files[table.ConfigDir+"/"+table.ComingFile].Content))
	m.put(table.StatusPath, regular(string(encode(status))))
	m.put(table.StateDir+"/"+table.StateFile, regular(string(encode(m.edge))))
}

// readPlatforms keeps the last apps of a Marathon that doesn't answer.
func (m *machine) readPlatforms() {
	for name, host := range Marathons {
		var list struct {
			Apps []struct {
				ID              string
				Labels          map[string]string
				Instances       int
				PortDefinitions []struct{ Port int }
			}
		}
		q := steps.HTTP{URL: "http://" + m.w.At.Addresses[host] + ":8080/v2/apps"}
		if json.Unmarshal(m.w.answer(m, q).Body, &list) != nil {
			continue
		}
		var apps []feed.App
		for _, a := range list.Apps {
			ports := []feed.Port{{Name: "http", Service: a.PortDefinitions[0].Port}}
			apps = append(apps, feed.App{Name: a.ID, Labels: a.Labels, Wanted: a.Instances, Ports: ports})
		}
		m.edge.Platforms["marathon."+name] = followed{apps}
	}
}

func (w *Memory) EdgeClient() *http.Client {
	w.mu.Lock()
	defer w.mu.Unlock()
	m := w.machines["m1"]
	m.follow()
	if m.Services[edgeService].Active != "active" {
		m.edge.routes = nil
	}
	return &http.Client{Transport: m.edge}
}

// RoundTrip answers as HAProxy does.
func (e edge) RoundTrip(r *http.Request) (*http.Response, error) {
	address := ":" + r.URL.Port()
	if address == ":80" {
		address = r.Host + "/"
	}
	for _, route := range e.routes {
		if route.Closed || !slices.Contains(route.Addresses(), address) {
			continue
		}
		answer := &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}
		name, secret, _ := r.BasicAuth()
		loggedIn := name == User && secret == Password && slices.Contains(route.Login, PasswordHash)
		if route.Login != nil && !loggedIn && (address[0] != ':' || !route.OpenPort) {
			answer.StatusCode = http.StatusUnauthorized
		}
		return answer, nil
	}
	return nil, errors.New(refused.Error)
}
