//go:build acceptance

package standin_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/tools/txtar"

	"github.com/clusterform/clusterform/acceptance/standin"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

// clusterDFile has the scenarios in which ClusterD differs from recordFile.
const clusterDFile = "testdata/record-clusterd.txtar"

// TestRecord plays the scenarios. On the real programs it writes the record, and otherwise it holds the stand-ins
// to the record.
func TestRecord(t *testing.T) {
	apache, fork := readRecord(t), readRecordAt(t, clusterDFile)
	c := castOf(t, apache)
	switch {
	case c.real && c.versions["clusterd"] != "":
		playAll(t, c, fork, clusterDFile, &apache)
	case c.real:
		playAll(t, c, apache, recordFile, nil)
	default:
		playAll(t, c, apache, recordFile, nil)
		t.Run("clusterd", func(t *testing.T) {
			t.Parallel()
			playAll(t, castOf(t, fork), fork, clusterDFile, &apache)
		})
	}
}

// playAll plays the scenarios of a record. With a base, the record has only those of Mesos that differ from it.
func playAll(t *testing.T, cast *cast, r record, file string, base *record) {
	var writing sync.Mutex
	for _, scenario := range scenarios {
		recorded := r.paragraphs(scenario.name)
		if base != nil && (strings.HasPrefix(scenario.name, "marathon") || recorded == nil && !cast.real) {
			continue
		}
		t.Run(scenario.name, func(t *testing.T) {
			t.Parallel()
			s := &stage{cast: cast, t: t, known: map[string]facts{}, order: map[string][]string{}, last: time.Now(),
				recorded: recorded}
			scenario.play(s)
			if !cast.real {
				if n := len(s.scenes); n < len(s.recorded) && !s.cut {
					t.Errorf("the scenario ended before this scene:\n%s", s.recorded[n])
				}
				return
			}
			writing.Lock()
			defer writing.Unlock()
			r.put(programsPart, cast.programs())
			r.put(scenario.name, strings.Join(s.scenes, "\n\n"))
			if base != nil && slices.Equal(s.scenes, base.paragraphs(scenario.name)) {
				r.Files = slices.DeleteFunc(r.Files, func(f txtar.File) bool { return f.Name == scenario.name })
			}
			if err := os.WriteFile(file, txtar.Format(r.Archive), 0o644); err != nil {
				t.Error(err)
			}
		})
	}
}

func (c *cast) programs() string {
	if release := c.versions["clusterd"]; release != "" {
		return "mesos " + c.versions["mesos"] + "\nclusterd " + release
	}
	return "mesos " + c.versions["mesos"] + "\nmarathon " + c.versions["marathon"]
}

func (r record) put(part, text string) {
	at := slices.IndexFunc(r.Files, func(f txtar.File) bool { return f.Name == part })
	if at < 0 {
		at, r.Files = len(r.Files), append(r.Files, txtar.File{Name: part})
	}
	r.Files[at].Data = []byte(text + "\n\n")
}

// cast are the programs that play, and the facts to look at.
type cast struct {
	real     bool
	root     string            // where the packages are unpacked
	versions map[string]string // of mesos, and of marathon or clusterd
	names    []string
}

// castOf unpacks the real packages, whose libraries this machine must have. The real programs are asked for what the
// product reads, and the stand-ins for what the record has.
func castOf(t *testing.T, r record) *cast {
	c := &cast{root: t.TempDir(), versions: map[string]string{}}
	for line := range strings.Lines(r.paragraphs(programsPart)[0]) {
		name, version, _ := strings.Cut(strings.TrimSpace(line), " ")
		c.versions[name] = version
	}
	if c.real = os.Getenv("CLUSTERFORM_ACCEPTANCE_MESOS") != ""; !c.real {
		for _, o := range r.observations() {
			c.names = append(c.names, slices.Collect(maps.Keys(o.facts))...)
		}
		slices.Sort(c.names)
		c.names = slices.Compact(c.names)
		write(t, filepath.Join(c.launcherDir(), "mesos-containerizer"), "")
		return c
	}
	c.unpack(t, "mesos")
	if c.versions["clusterd"] == "" {
		c.unpack(t, "marathon")
	}
	c.names = leaves(productReads(t), r.gaps())
	return c
}

func (c *cast) unpack(t *testing.T, name string) {
	deb := os.Getenv("CLUSTERFORM_ACCEPTANCE_" + strings.ToUpper(name))
	if deb == "" {
		t.Fatal("with Apache's Mesos in CLUSTERFORM_ACCEPTANCE_MESOS, also set CLUSTERFORM_ACCEPTANCE_MARATHON")
	}
	p, err := standin.PackageOf(t.Context(), deb, standin.Options{})
	if err != nil {
		t.Fatal(err)
	}
	const script = `dpkg-deb --extract "$0" "$1" && dpkg-deb --field "$0" Version`
	version, err := exec.CommandContext(t.Context(), "sh", "-c", script, p.File, c.root).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, version)
	}
	c.versions[name] = p.Version
	if _, err := os.Stat(filepath.Join(c.root, "usr/bin/mesos-agent")); err == nil {
		c.versions["clusterd"] = release.ClusterDRelease(strings.TrimSpace(string(version)))
	}
}

// telling are facts that explain scenes. They are recorded even if the product doesn't read them.
var telling = []string{
	"slaves.registered_time", "slaves.reregistered_time", "master/slaves_connected",
	"get_tasks.tasks.statuses.state", "get_tasks.completed_tasks.statuses.state",
	"apps.lasttaskfailure.state", "apps.lasttaskfailure.message", "apps.lasttaskfailure.slaveid",
	"marathon_config.mesos_leader_ui_url",
}

// leaves are those, and the names of the metrics and of the innermost members that the product reads.
func leaves(reads []read, gaps []string) []string {
	all := slices.Clone(telling)
	for _, r := range reads {
		if r.kind == ofMetric || r.kind == ofMember && !r.inner {
			all = append(all, r.outside(gaps)...)
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(name string) bool {
		return slices.ContainsFunc(all, func(other string) bool { return strings.HasPrefix(other, name+".") })
	})
}

func (c *cast) launcherDir() string { return filepath.Join(c.root, "usr/libexec/mesos") }

func write(t *testing.T, file, text string) string {
	t.Helper()
	err := os.MkdirAll(filepath.Dir(file), 0o755)
	if err == nil {
		err = os.WriteFile(file, []byte(text), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// stage is one scenario while it plays.
type stage struct {
	*cast
	t        *testing.T
	recorded []string
	scenes   []string
	cut      bool                // the stand-ins can't play the rest
	known    map[string]facts    // by source
	last     time.Time           // of the scene before
	order    map[string][]string // of the times and ids that the scenes had, by kind
}

// run starts mesos-master, mesos-agent or marathon.
func (s *stage) run(name string, env []string, args ...string) *process {
	s.t.Helper()
	project, _, _ := strings.Cut(name, "-")
	if !s.real {
		env = append(env, "STANDIN_CLUSTERD="+s.versions["clusterd"])
		return startVersion(s.t, s.versions[project], name, env, args...)
	}
	dir := map[string]string{"mesos": "usr/sbin", "marathon": "usr/share/marathon/bin"}[project]
	if s.versions["clusterd"] != "" {
		dir = "usr/bin"
	}
	env = append([]string{"LD_LIBRARY_PATH=" + s.root + "/usr/lib"}, env...)
	return startFile(s.t, filepath.Join(s.root, dir, name), env, args...)
}

// standInsStop reports whether a scenario ends here: the stand-ins don't imitate what follows.
func (s *stage) standInsStop() bool {
	s.cut = true
	return !s.real
}

// A source is something that the product asks. The answer has a status or an exit code, if any, and JSON.
type source struct {
	name string
	ask  func() (own facts, body string)
}

// well looks at sources while everything works.
func (s *stage) well(title string, sources ...source) { s.t.Helper(); s.scene("well: "+title, sources) }

// fault looks at sources while something is broken, missing or out of service.
func (s *stage) fault(title string, sources ...source) {
	s.t.Helper()
	s.scene("fault: "+title, sources)
}

// scene looks until the stand-ins answer as recorded, or until the real programs have come to rest.
func (s *stage) scene(title string, sources []source) {
	s.t.Helper()
	const rest = 2 * time.Second
	want := "nothing: run the scenario on the real programs"
	if n := len(s.scenes); n < len(s.recorded) && !s.real {
		want = s.recorded[n]
	}
	for since, end := time.Now(), time.Now().Add(patience()); ; time.Sleep(100 * time.Millisecond) {
		v := view{names: s.names, known: maps.Clone(s.known), order: maps.Clone(s.order), last: s.last}
		text := title
		for _, from := range sources {
			text += v.changes(from)
		}
		if text == want && (!s.real || time.Since(since) > rest) {
			s.scenes, s.known, s.order, s.last = append(s.scenes, text), v.known, v.order, time.Now()
			return
		}
		if time.Now().After(end) {
			s.t.Fatalf("the answers are\n%s\n\nbut should be\n%s", text, want)
		}
		if s.real && text != want {
			want, since = text, time.Now()
		}
	}
}

// value returns a fact as it is now, "" if it is missing.
func (s *stage) value(from source, name string) string {
	own, body := from.ask()
	return cmp.Or(own[name], pick(decoded(body), strings.Split(name, "."), plain))
}

// await waits until a fact has a value.
func (s *stage) await(from source, name, want string) {
	s.t.Helper()
	waitFor(s.t, fmt.Sprintf("%s: %s = %s", from.name, name, want), func() bool { return s.value(from, name) == want })
}

// view is one look at sources.
type view struct {
	names []string
	known map[string]facts
	order map[string][]string
	last  time.Time
}

// changes asks a source, and returns the lines that say how it differs from the scene before.
func (v view) changes(from source) string {
	own, body := from.ask()
	before, now := v.known[from.name], facts{}
	if own.answered() {
		now = v.facts(decoded(body))
	} else {
		maps.Copy(now, before)
	}
	maps.Copy(now, own)
	v.known[from.name] = now
	changed, lines := facts{}, ""
	for name, value := range now {
		if before[name] != value {
			changed[name] = value
		}
	}
	for name := range before {
		if now[name] == "" {
			changed[now.outermostMissing(name)] = missing
		}
	}
	for _, name := range slices.Sorted(maps.Keys(changed)) {
		lines += "\n    " + name + " = " + changed[name]
	}
	return "\n  " + from.name + cmp.Or(lines, ": as before")
}

// outermostMissing returns the largest object around a missing fact that has no facts at all.
func (f facts) outermostMissing(name string) string {
	names := slices.Collect(maps.Keys(f))
	for i, c := range name {
		if c == '.' && !slices.ContainsFunc(names, func(other string) bool { return isIn(other, name[:i]) }) {
			return name[:i]
		}
	}
	return name
}

func (v view) facts(answer any) facts {
	out := facts{}
	metrics, _ := answer.(map[string]any)
	for _, name := range v.names {
		names := []string{name}
		if strings.Contains(name, "/") && strings.Contains(name, "*") {
			pattern := regexp.MustCompile("^" + strings.ReplaceAll(name, "*", "[a-z]+") + "$")
			other := func(name string) bool { return !pattern.MatchString(name) }
			names = slices.DeleteFunc(slices.Collect(maps.Keys(metrics)), other)
		}
		for _, name := range names {
			steady := func(value any) string { return v.steady(name, plain(value)) }
			if value := pick(answer, strings.Split(name, "."), steady); value != "" {
				out[name] = value
			}
		}
	}
	return out
}

func decoded(body string) (v any) {
	_ = json.Unmarshal([]byte(body), &v) // other answers have no members
	return v
}

// pick returns the values at a path. Those of statuses keep their order, and other lists are sorted sets.
func pick(v any, path []string, text func(any) string) string {
	if list, ok := v.([]any); ok {
		return strings.Join(slices.Compact(slices.Sorted(slices.Values(pickAll(list, path, text)))), ", ")
	}
	if v == nil {
		return ""
	}
	if len(path) == 0 {
		return text(v)
	}
	members, _ := v.(map[string]any)
	var found []any
	for name, member := range members {
		if list, ok := member.([]any); ok && name == "statuses" && path[0] == name {
			return strings.Join(pickAll(list, path[1:], text), " > ")
		}
		if path[0] == "*" || strings.EqualFold(name, path[0]) {
			found = append(found, member)
		}
	}
	return pick(found, path[1:], text)
}

func pickAll(list []any, path []string, text func(any) string) (out []string) {
	for _, element := range list {
		if value := pick(element, path, text); value != "" {
			out = append(out, value)
		}
	}
	return out
}

// plain is a value on one line. Of a large object, it only says that there is one.
func plain(v any) string {
	switch v := v.(type) {
	case string:
		return cmp.Or(strings.Join(strings.Fields(v), " "), `""`)
	case float64:
		return strconv.FormatFloat(v, 'f', -1, 64)
	}
	text, _ := json.Marshal(v) // it was JSON
	if len(text) > 40 {
		return "{…}"
	}
	return string(text)
}

var (
	instanceID = regexp.MustCompile(`instance-[0-9a-f-]{36}`)
	// unsteady is what differs from run to run.
	unsteady = []struct {
		*regexp.Regexp
		word string
	}{
		{regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}(-O\d+)?|^[\w+/]{22}==$`), "ID"},
		{regexp.MustCompile(`^\d{10}(\.\d+)?$|\d{4}-\d\d-\d\dT[\d:.]+Z`), "TIME"},
		{regexp.MustCompile(`/\S*/TestRecord\w+/\d+`), "DIR"},
		{regexp.MustCompile(`(provisioning|preparing|isolating|fetching)$`), "PHASE"}, // of a container
		{regexp.MustCompile(`\b\d{5}\b`), "PORT"},
	}
)

// steady replaces what differs from run to run. Times of registration and instances are numbered, to show new ones.
func (v view) steady(name, value string) string {
	number := func(kind, value string) string {
		if !slices.Contains(v.order[kind], value) {
			v.order[kind] = append(slices.Clip(v.order[kind]), value)
		}
		return strconv.Itoa(slices.Index(v.order[kind], value) + 1)
	}
	if strings.HasSuffix(name, "registered_time") {
		return "TIME " + number(name, value)
	}
	if strings.HasSuffix(name, "/uptime_secs") {
		if seconds, _ := strconv.ParseFloat(value, 64); seconds < time.Since(v.last).Seconds() {
			return "began after the last scene"
		}
		return "began earlier"
	}
	value = instanceID.ReplaceAllStringFunc(value, func(id string) string { return "instance-" + number("instance", id) })
	for _, u := range unsteady {
		value = u.ReplaceAllString(value, u.word)
	}
	return value
}
