package framework

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/zookeeper"
	"github.com/clusterform/clusterform/steps"
)

// secretPart is the part of an instance that has its secret for the masters.
const secretPart = "mesos_secret"

// resources describes one instance.
func (f *Framework) resources(in *providers.Instance, i Instance) []*plan.Resource {
	host := i.Host.Name
	d := daemon.New(in, host, i.prefix(), string(in.Addr), f.Name)
	d.Version = f.Version.Original()
	library := d.Fork(i.prefix(), d.Group, "")
	f.install(d)
	libraries := f.bringLibrary(d, library)

	files, makers := f.Files(i), map[string][]string{} // keys of what makes a directory, by its path
	if f.directory() {
		dir := linux.Directory{Path: f.Directory, Exclusive: true, RemoveUnknown: true}
		for _, x := range files {
			if path.Dir(x.Path) == f.Directory {
				dir.Entries = append(dir.Entries, path.Base(x.Path))
			}
		}
		makers[f.Directory] = []string{d.Settings("flags", dir).Key()}
	}
	var etc []string // makes the directory of the other files, and removes it after them
	for _, x := range files {
		r := d.Settings(x.sub, x.File, makers[path.Dir(x.Path)]...)
		if x.Path == f.EnvironmentPath() || f.directory() && x.Path == f.Directory+"/mesos_role" {
			r.Refuse(f.refusePast, f.asksPast()...)
		}
		if x.Path == f.SecretsPath() {
			etc = []string{r.Key()}
		}
	}
	if f.backups != "" {
		d.Settings("backups", linux.Directory{Path: f.backups, Mode: 0o700, Owner: f.user(), Group: f.user()})
	}
	own := map[string]linux.File{}
	if f.Mesos != nil {
		_, own = f.Mesos.TLS(f.tlsDir(), f.user())
		if c, signed := f.Mesos.Certificate(f.tlsDir(), f.user(), host, host, i.ip, i.address, i.hostname); signed {
			r := d.Add("certificate", c, slices.Concat(d.Needs, etc)...)
			r.Words.Explain = c.ExplainAs(ofMesos(""))
			d.Reads(r.Key(), c.Path, c.Authorities)
		}
	}
	if f.secret {
		own[secretPart] = linux.File{Path: f.secretPath(), Secret: f.password, Mode: 0o400,
			Owner: f.user(), Group: f.user(), Parents: true}
	}
	maps.Copy(own, f.trusted)
	if f.pluginConf != nil {
		own["plugin_conf"] = *f.pluginConf
		makers[f.pluginDir()] = []string{d.Settings("plugins", f.pluginDirectory(), etc...).Key()}
		for name, x := range f.plugins {
			own[plugin(name)] = x
		}
	}
	for _, name := range slices.Sorted(maps.Keys(own)) {
		r := d.Settings(name, own[name], slices.Concat(makers[path.Dir(own[name].Path)], etc)...)
		if name == secretPart {
			r.Words.Explain = daemon.ExplainCredential("credential", f.principal)
		} else if strings.HasPrefix(name, "ssl_") {
			r.Words.Explain = daemon.ExplainFile(ofMesos(name))
		}
	}
	if f.ca != nil {
		c := f.certificate(i)
		d.Add(httpsPart, c, slices.Concat(d.Needs, etc)...).Words.Explain = c.ExplainAs("tls.")
	}
	if store := f.stores[host]; store != nil {
		d.Reads(store.Resource, store.Path)
	}
	if !f.directory() {
		d.QuietDropIn("restart_delay", f.restartDelay())
		f.filterLog(d, etc)
		d.Service.WithoutSystemd = f.withoutSystemd
	}
	d.Service.Role, d.Service.Exits, d.Service.Access = Role{f, i}, true, f.access
	if f.clients != nil {
		d.Service.Caches = f.clients.Group
	}
	d.Service.Scheduler = &f.Scheduler
	d.Service.Peers = f.peers()
	service := d.Run("service", libraries...)
	f.account(i, d.Resources(), service)
	releaseLibrary(d, service)
	if f.variables["LIBPROCESS_IP"] == "" {
		daemon.RequireAddress(service, i.address)
	}
	if f.Key != nil {
		d.Seal(f.seal(in), f.Ready())
	}
	g := d.Gate("gate", gate{f, i}, f.Ready())
	if f.Mesos != nil {
		service.Needs = append(service.Needs, f.Mesos.Restarted)
		g.Triggers = append(g.Triggers, f.Mesos.Restarted)
	}
	if f.StartTask != nil {
		d.Gate("test", trial{f, i}, f.Ready(), g.Key()).Trial = true
	}
	return d.Resources()
}

// peers lists the files that may have the addresses of ZooKeeper.
func (f *Framework) peers() daemon.Peers {
	files := []string{f.EnvironmentPath(), f.SecretsPath(), f.UnitPath()}
	if f.Directory != "" {
		files = append(files, f.Directory+"/zk", f.Directory+"/master")
	}
	return zookeeper.Peers(files, f.zk.Reveal(), f.Flags["master"].Value)
}

// restartDelay overrides the minute that the packages' unit waits after an exit. Instances exit
// whenever ZooKeeper or the leading master restarts, and nobody replaces tasks until they are back.
// The setting has a file of its own, because it needs no restart.
func (s *Software) restartDelay() linux.File {
	text := made + "[Service]\nRestartSec=5\n"
	return linux.File{Path: s.RestartDelayPath(), Content: []byte(text), Mode: 0o644, Parents: true}
}

func (f *Framework) withoutSystemd(sys steps.SystemFact) string {
	return fmt.Sprintf("%s %s is started by systemd, which this host doesn't have (its service manager is %s).",
		f.Title, f.Version, sys.Init)
}
