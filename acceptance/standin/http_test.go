package standin_test

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"
)

// capture is one request with the answer that a real daemon gave.
type capture struct {
	name, method, path string
	header             http.Header
	body               string
	status             string // "200 OK"
	want               http.Header
	answer             string
}

func captures(t *testing.T, file string) []capture {
	t.Helper()
	archive, err := txtar.ParseFile("testdata/" + file)
	if err != nil {
		t.Fatal(err)
	}
	var out []capture
	for _, f := range archive.Files {
		top, body, _ := strings.Cut(string(f.Data), "\n\n")
		lines := strings.Split(strings.TrimSpace(top), "\n")
		c := curl(lines[0])
		c.name, c.status, c.answer, c.want = f.Name, strings.TrimPrefix(lines[1], "HTTP/1.1 "), strings.TrimSpace(body), http.Header{}
		for _, l := range lines[2:] {
			k, v, _ := strings.Cut(l, ": ")
			c.want.Set(k, v)
		}
		out = append(out, c)
	}
	return out
}

var headerOption = regexp.MustCompile(`-H ([A-Za-z-]+):( [a-z/]+)?`)

// curl reads the command of a capture.
func curl(line string) capture {
	c := capture{method: http.MethodGet, header: http.Header{}}
	if _, rest, ok := strings.Cut(line, " -d "); ok {
		i := strings.LastIndex(rest, " http://")
		c.body = rest[:i]
		c.header.Set("Content-Type", "application/x-www-form-urlencoded") // what curl sends
	}
	for _, m := range headerOption.FindAllStringSubmatch(line, -1) {
		if c.header.Del(m[1]); strings.TrimSpace(m[2]) != "" {
			c.header.Set(m[1], strings.TrimSpace(m[2]))
		}
	}
	words := strings.Fields(line)
	for i, w := range words {
		if w == "-X" {
			c.method = words[i+1]
		}
		if w == "-u" {
			c.body = strings.ReplaceAll(c.body, " -u "+words[i+1], "")
			c.header.Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(words[i+1])))
		}
		if w == "-I" {
			c.method = http.MethodHead
		}
	}
	url := words[len(words)-1]
	c.path = url[strings.Index(url[7:], "/")+7:]
	return c
}

// of returns the captures whose names begin with prefix, with the id of the agent
// that they are about.
func of(list []capture, prefix, agent string) []capture {
	var out []capture
	for _, c := range list {
		if strings.HasPrefix(c.name, prefix) {
			c.body, c.answer = strings.ReplaceAll(c.body, "$AGENT", agent), strings.ReplaceAll(c.answer, "$AGENT", agent)
			out = append(out, c)
		}
	}
	return out
}

// replay sends the request to base and compares.
func (c capture) replay(t *testing.T, base string) {
	t.Helper()
	got := request(t, c.method, base+c.path, c.header, c.body)
	if s := fmt.Sprintf("%d %s", got.status, http.StatusText(got.status)); s != c.status {
		t.Errorf("status %s, want %s (%s)", s, c.status, got.body)
	}
	for _, h := range []string{"Content-Type", "Allow", "Location", "Www-Authenticate"} {
		w := port.ReplaceAllString(c.want.Get(h), ":PORT")
		if g := port.ReplaceAllString(got.header.Get(h), ":PORT"); g != w {
			t.Errorf("%s: %q, want %q", h, g, w)
		}
	}
	if c.method == http.MethodHead {
		return
	}
	var a, b any
	if decode(c.answer, &a) != nil || decode(got.body, &b) != nil {
		if got.body != c.answer {
			t.Errorf("body %q, want %q", got.body, c.answer)
		}
		return
	}
	if o, ok := a.(object); ok && o.values["slaves"] != nil || strings.HasSuffix(c.path, "/frameworks") {
		o.names = slices.DeleteFunc(o.names, func(n string) bool { // of masters, nobody reads these
			return n == "completed_frameworks"
		})
		a = o
	}
	compare(t, "", a, b)
}

var port = regexp.MustCompile(`:\d+`)

// object keeps the order of members.
type object struct {
	names  []string
	values map[string]any
}

func decode(s string, into *any) error {
	dec := json.NewDecoder(bytes.NewReader([]byte(s)))
	dec.UseNumber()
	v, err := value(dec)
	*into = v
	return err
}

func value(dec *json.Decoder) (any, error) {
	tok, err := dec.Token()
	if err != nil {
		return nil, err
	}
	switch tok {
	case json.Delim('{'):
		o := object{values: map[string]any{}}
		for dec.More() {
			k, err := dec.Token()
			if err != nil {
				return nil, err
			}
			v, err := value(dec)
			if err != nil {
				return nil, err
			}
			o.names = append(o.names, k.(string))
			o.values[k.(string)] = v
		}
		_, err = dec.Token()
		return o, err
	case json.Delim('['):
		list := []any{}
		for dec.More() {
			v, err := value(dec)
			if err != nil {
				return nil, err
			}
			list = append(list, v)
		}
		_, err = dec.Token()
		return list, err
	}
	return tok, nil
}

// compare checks that got has the members of want in their order and the same
// types; plain values are compared where no run can change them.
func compare(t *testing.T, at string, want, got any) {
	t.Helper()
	switch w := want.(type) {
	case object:
		g, ok := got.(object)
		if !ok {
			t.Errorf("%s: %v instead of an object", at, got)
			return
		}
		var names []string
		for _, n := range g.names {
			if !optional[n] || slices.Contains(w.names, n) {
				names = append(names, n)
			}
		}
		var expected []string
		for _, n := range w.names {
			if !optional[n] && !unread.MatchString(at+"/"+n) || slices.Contains(g.names, n) {
				expected = append(expected, n)
			}
		}
		if !slices.Equal(names, expected) {
			t.Errorf("%s: members\n %v\nwant\n %v", at, names, expected)
		}
		for _, n := range expected {
			if v, ok := g.values[n]; ok {
				compare(t, at+"/"+n, w.values[n], v)
			}
		}
	case []any:
		g, ok := got.([]any)
		if !ok {
			t.Errorf("%s: %v instead of a list", at, got)
			return
		}
		if len(w) > 0 && len(g) > 0 {
			if len(w) != len(g) {
				t.Errorf("%s: %d entries, want %d", at, len(g), len(w))
			}
			for i := range min(len(w), len(g)) {
				compare(t, fmt.Sprintf("%s/%d", at, i), w[i], g[i])
			}
		}
	default:
		if fmt.Sprintf("%T", want) != fmt.Sprintf("%T", got) {
			t.Errorf("%s: %v (%T), want %v (%T)", at, got, got, want, want)
			return
		}
		if n, ok := want.(json.Number); ok && strings.Contains(n.String(), ".") != strings.Contains(got.(json.Number).String(), ".") {
			t.Errorf("%s: %v, want a number like %v", at, got, want)
		}
		if !varies.MatchString(at) && want != got {
			t.Errorf("%s: %v, want %v", at, got, want)
		}
	}
}

// optional lists members that the captured cluster only had because of its history.
var optional = map[string]bool{
	"reregistered_time": true, "unreserved_resources_allocated": true, "checkpoint": true,
	"attributes": true, "containerizer/mesos/provisioner/bind/remove_rootfs_errors": true,
}

// unread matches the members of the captures that neither clusterform nor a suite reads. The doubles
// leave them out.
var unread = regexp.MustCompile(strings.Join([]string{
	`^/(git_\w+|build_\w+|\w+_time|id|pid|capabilities|cluster|log_dir|flags|leader|leader_info|master_hostname)$`,
	`^/((de|un)\w+_slaves|orphan_tasks|unregistered_frameworks|\w*resources?\w*)$`,
	`^/(system/|registrar/(state_|registry_size|queued_))`,
	`^/slaves/\d+/(\w+_time\w*|offered_resources\w*|unreserved_resources_full|drain_info/config)$`,
	`^/get_frameworks/\w+/\d+/(recovered|\w+_time|\w+_resources|offer_constraints)$`,
	`^/completed_frameworks/\d+/(user|failover_timeout|checkpoint|hostname|role)$`,
	`executors/\d+/(name|source|container|resources|role|\w*tasks)$`,
	`^/\d+/(container_id|executor_\w+|framework_id|source|statistics)$`,
}, "|"))

// varies names what differs from run to run, host to host or build to build.
var varies = regexp.MustCompile(`(^|/)(id|pid|(framework|slave|container)_id|timestamp|.*uuid|container|directory|executor_pid|.*_allocated/.*|ip|port|value|git_.*|build_.*|.*_time|.*_time_seconds|nanoseconds|leader|[a-z_]*_(secs|bytes|ms|1min|5min|15min)|.*load.*|mem_.*|cpus_total|work_dir|runtime_dir|master|master_hostname|webui_dir|system/.*|.*(allocation_run|event_queue|slaves_|elected|slave_re|messages_re|messages_un|update|_total|/total|unreachable|_registrations|reregistrations|removals|tasks_|valid_|executors_|slave/).*|registry_size.*|state_.*|.*_slaves|fetcher.*|path_removals.*|zk|ensemble_size|recovered)$`)
