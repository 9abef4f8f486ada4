package marathon

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/acceptance/standin/endpoint"
)

// What is kept below the path of --zk has the names that the real one uses where an
// operator may have to know them; the contents are JSON:
//
//	state/framework-id
//	state/instance/<instance>
//	state/apps/<app>            all versions, the newest last
//	state/group                 groups, and the order of apps
//	state/deployment/<id>
//	state/internal:storage:version  the version that wrote the rest

// nodes is where that is, a zkgroup.Group. Put without data removes a node.
type nodes interface {
	Get(path string) ([]byte, error)
	Children(path string) ([]string, error)
	Put(path string, data []byte) error
}

func appPath(id string) string { return "state/apps/" + url.PathEscape(id) }

// store keeps a value; nil removes it. If a leader can't write any more, it has lost its
// session, and ends because of that.
func (m *Marathon) store(path string, value any) {
	if value == nil {
		m.storeText(path, "")
		return
	}
	m.storeText(path, string(endpoint.Encode(value)))
}

func (m *Marathon) storeText(path, text string) {
	if m.stored[path] == text {
		return
	}
	if err := m.zk.Put(path, []byte(text)); err != nil {
		m.log("ERROR", "Writing %s: %v", path, err)
		return
	}
	m.stored[path] = text
}

// groupNode is the content of state/group.
type groupNode struct {
	Groups []*Group `json:"groups"`
	Apps   []string `json:"apps"`
}

func (m *Marathon) storeGroups() {
	n := groupNode{Groups: m.state.groups}
	for _, a := range m.state.apps {
		n.Apps = append(n.Apps, a.ID)
	}
	m.store("state/group", n)
}

// migrate takes over what another minor version has stored. It first copies that to
// backup_location, where that is a file; the copy only has the names of the apps.
func (m *Marathon) migrate() error {
	const node = "state/internal:storage:version"
	text, err := m.zk.Get(node)
	if err != nil {
		return err
	}
	own := version.Must(version.NewVersion(m.build.Version))
	if stored, err := version.NewVersion(string(text)); err == nil {
		to, local := strings.CutPrefix(m.flags.text("backup_location"), "file://")
		switch order := slices.Compare(stored.Segments()[:2], own.Segments()[:2]); {
		case order > 0:
			return fmt.Errorf("migration from %s is not supported as it is newer than %s", stored, own)
		case order < 0 && local:
			apps, err := m.zk.Children("state/apps")
			if err := errors.Join(err, os.WriteFile(to, endpoint.Encode(apps), 0o644)); err != nil {
				return err
			}
		}
	}
	return m.zk.Put(node, []byte(m.build.Version))
}

// recall reads a value, if there is one. A leader that can't read ends.
func (m *Marathon) recall(path string, into any) {
	data, err := m.zk.Get(path)
	if text, ok := into.(*string); ok {
		*text = string(data)
	} else if err == nil && len(data) > 0 {
		err = json.Unmarshal(data, into)
	}
	if err != nil {
		m.exit(1, "Reading %s in ZooKeeper: %s", path, err)
	}
	m.stored[path] = string(data)
}

// Kept reads all values below a path of the state.
func Kept[T any](m *Marathon, path string) (out []*T) {
	names, err := m.zk.Children("state/" + path)
	if err != nil {
		m.exit(1, "Reading %s in ZooKeeper: %s", path, err)
	}
	for _, name := range slices.Sorted(slices.Values(names)) {
		v := new(T)
		m.recall("state/"+path+"/"+name, v)
		out = append(out, v)
	}
	return out
}

// load reads what an earlier leader kept.
func (m *Marathon) load() {
	m.recall("state/framework-id", &m.frameworkID)
	var groups groupNode
	m.recall("state/group", &groups)
	m.state = &state{groups: groups.Groups}
	m.state.ensure("/", false)
	for _, id := range groups.Apps {
		var versions []*App
		if m.recall(appPath(id), &versions); len(versions) == 0 {
			continue
		}
		for _, a := range versions {
			a.restore()
			if t, err := time.Parse(time.RFC3339, a.Version); err == nil && t.After(m.last) {
				m.last = t
			}
		}
		m.versions[id] = versions
		m.state.apps = append(m.state.apps, versions[len(versions)-1])
	}
	m.storeGroups()
	m.instances, m.deployments = Kept[instance](m, "instance"), Kept[deployment](m, "deployment")
	slices.SortStableFunc(m.instances, func(a, b *instance) int { return strings.Compare(a.StagedAt, b.StagedAt) })
	for _, i := range m.instances {
		i.Spec.restore()
	}
	for _, d := range m.deployments {
		d.resumed = true
	}
}

// restore brings back the types that JSON does not keep.
func (a *App) restore() {
	if o, ok := a.Unreachable.(object); ok {
		u := Unreachable{}
		_ = json.Unmarshal(endpoint.Encode(o), &u) // our own
		a.Unreachable = u
	}
	a.limits()
}
