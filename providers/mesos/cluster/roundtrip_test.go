package cluster

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/message"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// generator makes valid settings of a version.
type generator struct {
	*rand.Rand
	v *version.Version
}

func (g generator) pick(list []string) string { return list[g.IntN(len(list))] }

// text is one line without blanks at its ends, with all that a shell minds.
func (g generator) text() string {
	const chars = `abcXYZ019._-/:;,=+%@ '"$\` + "`*?(){}[]<>|&!#~"
	n := 1 + g.IntN(12)
	var b strings.Builder
	for range n {
		b.WriteByte(chars[g.IntN(len(chars))])
	}
	return "v" + b.String() + "v"
}

// attribute is a text that agents take for one.
func (g generator) attribute() string {
	for {
		if v := strings.NewReplacer(";", "", ":", "").Replace(g.text()); readable(v) {
			return v
		}
	}
}

func (g generator) value(f release.Flag) (string, bool) {
	if f.Percent || f.Min != "" || f.Max != "" || f.PowerOfTwo {
		return "", false // those have tables of their own
	}
	switch f.Type {
	case release.Bool:
		return g.pick([]string{"true", "false", "1", "0"}), true
	case release.Int:
		return fmt.Sprint(1 + g.IntN(1000)), true
	case release.Float:
		return fmt.Sprintf("0.%d", 1+g.IntN(9)), true
	case release.Duration:
		return release.FormatDuration(time.Duration(1+g.IntN(1000)) * time.Second), true
	case release.Bytes:
		return release.Size(uint64(1+g.IntN(1000)) << 20).String(), true
	case release.Enum:
		return g.pick(f.Values), true
	case release.Path:
		return "/srv/" + fmt.Sprint(g.IntN(100)), true
	case release.PathOrJSON:
		return fmt.Sprintf(`{"n": %d, "s": "a\"b$c"}`, g.IntN(100)), true
	case release.String:
		return g.text(), f.MaxLength == 0
	}
	return "", false
}

// alone are flags whose value must fit that of another one.
var alone = map[string]bool{"role_sorter": true, "framework_sorter": true, "agent_features": true, "perf_duration": true, "perf_interval": true, "nvidia_gpu_devices": true}

// flags draws some flags of a component.
func (g generator) flags(of release.Component) map[string]string {
	out := map[string]string{}
	for _, f := range release.Flags().Of(of, g.v) {
		if alone[f.Name] || g.IntN(4) > 0 {
			continue
		}
		if v, ok := g.value(f); ok && g.stands(of, f.Name, v) {
			out[f.Name] = v
		}
	}
	return out
}

// stands: a daemon starts with this flag alone.
func (g generator) stands(of release.Component, name, value string) bool {
	given := attrtest.Map(1, map[string]string{name: value})
	set, ds := settings.Read(of, given, g.v)
	if len(ds) > 0 {
		return false
	}
	_, ds = settings.Daemon{Of: of, Set: set, Given: given}.Check(attrtest.Map(1, nil), nil, g.v)
	return len(ds) == 0
}

// split takes some flags out, as variables.
func (g generator) split(fs map[string]string, of release.Component) map[string]string {
	env := map[string]string{"LIBPROCESS_ADVERTISE_PORT": fmt.Sprint(1024 + g.IntN(1000)), "NOTE": g.text()}
	for _, n := range slices.Sorted(maps.Keys(fs)) {
		row, _ := release.Flags().Lookup(of, n, g.v)
		if g.IntN(5) == 0 && (!row.Secret || row.Type == release.Path) {
			env["MESOS_"+strings.ToUpper(n)] = fs[n]
			delete(fs, n)
		}
	}
	return env
}

func (g generator) some(list ...string) []string {
	var out []string
	for _, s := range list {
		if g.IntN(2) == 0 {
			out = append(out, s)
		}
	}
	return out
}

// TestWhatIsWrittenIsRead: the files of any valid cluster, read as the start
// wrapper and then the daemons read them, give the same cluster.
func TestWhatIsWrittenIsRead(t *testing.T) {
	versions := []string{"0.24.1", "0.28.3", "1.0.4", "1.4.3", "1.9.0", "1.11.0"}
	taken := 0
	for seed := range uint64(120) {
		g := generator{rand.New(rand.NewPCG(seed, 7)), nil}
		g.v = version.Must(version.NewVersion(g.pick(versions)))
		b := &Block{
			Version: attrtest.Of(1, g.v.Original()), ZK: attrtest.Of(2, providers.PlainText("zk://z1:2181,z2:2181/mesos")),
			Masters: &mastersBlock{Range: attrtest.At(3), Hosts: attrtest.Of(4, providers.Hosts{"m1"})},
			Agents:  []agentsBlock{{Group: "default", Range: attrtest.At(20), Hosts: attrtest.Of(21, providers.Hosts{"a1"})}},
		}
		masters, agents := g.flags(release.Master), g.flags(release.Agent)
		masterEnv, agentEnv := g.split(masters, release.Master), g.split(agents, release.Agent)
		b.Masters.Flags, b.Masters.Environment = attrtest.Map(5, masters), attrtest.Map(6, masterEnv)
		a := &b.Agents[0]
		a.Flags, a.Environment = attrtest.Map(22, agents), attrtest.Map(23, agentEnv)
		attributes := map[string]string{"rack": "r" + fmt.Sprint(g.IntN(9)), "what": g.attribute()}
		resources := map[string]string{"cpus": fmt.Sprint(1 + g.IntN(8)), "mem": fmt.Sprintf("%dGB", 1+g.IntN(8)), "cpus(prod)": "2", "ports": "31000-32000"}
		if g.IntN(4) == 0 {
			attributes["example.com/row"], resources["disk(*)"] = "7", "20GB"
		}
		if g.IntN(4) == 0 && release.SeveralDisks.In(g.v) {
			resources["disk"] = "10GB"
			a.Disks = []diskBlock{{Path: "/data/1", Size: attrtest.Of(27, providers.Size(1<<34))}}
		}
		a.Attributes, a.Resources = attrtest.Map(24, attributes), attrtest.Map(25, resources)
		if iso := g.some("posix/cpu", "posix/mem"); len(iso) > 0 {
			a.Isolators = attrtest.Of(26, providers.StringList(iso))
		}
		in := &providers.Instance{Label: "prod", Addr: "mesos.prod", Range: attrtest.At(1), World: &providers.World{Hosts: map[string]*providers.Host{
			"m1": {Name: "m1", Address: "10.0.0.11"}, "a1": {Name: "a1", Address: "10.0.0.21"},
		}}}
		c, ds := New(in, b)
		if ds.HasErrors() {
			continue // a flag that needs another one, and the like
		}
		taken++
		check := func(d *Daemons, service string, env map[string]string, given map[string]string) {
			t.Helper()
			dir, defaults := c.FlagDir(d, d.Nodes[0]), string(c.RoleDefaults(d, d.Nodes[0]).File.Content)
			want, _ := c.CommandLine(d, d.Nodes[0])
			h := conformance.NewHost()
			put := func(p, content string) { h.Files[p] = conformance.Node{Kind: steps.Regular, Content: content} }
			put(process.DefaultsPath, string(c.DefaultsFile().File.Content))
			put("/etc/default/"+service, defaults)
			put(process.ZooKeeperPath, c.Election.ZK.Reveal()+"\n")
			for _, op := range dir.Diff(plan.Input{Facts: h.Answer(dir.Queries())}).Ops {
				if w, ok := op.(steps.WriteFile); ok {
					put(w.Path, string(w.Content))
				}
			}
			got, ok := settings.Running(steps.ProcessFact{PID: 1, Args: attrtest.Wrap(h, service)})
			if !ok || len(got) != len(attrtest.Wrap(h, service))-1 {
				t.Fatalf("seed %d: a flag is there twice, or none can be read: %q", seed, attrtest.Wrap(h, service))
			}
			for _, name := range []string{"attributes", "resources"} {
				if !reflect.DeepEqual(message.ParsePairs(got[name]), message.ParsePairs(want[name])) {
					t.Errorf("seed %d: %s are %q, want %q", seed, name, got[name], want[name])
				}
				got[name] = want[name]
				if got[name] == "" {
					delete(got, name)
				}
			}
			if !maps.Equal(got, want) {
				t.Errorf("seed %d: the wrapper makes\n%v\nwant\n%v", seed, got, want)
			}
			vars := variables(defaults)
			for n, v := range env {
				if vars[n] != v {
					t.Errorf("seed %d: the variable %s is %q, want %q", seed, n, vars[n], v)
				}
			}
			for n, v := range given { // and the loader of the daemon takes it so
				row, _ := release.Flags().Lookup(d.Of, n, g.v)
				was, err1 := row.Parse(v)
				is, err2 := row.Parse(got[n])
				if err1 != nil || err2 != nil || !reflect.DeepEqual(was, is) {
					t.Errorf("seed %d: %s is read as %v (%v), and was declared as %v (%v)", seed, n, is, err2, was, err1)
				}
			}
		}
		m, a1 := &c.Masters.Daemons, &c.Groups[0].Daemons
		check(m, "mesos-master", masterEnv, masters)
		check(a1, "mesos-slave", agentEnv, agents)
	}
	if taken < 60 {
		t.Errorf("only %d of 120 were valid clusters: the generator is at fault", taken)
	}
}

// variables reads assignments as a shell does: between single quotes all is as
// it stands, and \' is a quote.
func variables(text string) map[string]string {
	out := map[string]string{}
	for line := range strings.SplitSeq(text, "\n") {
		name, value, ok := strings.Cut(line, "=")
		if !ok || strings.HasPrefix(name, "#") {
			continue
		}
		parts := strings.Split(value, `'\''`)
		for i := range parts {
			parts[i] = strings.Trim(parts[i], "'")
		}
		out[name] = strings.Join(parts, "'")
	}
	return out
}
