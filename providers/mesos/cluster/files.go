package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/mesos/amount"
	"github.com/clusterform/clusterform/providers/mesos/process"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// ulimits are arguments that ulimit takes.
var ulimits = lazy.Compile(`^-[HS]?[a-zA-Z] (\d+|unlimited|hard|soft)( -[HS]?[a-zA-Z] (\d+|unlimited|hard|soft))*$`)

func checkUlimit(a providers.Attr[string]) diag.List {
	if a.Set && a.V != "" && !ulimits.MatchString(a.V) {
		return diag.Errorf(a.At, "Not arguments of ulimit", "The start wrapper passes this to ulimit, and exits when ulimit fails. Write arguments like \"-n 8192\"; this is %q.", a.V)
	}
	return nil
}

// checkSyslog: before 2016-05 the start wrapper of the packages didn't replace itself with a daemon
// that it ran without logger. A stop then ends only the wrapper, and the next agent finds its port
// in use.
func (c *Cluster) checkSyslog(b *Block) diag.List {
	wraps := slices.ContainsFunc(c.origins(), func(o process.Origin) bool { return !o.OwnUnits() })
	if !c.noLogger || !wraps || release.WrapperEnds.In(c.Version) {
		return nil
	}
	return diag.Errorf(b.Syslog.At, "Output of a later version", "With syslog = false, the start wrapper in packages of Mesos before %s doesn't end the daemon when the service stops. Remove syslog with Mesos %s.", release.WrapperEnds, c.Version)
}

// SharedFiles returns the files that both daemons of a host read.
func (c *Cluster) SharedFiles() []process.NamedFile {
	zk := linux.File{Path: process.ZooKeeperPath, Content: []byte(c.Election.ZK.Reveal() + "\n"), Parents: true}
	if c.Election.ZK.Sensitive {
		// Mesos keeps a line break at the end of a value that it reads from a file, so this file
		// has none.
		zk = linux.File{Path: process.ZooKeeperPath, Secret: secret.New(c.Election.ZK.Reveal()), Mode: 0o600, Parents: true}
	}
	files := []process.NamedFile{{Name: "zk", File: zk}}
	if c.Election.Standalone {
		files = nil
	}
	return append(append(files, c.DefaultsFile()), c.tlsFiles()...)
}

// DefaultsFile is /etc/default/mesos, which the wrapper sources for both daemons.
func (c *Cluster) DefaultsFile() process.NamedFile {
	var b strings.Builder
	b.WriteString(process.MadeHere)
	fmt.Fprintf(&b, "LOGS=%s\nULIMIT=%q\n", c.LogDir, c.ulimit)
	for _, s := range c.tlsSettings() {
		fmt.Fprintf(&b, "%s=%s\n", s.name, s.value)
	}
	if c.checksSenders {
		b.WriteString(sameAddress + "=true\n")
	}
	return process.NamedFile{Name: "defaults", File: linux.File{Path: process.DefaultsPath, Content: []byte(b.String())}}
}

// RoleDefaults is the file that the wrapper sources for one of the daemons on a host.
func (c *Cluster) RoleDefaults(d *Daemons, n Node) process.NamedFile {
	l := d.From.Layout()
	name, path, text := "master_defaults", l.MasterDefault, fmt.Sprintf("PORT=%d\n", n.Port)
	switch {
	case d.Of == release.Agent && c.Election.Standalone:
		name, path, text = "agent_defaults", l.AgentDefault, "MASTER="+c.leading()+"\n"
	case d.Of == release.Agent:
		name, path, text = "agent_defaults", l.AgentDefault, "MASTER="+c.Election.setting()+"\n"
	case !c.Election.Standalone:
		zk, _ := c.Election.ofMasters()
		text += "ZK=" + zk + "\n"
	}
	if d.Of == release.Agent && c.TLS.On && c.TLS.ExecutorsHaveOwnKey() {
		text += c.tlsPrefix() + "CA_DIR=" + executorsDir + "\n"
	}
	for _, k := range slices.Sorted(maps.Keys(d.environment)) {
		text += k + "=" + steps.Quote(d.environment[k]) + "\n"
	}
	return process.NamedFile{Name: name, File: linux.File{Path: path, Content: []byte(process.MadeHere + text)}}
}

// FlagDir is the flag directory of a daemon.
func (c *Cluster) FlagDir(d *Daemons, n Node) process.FlagDir {
	out := c.flagDir(d, n)
	want, _ := c.CommandLine(d, n)
	out.Reader = process.Reader{Of: d.Of, Version: d.Version, Want: want, Refuse: c.refuseUndeclared}
	return out
}

func (c *Cluster) flagDir(d *Daemons, n Node) process.FlagDir {
	l := d.From.Layout()
	out := process.FlagDir{Dir: l.MasterDir, Values: settings.Flags{"ip": {Value: n.IP}, "hostname": {Value: n.Hostname}}, Family: d.From.Family(), Notes: d.notes}
	if d.Of == release.Agent {
		out.Dir, out.Sub = l.AgentDir, map[string]map[string]string{}
	}
	for name, p := range d.pairs {
		if out.Sub[name] = p.files; p.text != "" {
			out.Sub[name] = nil
			out.Values.Set(name, p.text)
		}
	}
	maps.Copy(out.Values, d.Flags)
	maps.Copy(out.Values, d.own[n.Host.Name])
	if c.noLogger && !d.From.OwnUnits() {
		// This isn't a flag. Only the start wrapper of packages knows it: the one that clusterform
		// writes has no logger, and would make a flag of it.
		out.Values.Set("?no-logger", "")
	}
	return out
}

// CommandLine returns all flags that a daemon is started with, as the wrapper makes them, and which
// of them are secret.
func (c *Cluster) CommandLine(d *Daemons, n Node) (want map[string]string, secrets map[string]bool) {
	dir := c.flagDir(d, n)
	want, secrets = values(dir.Values)
	want["log_dir"] = c.LogDir
	for name, m := range dir.Sub {
		if text := joined(m); text != "" {
			want[name] = text
		}
	}
	switch {
	case d.Of == release.Agent:
		want["master"] = c.leading()
		return want, secrets
	case !c.Election.Standalone:
		_, want["zk"] = c.Election.ofMasters()
	}
	want["port"] = fmt.Sprint(n.Port)
	return want, secrets
}

// Values are the flags that all have, by name.
func (d *Daemons) Values() map[string]string {
	out, _ := values(d.Flags)
	return out
}

func values(f settings.Flags) (map[string]string, map[string]bool) {
	want, secrets := map[string]string{}, map[string]bool{}
	for k, v := range f {
		if strings.HasPrefix(k, "?") {
			continue // for the start wrapper
		}
		want[strings.ToLower(k)] = v.Value
		if v.Secret {
			secrets[strings.ToLower(k)] = true
		}
	}
	return want, secrets
}

// Preflight is what a daemon needs of its host.
func (c *Cluster) Preflight(d *Daemons, n Node) *process.Preflight {
	want, _ := c.CommandLine(d, n)
	p := &process.Preflight{
		Version: d.Version, Of: d.Of, IP: n.IP, Port: n.Port, Want: want,
		Files: process.HostFiles(d.Of, want, c.Version),
		Plain: c.withoutTLS(d.From), Trust: c.byTrustStore(d),
	}
	for _, f := range d.Files {
		maps.DeleteFunc(p.Files, func(_, path string) bool { return path == f.File.Path })
	}
	for _, g := range c.Groups {
		if d != &g.Daemons {
			continue
		}
		p.Engine, p.Added, p.Ephemeral = g.Engine != nil, g.companions, amount.Parse(g.resources["ephemeral_ports"]).Ranges
		p.PullTimeout, p.Store = g.pullTimeout, g.ImageStore()
		p.OwnDockerAPI = inImage(g.From) || g.asksOldAPI()
		for _, disk := range g.disks {
			if disk.Kind.V != "path" {
				p.Mounts = append(p.Mounts, disk.Path)
			}
		}
	}
	return p
}
