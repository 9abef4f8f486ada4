package release

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/quick"
	"time"

	version "github.com/hashicorp/go-version"
)

func at(s string) *version.Version {
	if s == "" {
		return nil
	}
	return version.Must(version.NewVersion(s))
}

func TestEveryRowIsSound(t *testing.T) {
	types := []Type{Bool, Int, Float, Duration, Bytes, String, Enum, List, Path, PathOrJSON, URL}
	seen := map[string]bool{}
	for _, f := range Flags().flags {
		id := string(f.Component) + " " + f.Name
		if seen[id] {
			t.Errorf("%s: two rows", id)
		}
		seen[id] = true
		if !slices.Contains(types, f.Type) {
			t.Errorf("%s: type %q", id, f.Type)
		}
		if f.Type == Enum && len(f.Values) == 0 || f.Type == List && f.Separator == "" {
			t.Errorf("%s: an enum needs values and a list a separator", id)
		}
		if f.Since == "" && f.Scope == "" && f.Name != "GLOG_v" {
			t.Errorf("%s: no since", id)
		}
		rows := append([]Feature{f.Since, f.RequiredSince, f.DeprecatedSince, f.RemovedIn}, f.BackportedTo...)
		for _, h := range f.DefaultHistory {
			rows = append(rows, h.From)
		}
		for _, row := range rows {
			if row != "" && !slices.Equal(row.segments(), at(string(row)).Segments()) {
				t.Errorf("%s: the version %s is read as %v", id, row, row.segments())
			}
		}
		for _, limit := range []string{f.Min, f.Max} {
			if limit == "" || f.Percent {
				continue
			}
			if v, err := f.Parse(limit); err != nil || v == nil {
				t.Errorf("%s: limit %q: %v", id, limit, err)
			}
		}
		if f.RenamedTo != "" {
			if _, ok := Flags().row(Flags().readers(f)[0], f.RenamedTo); !ok {
				t.Errorf("%s: renamed to %q, which has no row", id, f.RenamedTo)
			}
		}
	}
	if len(seen) < 300 {
		t.Errorf("only %d rows", len(seen))
	}
}

// Defaults are values: each must pass the check of its own flag.
func TestDefaultsPassTheirOwnCheck(t *testing.T) {
	for _, f := range Flags().flags {
		if f.Default != nil {
			if err := f.Check(*f.Default); err != nil {
				t.Errorf("%s %s: default %q: %v", f.Component, f.Name, *f.Default, err)
			}
		}
		for _, h := range f.DefaultHistory { // a former default may be a value that is gone
			if h.Default == nil {
				continue
			}
			if _, err := f.Parse(*h.Default); err != nil {
				t.Errorf("%s %s: default %q of %s: %v", f.Component, f.Name, *h.Default, h.From, err)
			}
		}
	}
}

func TestLookup(t *testing.T) {
	cases := []struct {
		c             Component
		name, version string
		want          Status
		use           string
		nearest       string
	}{
		{Master, "quorum", "1.11.0", Known, "", ""},
		{Master, "Quorum", "1.11.0", Known, "", ""},
		{Master, "quorom", "1.11.0", Unknown, "", "quorum"},
		{Master, "no-quiet", "1.11.0", Unknown, "", "quiet"},
		{Master, "attributes", "1.11.0", Unknown, "", ""},
		{Master, "authenticate_agents", "0.28.2", NotYet, "authenticate_slaves", ""},
		{Master, "authenticate_slaves", "0.28.2", Known, "", ""},
		{Master, "authenticate_slaves", "1.11.0", Renamed, "authenticate_agents", ""},
		{Master, "roles", "1.11.0", Deprecated, "", ""},
		{Master, "slaves", "1.11.0", Removed, "", ""},
		{Master, "role_sorter", "1.6.2", Known, "", ""},
		{Master, "role_sorter", "1.6.0", NotYet, "user_sorter", ""},
		{Agent, "provisioners", "1.11.0", Removed, "image_providers", ""},
		{Agent, "reconfiguration_policy", "1.4.3", NotYet, "", ""},
		{Agent, "reconfiguration_policy", "1.5.0-2.0.1", Known, "", ""},
		{Agent, "xfs_quota_headroom", "1.11.0", NotYet, "", ""},
		{Agent, "xfs_quota_headroom", "1.12.0", Known, "", ""},
		{Agent, "xfs_quota_headroom", "", Known, "", ""},
		{Env, "LIBPROCESS_SSL_ENABLED", "1.11.0", Known, "", ""},
		{Env, "LIBPROCESS_SSL_ENABLE", "1.11.0", Unknown, "", "LIBPROCESS_SSL_ENABLED"},
		{Env, "SSL_ENABLED", "1.11.0", Renamed, "LIBPROCESS_SSL_ENABLED", ""},
		{Env, "LIBPROCESS_SSL_ENABLED", "0.28.0", NotYet, "", ""},
	}
	for _, c := range cases {
		f, got := Flags().Lookup(c.c, c.name, at(c.version))
		if got.Status != c.want || got.UseInstead != c.use || got.Nearest != c.nearest {
			t.Errorf("%s %s at %q: %v use %q near %v, want %v use %q near %q", c.c, c.name, c.version, got.Status, got.UseInstead, got.Nearest, c.want, c.use, c.nearest)
		}
		if (got.Status == Unknown) != (f.Name == "") {
			t.Errorf("%s %s: flag %q with status %v", c.c, c.name, f.Name, got.Status)
		}
		if (got.Problem() == "") != (got.Status == Known) {
			t.Errorf("%s %s: problem %q", c.c, c.name, got.Problem())
		}
	}
	_, f := Flags().Lookup(Master, "attributes", at("1.11.0"))
	if f.OtherComponent != Agent || f.Problem() != `The flag "attributes" belongs to mesos-agent; mesos-master doesn't have it.` {
		t.Errorf("%q", f.Problem())
	}
	_, f = Flags().Lookup(Master, "quorom", at("1.11.0"))
	if f.Problem() != `The flag "quorom" doesn't exist in mesos-master 1.11.0.` || f.Advice() != `Did you mean "quorum"?` {
		t.Errorf("%q %q", f.Problem(), f.Advice())
	}
}

func TestRequired(t *testing.T) {
	names := func(c Component, v string) string {
		var out []string
		for _, f := range Flags().Required(c, at(v)) {
			n := f.Name
			if f.RequiredIf != "" {
				n += "?"
			}
			out = append(out, n)
		}
		return strings.Join(out, " ")
	}
	for _, c := range []struct {
		c       Component
		v, want string
	}{
		{Agent, "0.28.2", "master?"},
		{Agent, "1.11.0", "master? work_dir"},
		{Master, "1.11.0", "quorum? work_dir?"},
	} {
		if got := names(c.c, c.v); got != c.want {
			t.Errorf("%s %s: %q, want %q", c.c, c.v, got, c.want)
		}
	}
}

func TestDefaultAt(t *testing.T) {
	for _, c := range []struct{ name, v, want string }{
		{"work_dir", "0.28.2", "/tmp/mesos"}, {"work_dir", "1.0.0", ""}, {"isolation", "0.17.0", "process"},
		{"isolation", "1.11.0", "posix/cpu,posix/mem"}, {"port", "1.11.0", "5051"}, {"isolation", "", "posix/cpu,posix/mem"},
	} {
		f, _ := Flags().Lookup(Agent, c.name, at(c.v))
		if got, _ := f.DefaultAt(at(c.v)); got != c.want {
			t.Errorf("%s at %s: %q, want %q", c.name, c.v, got, c.want)
		}
	}
}

func TestCheck(t *testing.T) {
	cases := []struct {
		c           Component
		name, value string
		want        string // the error; empty means the value is good
		daemon      string
	}{
		{Master, "quorum", "2", "", ""},
		{Master, "quorum", "abc", `Invalid value for the flag "quorum": expected a whole number, but "abc" isn't: failed to convert into required type.`, "Failed to load flag 'quorum': Failed to load value 'abc': Failed to convert into required type"},
		{Master, "quorum", "", `Invalid value for the flag "quorum": expected a whole number, but "" isn't: failed to convert into required type.`, "Failed to load flag 'quorum': Failed to load value '': Failed to convert into required type"},
		{Master, "quorum", "file:///etc/mesos/quorum", "", ""},
		{Master, "hostname_lookup", "no", `Invalid value for the flag "hostname_lookup": expected true or false, but "no" isn't: expecting a boolean (e.g., true or false).`, "Failed to load flag 'hostname_lookup': Failed to load value 'no': Expecting a boolean (e.g., true or false)"},
		{Master, "hostname_lookup", "", "", ""},
		{Master, "hostname_lookup", "0", "", ""},
		{Master, "agent_reregister_timeout", "10m", `Invalid value for the flag "agent_reregister_timeout": expected a duration such as 30secs or 10mins, but "10m" isn't: unknown duration unit 'm'; supported units are 'ns', 'us', 'ms', 'secs', 'mins', 'hrs', 'days', and 'weeks'.`, "Failed to load flag 'agent_reregister_timeout': Failed to load value '10m': Unknown duration unit 'm'; supported units are 'ns', 'us', 'ms', 'secs', 'mins', 'hrs', 'days', and 'weeks'"},
		{Master, "agent_reregister_timeout", "5mins", `The flag "agent_reregister_timeout" must be at least 10mins, not 5mins.`, ""},
		{Master, "agent_ping_timeout", "16mins", `The flag "agent_ping_timeout" must be at most 15mins, not 16mins.`, ""},
		{Master, "agent_ping_timeout", "1.5mins", "", ""},
		{Master, "logging_level", "DEBUG", `The flag "logging_level" takes "INFO", "WARNING" or "ERROR", not "DEBUG".`, ""},
		{Master, "recovery_agent_removal_limit", "101%", `The flag "recovery_agent_removal_limit" must be a percentage from 0% to 100%, such as 25%, not "101%".`, ""},
		{Master, "acls", `{"permissive": false}`, "", ""},
		{Master, "acls", `/etc/mesos/acls`, "", ""},
		{Master, "acls", `{"a":1,}`, `Invalid value for the flag "acls": expected JSON, or the path of a file that contains it. This value isn't valid JSON at line 1, column 8. Check for a missing value, or a comma after the last item.`, "Failed to load flag 'acls': Failed to load value '{\"a\":1,}': syntax error at line 1 near: }"},
		{Agent, "fetcher_cache_size", "2GB", "", ""},
		{Agent, "fetcher_cache_size", "2G", `Invalid value for the flag "fetcher_cache_size": expected a size such as 512MB or 2GB, but "2G" isn't: unknown bytes unit 'G'.`, "Failed to load flag 'fetcher_cache_size': Failed to load value '2G': Unknown bytes unit 'G'"},
		{Agent, "gc_disk_headroom", "1.5", `The flag "gc_disk_headroom" must be at most 1.0, not 1.5.`, ""},
		{Agent, "containerizers", "docker,mesos", "", ""},
		{Agent, "containerizers", "docker,foo", `The flag "containerizers" lists "mesos" or "docker", not "foo".`, ""},
		{Agent, "image_providers", "DOCKER", "", ""},
		{Agent, "ephemeral_ports_per_container", "1000", `The flag "ephemeral_ports_per_container" must be a power of two, not 1000.`, ""},
		{Agent, "docker_config", "hunter2", `Invalid value for the flag "docker_config": expected JSON, or the path of a file that contains it. This value isn't valid JSON at line 1, column 1. Check for a missing comma, or text without double quotes.`, ""},
	}
	for _, c := range cases {
		f, _ := Flags().Lookup(c.c, c.name, nil)
		err := f.Check(c.value)
		if c.want == "" {
			if err != nil {
				t.Errorf("%s=%s: %v", c.name, c.value, err)
			}
			continue
		}
		var ve *ValueError
		if !errors.As(err, &ve) || ve.Problem != c.want || ve.Daemon != c.daemon {
			t.Errorf("%s=%s:\n got %#v\nwant %q\n     %q", c.name, c.value, err, c.want, c.daemon)
		}
	}
}

// What FormatDuration and Size.String write, the parsers read back.
func TestUnitsRoundTrip(t *testing.T) {
	if err := quick.Check(func(n uint32, unit uint8) bool {
		units := []time.Duration{time.Microsecond, time.Millisecond, time.Second, time.Minute}
		d := time.Duration(n%1_000_000) * units[int(unit)%len(units)]
		back, err := ParseDuration(FormatDuration(d))
		return err == nil && back == d
	}, nil); err != nil {
		t.Error(err)
	}
	if err := quick.Check(func(n uint32, shift uint8) bool {
		s := Size(uint64(n) << (shift % 31))
		back, err := ParseBytes(s.String())
		return err == nil && back == s
	}, nil); err != nil {
		t.Error(err)
	}
}

func TestFormatDuration(t *testing.T) {
	for d, want := range map[time.Duration]string{0: "0ns", time.Second: "1secs", 15 * time.Minute: "15mins", 7 * 24 * time.Hour: "1weeks", 14 * 24 * time.Hour: "2weeks", 6 * time.Hour: "6hrs", 1500 * time.Millisecond: "1500ms"} {
		if got := FormatDuration(d); got != want {
			t.Errorf("%v: %q, want %q", d, got, want)
		}
	}
}
