// Package survey recognises running Mesos clusters. It reads the command line and the variables of each
// daemon's process, whatever started it, and the files that these refer to, and
// turns them into the arguments of a mesos block. It is the inverse of package cluster. Plain attributes follow from
// the schema; a nested block needs a function here. Without one its flags stay in flags, which also works.
//
// Everything is a pure function of facts. Start reading at find, then masters.go and agents.go;
// process.go and daemon.go read the settings of daemons.
package survey

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	version "github.com/hashicorp/go-version"
	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/source"
	"github.com/clusterform/clusterform/providers/zookeeper"
	"github.com/clusterform/clusterform/steps"
)

// Clusters recognises the block mesos.
var Clusters = &providers.Recognise{Ask: ask, AskLast: askMasters, Find: find}

func ask(s *providers.Survey, host string) []plan.Query {
	f := s.Facts[host]
	qs := slices.Concat(source.AskFamily(), askRunning(f), askEngine(), []plan.Query{text(process.ZooKeeperPath)})
	daemons, _ := daemonsOn(host, f)
	for _, d := range daemons {
		qs = append(qs, d.queries()...)
	}
	return qs
}

// text asks for a file with settings.
func text(path string) steps.File { return steps.File{Path: path, Content: 256 << 10} }

// content returns the content of a file; "" if there is none.
func content(f plan.Facts, path string) string {
	have, _ := text(path).In(f)
	return string(have.Content)
}

// running is a cluster that was found.
type running struct {
	s       *providers.Survey
	version *version.Version
	masters []*liveDaemon
	agents  []*liveDaemon
	known   []credential // to the masters
	places  []string     // where its daemons meet
	notes   []string
}

// clusters returns the running daemons by the masters that they belong to. Masters come first: an
// agent that names only some servers of ZooKeeper, or one master, finds its cluster then.
func clusters(s *providers.Survey) (out []*running) {
	var all []*liveDaemon
	for _, host := range slices.Sorted(maps.Keys(s.Facts)) {
		daemons, _ := daemonsOn(host, s.Facts[host])
		all = append(all, daemons...)
	}
	slices.SortStableFunc(all, func(a, b *liveDaemon) int { return cmp.Compare(b.of, a.of) })
	for _, d := range all {
		places := d.meets(s)
		at := slices.IndexFunc(out, func(c *running) bool {
			return slices.ContainsFunc(places, func(p string) bool { return slices.Contains(c.places, p) })
		})
		if at < 0 {
			at, out = len(out), append(out, &running{s: s})
		}
		c := out[at]
		if c.places = providers.SortedSet(append(c.places, places...)); d.of == release.Master {
			c.masters = append(c.masters, d)
		} else {
			c.agents = append(c.agents, d)
		}
	}
	return out
}

func find(s *providers.Survey) (out []providers.Found) {
	for host, f := range s.Facts {
		if _, unowned := daemonsOn(host, f); len(unowned) > 0 {
			s.Unclear[host] = strings.Join(unowned, "; ")
		}
	}
	labels := map[string]bool{}
	for _, c := range clusters(s) {
		if len(c.masters) == 0 {
			for _, a := range c.agents {
				s.Unclear[a.host] = "the masters at " + withoutLogin(a.masters) + " aren't among the hosts"
			}
			continue
		}
		out = append(out, c.block(labels))
	}
	return out
}

func withoutLogin(address string) string { return address[strings.LastIndex(address, "@")+1:] }

// label matches names that a block can have as its label.
var label = lazy.Compile(`^[A-Za-z][A-Za-z0-9_-]*$`)

// block makes the mesos block of a cluster. Flags for which there are arguments become these; the
// rest stays in flags.
func (c *running) block(labels map[string]bool) (found providers.Found) {
	first, api := c.masters[0], c.api()
	name := first.flags["cluster"]
	own := name
	if !label.MatchString(own) {
		own = "main"
	}
	for n := 2; labels[own]; n++ {
		own = fmt.Sprintf("main%d", n)
	}
	labels[own] = true
	found.Labels = []string{own}
	b := &found.Body
	c.versions(b)
	for _, d := range c.all() {
		d.complete(c.s)
		d.makeDeclarable(c.version)
		if d.foreign() && !slices.Contains(d.startFiles(), process.DefaultsPath) {
			files := strings.Join(slices.Concat(d.unitFiles(), d.startFiles()), ", ")
			d.note("got its flags from " + files + "; from its next restart on, it gets those of this block")
		}
		d.source = source.RecognisedOn(c.s, "mesos", d.host)
	}
	if first.source != "" {
		b.Set("source", providers.RefTo(first.source), "")
	} else {
		c.notes = append(c.notes, "adopt found no repository with Mesos packages on these hosts. Before you add a host, declare where they come from: source = package_source.NAME.")
	}
	c.election(b)
	if name != own {
		b.SetText("cluster", name, first.at("cluster"))
	}
	c.shared(b)
	c.access(b)
	c.master(b)
	c.groups(b)
	c.addresses(b)
	c.keeps(b, api)
	found.Notes, found.Handle = append(c.notes, c.daemonNotes()...), &Handle{Masters: first.masters}
	return found
}

// daemonNotes are the notes of all daemons, each once with its hosts.
func (c *running) daemonNotes() (out []string) {
	for _, list := range [][]*liveDaemon{c.masters, c.agents} {
		hosts := map[string][]string{}
		for _, d := range list {
			for _, n := range d.notes {
				hosts[n] = append(hosts[n], d.host)
			}
		}
		for _, n := range slices.Sorted(maps.Keys(hosts)) {
			out = append(out, fmt.Sprintf("On %s, the %s %s.", strings.Join(hosts[n], ", "), list[0].of, n))
		}
	}
	return out
}

// versions sets the version of the first master, with its release if all run the same one of ClusterD.
func (c *running) versions(b *providers.Body) {
	c.version = c.masters[0].runs(c.s)
	declared, same := c.version.Core().String(), true
	for _, d := range c.all()[1:] {
		if name := release.Name(d.runs(c.s)); name != release.Name(c.version) {
			same = false
			d.note("runs " + name + ", unlike the first master")
		}
	}
	if r, _ := release.OfClusterD(c.version); same && r != "" {
		declared += "-" + string(r)
	}
	b.SetText("version", declared, "")
}

// runs is the version of a daemon. Only its package tells the release of ClusterD.
func (d *liveDaemon) runs(s *providers.Survey) *version.Version {
	name, installed := source.InstalledMesos(d.facts)
	if source.FamilyOf("", name, installed) == source.ClusterD {
		return release.ClusterD(release.ClusterDRelease(installed))
	}
	own, _ := d.endpoint(s, "/version").Decode[struct{ Version string }](d.facts) // nothing where it didn't answer
	v, err := version.NewVersion(linux.UpstreamVersion(cmp.Or(own.Version, installed)))
	if err != nil {
		d.note("doesn't report its version; 1.11.0 is a guess")
		return version.Must(version.NewVersion("1.11.0"))
	}
	return v
}

// Handle is what other kinds want to know of a cluster that was found.
type Handle struct {
	Masters string // how frameworks find the leading one: zk://… or host:port
}

// election is how masters and agents find each other.
func (c *running) election(b *providers.Body) {
	first := c.masters[0]
	if first.zk == "" {
		b.Set("standalone", cty.True, "")
		return
	}
	// A master may find ZooKeeper on its own host, where agents don't.
	if i := slices.IndexFunc(c.all(), func(d *liveDaemon) bool { return d.zk != "" && !isLocal(d.zk) }); i >= 0 {
		first = c.all()[i]
	}
	for _, d := range c.all() {
		if d.masters != first.zk {
			d.note("finds the masters at " + withoutLogin(d.masters) + " until its next restart")
		}
	}
	at := first.at("zk")
	for _, z := range c.s.Found("zookeeper") {
		h, _ := z.Handle.(*zookeeper.Handle)
		if path, ok := strings.CutPrefix(first.zk, h.URL("")); ok && strings.HasPrefix(path, "/") {
			b.Set("zookeeper", providers.RefTo(z.Address()), "")
			b.SetText("zk_path", path, at)
			return
		}
	}
	v := cty.StringVal(first.zk)
	if strings.Contains(first.zk, "@") {
		v = v.Mark(providers.SensitiveMark)
	}
	b.Set("zk", v, at)
}

// usualLimit is the default of ulimit.
const usualLimit = "-n 8192"

// shared are the settings that all daemons have in common.
func (c *running) shared(b *providers.Body) {
	dir, limits := "", []string{}
	for _, d := range c.all() {
		dir, limits = cmp.Or(dir, d.flags["log_dir"]), append(limits, d.variable("ULIMIT"))
		if own := d.take("log_dir"); own == "" {
			d.note("has no log_dir; it gets one at its next restart")
		} else if own != dir {
			d.note("logs to " + own + " until its next restart: a cluster has one log_dir")
		}
		if slices.Contains(namesIn(d.facts, d.dir), "?no-logger") {
			b.Set("syslog", cty.False, "")
		}
	}
	b.SetText("log_dir", dir, "")
	if limits = providers.SortedSet(limits); len(limits) > 1 {
		c.notes = append(c.notes, "The daemons run with different limits ("+strings.Join(limits, ", ")+"), and a "+
			"cluster has one ulimit. With an empty one, each gets the limit of its service at its next restart.")
		limits = []string{""}
	}
	if limits[0] != usualLimit {
		b.Set("ulimit", cty.StringVal(limits[0]), "")
	}
}

func (c *running) all() []*liveDaemon { return slices.Concat(c.masters, c.agents) }

// addresses sets the addresses and names of single hosts, where they aren't the block's defaults.
func (c *running) addresses(b *providers.Body) {
	ips, names := map[string]string{}, map[string]string{}
	for _, d := range c.all() {
		ip, named, _ := c.s.IPv4(c.s.Hosts[d.host].Address)
		usual := cmp.Or(d.ip, ip)
		if d.ip != "" && d.ip != ip {
			ips[d.host] = d.ip
		} else if named {
			usual = c.s.Hosts[d.host].Address
		}
		if d.hostname != "" && d.hostname != usual {
			names[d.host] = d.hostname
		}
	}
	if both := slices.Compact(slices.Sorted(slices.Values(hostsOf(c.all())))); len(both) < len(c.all()) {
		b.Set("allow_colocated", cty.True, "")
	}
	b.SetMap("addresses", ips, "")
	b.SetMap("hostnames", names, "")
}
