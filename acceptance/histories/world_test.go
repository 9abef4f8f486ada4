package histories

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// world is where a history happens. A method that can't do its work fails the test.
type world interface {
	site() site
	// run runs clusterform, and returns its exit code; -1 if a signal killed it.
	run(c command, signals <-chan os.Signal, out io.Writer) int
	// inspect reads the files below the observed paths, and the processes of the daemons.
	inspect(host string) (files map[string]string, processes map[string]process)
	// request returns the status 0 if nothing answers. site is the header Host.
	request(method, url, site, body string) (status int, answer []byte)
	// answers lists what the processes of all tasks answer, such as "/web 3".
	answers() []string
	// watch calls a function with the answers whenever they may have changed, until stop.
	watch(func(answers []string)) (stop func())

	// names returns the table of the name server on m1.
	names() string
	// edgeClient reaches the proxy "edge".
	edgeClient() *http.Client

	install(host string, packages []string)
	// write writes texts by their paths, each with a final newline, and makes the directories.
	write(host string, files map[string]string)
	erase(host string, dirs ...string)
	systemctl(host, verb, service string)
	reboot(host string)
	// boot returns the id of the host's present boot.
	boot(host string) string
	// offerUpgrade makes a package of the host outdated, if this world can.
	offerUpgrade(host string) (offered bool)
}

// site is what differs between the configurations of two worlds.
type site struct {
	addresses map[string]string
	ssh       string // the block
	sources   string // the blocks package_source
	mesos     string // the version
	archives  []string
	backups   string // a directory
	noJobs    bool   // there is no Metronome
	noLimits  bool   // a real agent drops tasks with limits, because it has no cgroups isolators here
	noRelease string // why the released binary can't run, "" if it can
	// inventory is an ssh_config file with all hosts, and configurations has a directory for each command's name.
	inventory, configurations string
	// repositories says that world.install takes Mesos and Marathon from repositories, not from the sources.
	repositories bool
	// A task needs startup until it answers, and is checked at an interval. After limit, clusterform
	// gives up a broken app or agent.
	startup, interval, limit time.Duration
}

// timeout is how long clusterform waits for an app or an agent. A busy machine must not fail one
// that works.
func (s site) timeout(isBroken bool) time.Duration {
	if isBroken {
		return s.limit
	}
	return 5 * time.Minute
}

func (s site) hcl(hosts []string) string {
	text := s.ssh
	for _, h := range hosts {
		text += fmt.Sprintf("host %q { address = %q }\n", h, s.addresses[h])
	}
	return text
}

// command is a run of clusterform on the configuration with a name and a text. Without a text, its
// files stay as they are.
type command struct {
	name, hcl string
	args      []string
	released  bool
	// onLaptop runs it in a new copy of the configuration's directory, as on another workstation.
	onLaptop bool
}

// path returns the directory in which a command runs.
func (s site) path(c command) string {
	return filepath.Join(s.configurations+when(c.onLaptop, "-laptop"), c.name)
}

// directory writes the command's configuration, and returns where it is.
func (s site) directory(t *testing.T, c command) string {
	dir := filepath.Join(s.configurations, c.name)
	err := os.MkdirAll(dir, 0o755)
	if err == nil && c.hcl != "" {
		err = os.WriteFile(filepath.Join(dir, "main.cf.hcl"), []byte(c.hcl), 0o644)
	}
	if err == nil && c.onLaptop {
		err = errors.Join(os.RemoveAll(s.path(c)), os.CopyFS(s.path(c), os.DirFS(dir)))
	}
	if err != nil {
		t.Fatal(err)
	}
	return s.path(c)
}

type process struct {
	pid           string
	args, environ []string
}

var (
	observedPaths = append([]string{"/etc/mesos", "/etc/mesos-master", "/etc/mesos-slave", "/etc/default/mesos",
		"/etc/default/mesos-master", "/etc/default/mesos-slave", "/etc/default/marathon", "/etc/banner",
		"/etc/other.conf", "/opt/site", teamsDir, volumesDir, removedDir + "/volumes", zooCfg, proxyCfg, secretFile,
		brokenCurl}, foreignFiles...)
	daemons = []string{"zookeeper", "mesos-master", "mesos-slave", "marathon", "metronome", "haproxy"}
)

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

var serverAddress = regexp.MustCompile(`\d+\.\d+\.\d+\.\d+:\d+`)

// observe looks at a world without clusterform. What a stopped daemon knows stays as it was last
// seen.
func observe(w world, last snapshot) snapshot {
	out := last.where(func(k key) bool { return k.kind == oddOf && slices.Contains(hosts, k.of) })
	for _, d := range doors {
		out[d.key()] = string(d.probe(w))
	}
	for _, h := range hosts {
		files, processes := w.inspect(h)
		if h == "m1" { // the proxy "edge" installs the package, and doesn't use its service
			delete(processes, "haproxy")
		}
		for path, content := range files {
			out.addFile(h, path, content)
		}
		for service, p := range processes {
			out[key{pidOf, h, service}] = p.pid
			out[key{oddOf, h, service}] = p.odd(service)
		}
		for _, arg := range processes[mesosDaemon(h)].args {
			name, value, _ := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
			if name == "attributes" { // there is only one
				name, value, _ = strings.Cut("attributes/"+value, ":")
			}
			if name == "resources" {
				value = set(strings.Split(value, ";"))
			}
			out[key{flagOf, h, name}] = cmp.Or(value, "true")
		}
	}
	for platform := range marathons {
		apps, answered := appsOf(w, platform)
		if !answered {
			maps.Copy(out, last.where(func(k key) bool { return strings.HasPrefix(k.of, platform+"/") }))
		}
		for _, a := range apps {
			out.addApp(w.site(), platform+a.ID, a)
		}
	}
	proxy := w.site().addresses["m2"]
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
		if status, answer := w.request(http.MethodGet, "http://"+proxy+"/", name, ""); status == http.StatusOK {
			out[key{routeOf, "m2", name}] = appName(string(answer))
		}
	}
	return out
}

// addFile splits the files whose layout is clusterform's choice into what they say.
func (s snapshot) addFile(host, path, content string) {
	switch {
	case path == zooCfg:
		for line := range strings.Lines(content) {
			if name, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok && line[0] != '#' {
				s[key{fileOf, host, path + " " + name}] = value
			}
		}
	case path == proxyCfg:
		s[key{fileOf, host, path}] = set(serverAddress.FindAllString(content, -1))
	case !strings.HasPrefix(filepath.Base(path), "."): // marks and temporary files
		s[key{fileOf, host, path}] = cmp.Or(strings.TrimSpace(content), "(empty)")
	}
}

func (s snapshot) addApp(at site, name string, a marathonApp) {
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
		for host, address := range at.addresses {
			if t.Host == address || t.Host == host {
				s[key{taskOf, name, t.ID}] = host
			}
		}
	}
}

// appName returns the name in an answer, or in the id of an app with or without its platform.
func appName(text string) string {
	id, _, _ := strings.Cut(text, " ")
	return id[strings.LastIndexByte(id, '/')+1:]
}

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

func marathonURL(w world, platform string) string {
	return "http://" + w.site().addresses[marathons[platform]] + ":8080"
}

func appsOf(w world, platform string) (apps []marathonApp, answered bool) {
	var list struct{ Apps []marathonApp }
	const path = "/v2/apps?embed=apps.tasks&embed=apps.counts&embed=apps.deployments"
	answered = get(w, marathonURL(w, platform)+path, &list)
	return list.Apps, answered
}

func get(w world, url string, into any) bool {
	status, answer := w.request(http.MethodGet, url, "", "")
	return status == http.StatusOK && json.Unmarshal(answer, into) == nil
}

// archiveOf returns an archive with one file, and its directory if it has one.
func archiveOf(name, content string) []byte {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	a := tar.NewWriter(z)
	// Writing to memory doesn't fail.
	if dir, _ := filepath.Split(name); dir != "" {
		_ = a.WriteHeader(&tar.Header{Name: dir, Mode: 0o755, Typeflag: tar.TypeDir})
	}
	_ = a.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(content))})
	_, _ = io.WriteString(a, content)
	_, _ = a.Close(), z.Close()
	return b.Bytes()
}

// writeArchives writes the releases of the site, and returns their paths.
func writeArchives(t *testing.T) (paths []string) {
	dir := t.TempDir()
	for n := range releases {
		name := fmt.Sprint("release-", n)
		paths = append(paths, filepath.Join(dir, name+".tar.gz"))
		if err := os.WriteFile(paths[n], archiveOf(name, name), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return paths
}
