package marathon

import (
	_ "embed"
	"os"
	"os/user"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/acceptance/standin/daemon"
	"github.com/clusterform/clusterform/acceptance/standin/info"
)

//go:embed flags.txt
var flagTable string

// flag is a row of the table.
type flag struct{ kind, def string }

// settings are the flags of one process.
type settings struct {
	rows   map[string]flag
	values map[string]string // given or defaulted
	given  map[string]bool
}

// table holds the flags of a version.
func table(build daemon.Build) map[string]flag {
	out := map[string]flag{}
	minor := version.Must(version.NewVersion(strings.Join(strings.Split(build.Version, ".")[:2], ".")))
	for line := range strings.Lines(flagTable) {
		f := strings.Fields(line)
		if f[0] == "#" ||
			f[3] != "-" && minor.LessThan(version.Must(version.NewVersion(f[3]))) ||
			f[4] != "-" && minor.GreaterThan(version.Must(version.NewVersion(f[4]))) {
			continue
		}
		out[f[0]] = flag{f[1], strings.TrimPrefix(f[2], "-")}
	}
	return out
}

var zkURL = regexp.MustCompile(`^zk://([^/@]+@)?[^/@]+/.+$`)

// read takes arguments and MARATHON_ variables. The error is the real one's text
// after its prefix.
func read(build daemon.Build, args, environ []string) (*settings, error) {
	s := &settings{rows: table(build), values: map[string]string{}, given: map[string]bool{}}
	got := map[string][][]string{} // the words after each mention
	var order []string
	mention := func(name string, words []string) error {
		if on, off := strings.CutPrefix(name, "disable_"); off && s.rows[on].kind == "switch*" {
			name, words = on, append([]string{"\x00"}, words...)
		}
		if _, known := s.rows[name]; !known {
			return info.Says("Unknown option '%s'", name)
		}
		if got[name] == nil {
			order = append(order, name)
		}
		got[name] = append(got[name], words)
		return nil
	}
	for _, e := range environ {
		name, value, _ := strings.Cut(e, "=")
		if !strings.HasPrefix(name, "MARATHON_") || strings.HasPrefix(name, "MARATHON_APP_") {
			continue
		}
		var words []string
		if value != "" {
			words = []string{value}
		}
		if err := mention(strings.ToLower(strings.TrimPrefix(name, "MARATHON_")), words); err != nil {
			return nil, err
		}
	}
	for i := 0; i < len(args); {
		name, value, joined := strings.Cut(strings.TrimPrefix(args[i], "--"), "=")
		var words []string
		if joined {
			words = []string{value}
		}
		for i++; i < len(args) && !strings.HasPrefix(args[i], "--"); i++ {
			words = append(words, args[i])
		}
		if err := mention(name, words); err != nil {
			return nil, err
		}
	}
	for _, name := range order {
		if err := s.take(name, got[name]); err != nil {
			return nil, err
		}
	}
	if !s.given["master"] {
		return nil, info.Says("Required option 'master' not found")
	}
	if s.given["plugin_dir"] != s.given["plugin_conf"] {
		return nil, info.Says("Either all or none of the following options should be supplied, because they are " +
			"co-dependent: plugin_conf, plugin_dir")
	}
	if s.on("mesos_authentication") && !s.given["mesos_authentication_principal"] {
		return nil, info.Says("When specifying 'mesos_authentication', all of the following options must also be " +
			"provided: mesos_authentication_principal")
	}
	s.defaults()
	return s, nil
}

// take sets one flag from all its mentions.
func (s *settings) take(name string, mentions [][]string) error {
	f, words := s.rows[name], slices.Concat(mentions...)
	bad := func(why string) error {
		shown := strings.ReplaceAll(strings.Join(words, " "), "\x00", "")
		if len(mentions) > 1 && shown == "" {
			shown = " "
		}
		return info.Says("Bad arguments for option '%s': '%s' - %s", name, shown, why)
	}
	if strings.HasPrefix(f.kind, "switch") {
		off := slices.Equal(words, []string{"\x00"})
		if len(mentions) > 1 || len(words) > 0 && !off {
			return bad("wrong arguments format")
		}
		s.values[name], s.given[name] = "on", true
		if off {
			s.values[name] = ""
		}
		return nil
	}
	if len(words) != 1 {
		if f.kind == "master" {
			return bad("Expected exactly one connection string")
		}
		return bad("you should provide exactly one argument for this option")
	}
	value := words[0]
	switch {
	case f.kind == "int":
		if _, err := strconv.Atoi(value); err != nil {
			return bad("bad Int value")
		}
	case f.kind == "zk" && !zkURL.MatchString(value):
		return bad(value + " is not a valid zk url; it should formatted like zk://user:pass@host1:port1,host2:port2/path, or zk://host1:port1,host2:port2/marathon")
	case strings.Contains(f.kind, "|") && !slices.Contains(strings.Split(f.kind, "|"), value):
		return bad("expected one of: " + strings.ReplaceAll(f.kind, "|", ", "))
	}
	s.values[name], s.given[name] = value, true
	return nil
}

// defaults fills in what was not given; some of it comes from the host.
func (s *settings) defaults() {
	hostname, _ := os.Hostname() // its absence shows
	me := "root"
	if u, err := user.Current(); err == nil {
		me = u.Username
	}
	host := map[string]string{"hostname": hostname, "mesos_user": me, "http_credentials": os.Getenv("MESOSPHERE_HTTP_CREDENTIALS"),
		"ssl_keystore_path": os.Getenv("MESOSPHERE_KEYSTORE_PATH"), "ssl_keystore_password": os.Getenv("MESOSPHERE_KEYSTORE_PASS")}
	for name, f := range s.rows {
		if !s.given[name] {
			s.values[name] = f.def
			if d := host[name]; d != "" {
				s.values[name] = d
			}
		}
	}
}

func (s *settings) text(name string) string { return s.values[name] }
func (s *settings) on(name string) bool     { return s.values[name] == "on" }

func (s *settings) number(name string) int {
	n, _ := strconv.Atoi(s.values[name]) // checked; 0 where there is none
	return n
}

// features are those of enable_features.
var features = []string{"secrets", "external_volumes", "vips", "gpu_resources", "task_killing"}

func (s *settings) feature(name string) bool {
	return slices.Contains(strings.Split(s.values["enable_features"], ","), name)
}

// prefix is the name of a variable of tasks: some have the flag env_vars_prefix
// before them.
func (s *settings) prefix(name string) string {
	if strings.HasPrefix(name, "PORT") || name == "HOST" {
		return s.values["env_vars_prefix"] + name
	}
	return name
}
