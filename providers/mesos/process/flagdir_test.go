package process

import (
	"strings"
	"testing"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// A directory of attributes is removed with its last file, so that the package can remove its
// parent. A directory with files of others stays.
func TestFlagDirLeavesNoEmptyDirectory(t *testing.T) {
	const dir = "/etc/mesos-slave"
	s := FlagDir{Dir: dir, Values: settings.Flags{}, Sub: map[string]map[string]string{"attributes": {}}}
	listing := func(names ...string) steps.ListingFact {
		l := steps.ListingFact{Exists: true}
		for _, n := range names {
			l.Entries = append(l.Entries, steps.Entry{Name: n, Kind: steps.Regular})
		}
		return l
	}
	for _, c := range []struct {
		name  string
		owned string
		has   []string
		want  string
	}{
		{"the last of its files is no longer declared", "attributes/rack", []string{"rack"}, "remove /etc/mesos-slave/attributes/rack\nremove /etc/mesos-slave/attributes, if empty"},
		{"there was nothing of it", "", nil, ""},
		{"files of others", "", []string{"rack"}, "remove /etc/mesos-slave/attributes/rack"},
		{"what an editor left", "", []string{".rack.swp"}, "remove /etc/mesos-slave/attributes/.rack.swp"},
		{"what is being written", "", []string{".rack.clusterform-tmp-1"}, ""},
	} {
		in := plan.Input{Owned: &plan.Claim{Kind: "mesos-flags", ID: dir, Data: map[string]string{"files": c.owned}}, Facts: plan.Facts{
			steps.Listing{Path: dir}.Key(): steps.ListingFact{Exists: true}, steps.Listing{Path: dir + "/attributes"}.Key(): listing(c.has...),
		}}
		var ops []string
		for _, o := range s.Diff(in).Ops {
			if r, ok := o.(steps.Remove); ok && r.OnlyEmpty {
				ops = append(ops, "remove "+r.Path+", if empty")
			} else {
				ops = append(ops, o.Describe())
			}
		}
		if got := strings.Join(ops, "\n"); got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

// The plan explains what an operator has set by hand, in each way that the start wrapper accepts
// (bare flags, the prefix no-, names in other case, the old name of a flag), and finds a flag that
// is set twice.
func TestFlagDirNamesWhatOthersSet(t *testing.T) {
	const dir = "/etc/mesos-slave"
	s := FlagDir{Dir: dir, Values: settings.Flags{"switch_user": {Value: "false"}, "max_completed_executors_per_framework": {Value: "10"}},
		Sub: map[string]map[string]string{"attributes": {}},
		Reader: Reader{Of: release.Agent, Version: version.Must(version.NewVersion("1.11.0")),
			Want: map[string]string{"switch_user": "false", "max_completed_executors_per_framework": "10", "port": "5051", "quiet": ""}}}
	for _, c := range []struct {
		name, why, before string
		meant             bool
	}{
		{"?no-switch_user", "becomes --no-switch_user and says the same as switch_user = false, which is declared: the daemon fails to start when a flag is set twice", "false", true},
		{"?switch_user", "becomes --switch_user and says the opposite of switch_user = false, which is declared", "true", true},
		{"?no-quiet", "says the opposite of quiet = true", "false", true},
		{"Switch_User", "becomes --Switch_User=…, but switch_user is declared: the daemon fails to start when a flag is set twice", "(set)", true},
		{"port", "becomes --port=…, but port is declared", "(set)", true},
		{"?strict", "isn't declared and becomes --strict: to keep it, set strict = \"true\" in flags", "true", true},
		{"?no-strict", "to keep it, set strict = \"false\" in flags", "false", true},
		{"gc_delay", "becomes --gc_delay=…: to keep it, set gc_delay = \"…\" in flags", "(set)", true},
		{"?gc_delay", "gc_delay needs a value", "true", false},
		{"?no-logger", "skip logger", "true", true},
		{"work_dir.dpkg-dist", "isn't declared: the daemon would read it as an unknown flag", "(set)", false},
		{".quorum.swp", "isn't declared: the daemon would read it as an unknown flag", "(set)", false},
		{"?no-sense", "an unknown flag", "false", false},
		{"attributes/zone", "the daemon reads it as zone of its attributes", "(set)", true},
	} {
		facts := plan.Facts{steps.Listing{Path: dir}.Key(): steps.ListingFact{Exists: true, Entries: []steps.Entry{{Name: c.name, Kind: steps.Regular}}}}
		if sub, ok := strings.CutPrefix(c.name, "attributes/"); ok {
			facts[steps.Listing{Path: dir}.Key()] = steps.ListingFact{Exists: true}
			facts[steps.Listing{Path: dir + "/attributes"}.Key()] = steps.ListingFact{Exists: true, Entries: []steps.Entry{{Name: sub, Kind: steps.Regular}}}
		}
		has := func(owned *plan.Claim, refuse bool) plan.Change {
			d := s
			d.Refuse = refuse
			return d.Diff(plan.Input{Facts: facts, Owned: owned})
		}
		got := has(nil, false)
		if why := strings.Join(got.Why, "\n"); !strings.Contains(why, dir+"/"+c.name+" ") || !strings.Contains(why, c.why) {
			t.Errorf("%s: the plan says %q, want %q", c.name, why, c.why)
		}
		last := got.Deltas[len(got.Deltas)-1]
		if last.Field != c.name || last.Before != c.before || got.Ops[len(got.Ops)-1].Describe() != "remove "+dir+"/"+c.name {
			t.Errorf("%s: %+v, %s", c.name, last, got.Ops[len(got.Ops)-1].Describe())
		}
		if got := has(nil, true); (got.Refusal != nil) != c.meant || c.meant && (!strings.Contains(got.Problem(), c.why) || len(got.Ops) > 0) {
			t.Errorf("%s: refused with %q", c.name, got.Problem())
		}
		// Files that clusterform wrote itself are always removed.
		mine := &plan.Claim{Kind: "mesos-flags", ID: dir, Data: map[string]string{"files": c.name}}
		if got := has(mine, true); got.Refusal != nil || !strings.Contains(strings.Join(got.Why, ""), c.name+" is no longer declared") {
			t.Errorf("%s of one's own: %q %q", c.name, got.Problem(), got.Why)
		}
	}
	// A name that a flag had, and the one that it has.
	m := Reader{Of: release.Master, Version: version.Must(version.NewVersion("1.4.0")), Want: map[string]string{"agent_ping_timeout": "15secs"}}
	if why, _, meant := m.Undeclared("/etc/mesos-master", "slave_ping_timeout"); !meant || !strings.Contains(why, "but agent_ping_timeout is declared") {
		t.Errorf("the old name of a flag: %q", why)
	}
}

// A new package alone gives a rollback nothing to undo in the directory, also in an adopted one.
func TestSweepIsIncidental(t *testing.T) {
	s := FlagDir{Dir: "/etc/mesos-master", Original: "/var/lib/clusterform/prod/original/flags"}
	ops := s.Diff(plan.Input{Owned: &plan.Claim{Adopted: true}, Changed: []string{"package"},
		Facts: plan.Facts{steps.Listing{Path: s.Dir}.Key(): steps.ListingFact{Exists: true}}}).Ops
	if len(ops) != 2 {
		t.Fatalf("got %v, want a copy and the sweep", ops)
	}
	for _, op := range ops {
		if !plan.TraitsOf(op).Incidental {
			t.Errorf("a rollback would call %q not undone", op.Describe())
		}
	}
}
