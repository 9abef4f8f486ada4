package histories

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/clusterform/clusterform/acceptance/world"
)

var observedPaths = append([]string{"/etc/mesos", "/etc/mesos-master", "/etc/mesos-slave", "/etc/default/mesos",
	"/etc/default/mesos-master", "/etc/default/mesos-slave", "/etc/default/marathon", "/etc/banner",
	"/etc/other.conf", "/opt/site", "/opt/tree", teamsDir, world.VolumesDir, removedDir + "/volumes", world.ZooCfg,
	world.ProxyCfg, secretFile, world.BrokenCurl}, foreignFiles...)

// snapshot is what can be seen of a cluster. Whatever doesn't exist has the value "".
type snapshot map[key]string

// key names a value: its kind, its host or app, and its name there.
type key struct{ kind, of, name string }

// Kinds of keys.
const (
	fileOf   = "file"   // the content
	flagOf   = "flag"   // on the command line of the host's Mesos daemon
	pidOf    = "pid"    // of a service
	appOf    = "app"    // a field of the definition; the app is platform/name
	taskOf   = "task"   // the agent that runs a task of an app
	jobOf    = "job"    // command and schedule
	routeOf  = "route"  // the app that answers under a name
	oddOf    = "odd"    // the settings of a service or an app that no step declares, one a line
	accessOf = "access" // of a door
)

func (k key) String() string { return k.kind + " " + k.name + " of " + k.of }

// file is the file that a flag is made from.
func (k key) file() key { return key{fileOf, k.of, "/etc/" + mesosDaemon(k.of) + "/" + k.name} }

func mesosDaemon(host string) string {
	if isAgent(host) {
		return "mesos-slave"
	}
	return "mesos-master"
}

func (s snapshot) runs(host, service string) bool { return s[key{pidOf, host, service}] != "" }

// where returns the part of a snapshot whose keys fit.
func (s snapshot) where(fits func(key) bool) snapshot {
	out := snapshot{}
	for k, v := range s {
		if fits(k) {
			out[k] = v
		}
	}
	return out
}

// differences lists the keys with different values in two snapshots, in order.
func differences(a, b snapshot) (out []key) {
	for k, v := range a {
		if b[k] != v {
			out = append(out, k)
		}
	}
	for k, v := range b {
		if _, known := a[k]; !known && v != "" {
			out = append(out, k)
		}
	}
	slices.SortFunc(out, func(a, b key) int { return cmp.Compare(a.String(), b.String()) })
	return out
}

// observe looks at a world without clusterform. What a stopped daemon knows stays as it was last
// seen.
func observe(w world.World, last snapshot) snapshot {
	out := last.where(func(k key) bool { return k.kind == oddOf && slices.Contains(hosts, k.of) })
	for _, d := range doors {
		out[d.key()] = string(d.probe(w))
	}
	for _, h := range hosts {
		files, processes := w.Inspect(h, observedPaths...)
		if h == "m1" { // the proxy "edge" installs the package, and doesn't use its service
			delete(processes, "haproxy")
		}
		for path, content := range files {
			out.addFile(h, path, content)
		}
		for service, p := range processes {
			out[key{pidOf, h, service}] = p.PID
			out[key{oddOf, h, service}] = oddSettingsOf(p, service)
		}
		for _, arg := range processes[mesosDaemon(h)].Args {
			name, value, valued := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
			if name == "attributes" { // there is only one
				name, value, _ = strings.Cut("attributes/"+value, ":")
			}
			if name == "resources" {
				value = set(strings.Split(value, ";"))
			}
			out[key{flagOf, h, name}] = cmp.Or(value, when(valued, "(empty)"), "true")
		}
	}
	for platform := range world.Marathons {
		apps, answered := appsOf(w, platform)
		if !answered {
			maps.Copy(out, last.where(func(k key) bool { return strings.HasPrefix(k.of, platform+"/") }))
		}
		for _, a := range apps {
			if !strings.HasSuffix(a.ID, testInstance) {
				out.addApp(w.Site(), platform+a.ID, a)
			}
		}
	}
	proxy := w.Site().Addresses["m2"]
	var jobs []struct {
		ID        string
		Run       struct{ Cmd string }
		Schedules []struct{ Cron string }
	}
	if !get(w, "http://"+proxy+":9000/v1/jobs?embed=schedules", &jobs) {
		maps.Copy(out, last.where(func(k key) bool { return k.kind == jobOf }))
	}
	for _, j := range jobs {
		out[key{jobOf, "m2", j.ID}] = j.Run.Cmd
		for _, s := range j.Schedules {
			out[key{jobOf, "m2", j.ID}] += " at " + s.Cron
		}
	}
	for _, name := range routeNames {
		if status, answer := w.Request(http.MethodGet, "http://"+proxy+"/", name, ""); status == http.StatusOK {
			out[key{routeOf, "m2", name}] = appName(string(answer))
		}
	}
	return out
}

// addFile splits the files whose layout is clusterform's choice into what they say.
func (s snapshot) addFile(host, path, content string) {
	switch {
	case path == world.ZooCfg:
		for line := range strings.Lines(content) {
			if name, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok && line[0] != '#' {
				s[key{fileOf, host, path + " " + name}] = value
			}
		}
	case path == world.ProxyCfg:
		s[key{fileOf, host, path}] = set(world.ServerAddress.FindAllString(content, -1))
	case !strings.HasPrefix(filepath.Base(path), "."): // marks and temporary files
		s[key{fileOf, host, path}] = cmp.Or(strings.TrimSpace(content), "(empty)")
	}
}

func (s snapshot) addApp(at world.Site, name string, a marathonApp) {
	s[key{appOf, name, "version"}] = a.Env["VERSION"]
	s[key{appOf, name, "instances"}] = strconv.Itoa(a.Instances)
	s[key{appOf, name, "owner"}] = a.Labels["clusterform"]
	if a.ID == "/admin" || a.ID == "/legacy" {
		s[key{oddOf, name, "definition"}] = a.odd()
		s[key{oddOf, name, "port"}] = fmt.Sprint("port ", a.PortDefinitions[0].Port)
	}
	if mem := a.ResourceLimits.Mem; mem > 0 {
		s[key{appOf, name, "limits"}] = fmt.Sprint(mem)
	}
	for _, t := range a.Tasks {
		for host, address := range at.Addresses {
			if t.Host == address || t.Host == host {
				s[key{taskOf, name, t.ID}] = host
			}
		}
	}
}

// appName returns the name in an answer, or in the id of an app with or without its platform.
func appName(text string) string {
	id, _, _ := strings.Cut(text, " ")
	return strings.TrimSuffix(id[strings.LastIndexByte(id, '/')+1:], testInstance)
}

// testInstance ends the name of an app's copy, which only a run that was cut short may leave.
const testInstance = "-clusterform-test"

type marathonApp struct {
	ID                      string
	Env, Labels             map[string]string
	Instances, TasksHealthy int
	ResourceLimits          struct{ Mem float64 }
	PortDefinitions         []struct{ Port int }
	Deployments             []struct{}
	Tasks                   []struct {
		ID, Host string
		Ports    []int
	}
}

func marathonURL(w world.World, platform string) string {
	return "http://" + w.Site().Addresses[world.Marathons[platform]] + ":8080"
}

func appsOf(w world.World, platform string) (apps []marathonApp, answered bool) {
	var list struct{ Apps []marathonApp }
	const path = "/v2/apps?embed=apps.tasks&embed=apps.counts&embed=apps.deployments"
	answered = get(w, marathonURL(w, platform)+path, &list)
	return list.Apps, answered
}

func get(w world.World, url string, into any) bool {
	status, answer := w.Request(http.MethodGet, url, "", "")
	return status == http.StatusOK && json.Unmarshal(answer, into) == nil
}

// unpacked follows the path of an archive in that of a directory with the same release.
const unpacked = ".d"

// writeArchives writes the releases of the site, and returns their paths.
func writeArchives(t *testing.T) (paths []string) {
	dir := t.TempDir()
	for n := range releases {
		name := fmt.Sprint("release-", n)
		paths = append(paths, filepath.Join(dir, name+".tar.gz"))
		tree := fstest.MapFS{name: {Data: []byte(name)}, "index": {Data: []byte(name)}}
		err := errors.Join(os.WriteFile(paths[n], world.ArchiveOf(name, name), 0o644),
			os.CopyFS(paths[n]+unpacked, tree))
		if err != nil {
			t.Fatal(err)
		}
	}
	return paths
}
