package framework

import (
	"bytes"
	"slices"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/tls"
	"github.com/clusterform/clusterform/steps"
)

// With the secret, the API speaks HTTPS on its usual port, so that clients which try both keep working. Instances have
// one login for ZooKeeper and one CA, and can't work beside others with former ones. So they change these together.

func (s *Software) httpsFile(name string) string { return s.etc("https/" + name) }

// closedTLS makes the keystores of the secret, and returns the tls block that serves them.
func (f *Framework) closedTLS(in *providers.Instance) *TLS {
	f.ca = tls.Derived(f.Key, f.Title+" CA")
	f.ca.AtOnce, f.stores = true, map[string]*tls.Store{}
	for _, i := range f.Instances {
		key := plan.Key(in.Addr+plan.Addr("."+i.prefix()+httpsPart), i.Host.Name)
		f.stores[i.Host.Name] = &tls.Store{Keystore: *f.certificate(i).Keystore, Resource: key,
			Authority: f.ca.Certificate}
	}
	return &TLS{}
}

const httpsPart = "https"

func (f *Framework) certificate(i Instance) tls.Certificate {
	c := f.ca.Issued(i.Host.Name).For(i.Host.Name, i.ip, i.address, i.hostname).
		WithKeystore(f.httpsFile("server.jks"), f.Key.Password("keystore"))
	c.Path, c.KeyPath, c.Authorities = f.httpsFile("cert.pem"), f.httpsFile("key.pem"), f.httpsFile("ca.pem")
	c.Parents = true
	return c
}

// Asked returns the API as clusterform asks it: also while the instances have yet to change to the secret's HTTPS.
func (f *Framework) Asked() steps.API {
	api := f.API
	if f.Key != nil {
		api.Servers = providers.Map(api.Servers, func(s steps.Server) steps.Server {
			s.URL = strings.Replace(s.URL, "https://", "http://", 1) // TLS is tried first; see steps.TLS
			return s
		})
	}
	return api
}

// Login returns the login of an operator.
func (f *Framework) Login(user string, password secret.Text) providers.Login {
	return providers.Login{Server: f.API.Servers[0].URL, User: user, Password: password, CA: f.API.TLS.CA}
}

func (f *Framework) newAccess(in *providers.Instance, b *Block) *daemon.Access {
	a := daemon.NewAccess(in, b.Open, f.Key != nil, f.Name, f.Hosts())
	if !f.HasLogin {
		a.Remedy = f.Title + " has no login, and runs the commands of whoever reaches it. Keep strangers and tasks " +
			"from its port, and add to this block: open = true"
	}
	a.Probes = func() []daemon.Probe {
		return providers.Map(f.Instances, func(i Instance) daemon.Probe { return daemon.ReadProbe(f.info(i)) })
	}
	return a
}

func (f *Framework) seal(in *providers.Instance) daemon.Seal {
	return daemon.Seal{Path: f.etc("seal"), Key: f.Key, Title: f.Addr, Hosts: f.Hosts(), Ports: []int{f.port},
		Known: daemon.DeclaredAddresses(in.World)}
}

func loginOf(zk string) string { return zk[:strings.LastIndex(zk, "@")+1] }

// hasKeys reports whether the files of an instance have the declared login for ZooKeeper, and the declared CA.
func (f *Framework) hasKeys(facts plan.Facts) bool {
	const password = "ssl_keystore_password"
	was := f.past(facts)
	ca, _ := f.trustedCA().In(facts)
	return (f.tenant == nil || loginOf(was["zk"]) == loginOf(f.zk.Reveal())) &&
		(!f.sharesCA() || f.directory() || was[password] == f.Flags[password].Value) &&
		(f.trusted == nil || bytes.Equal(ca.Content, f.trusted["ca"].Content))
}

// sharesCA reports whether the instances trust each other by a CA that clusterform gives them.
func (f *Framework) sharesCA() bool { return f.ca != nil || f.trusted != nil }

func (s *Software) trustedCA() steps.File { return pastFile(s.etc("trusted.pem")) }

// runsWithOtherKeys reports whether an instance must stop before any starts with the declared files.
func (f *Framework) runsWithOtherKeys(facts plan.Facts) bool {
	service, _ := steps.Service{Name: f.Name}.In(facts)
	file, _ := pastFile(f.SecretsPath()).In(facts)
	ca, _ := f.trustedCA().In(facts)
	return (f.tenant != nil || f.sharesCA()) && service.Running() && (!f.hasKeys(facts) ||
		linux.Later(file.ModTime, service.StartedAt) || linux.Later(ca.ModTime, service.StartedAt))
}

// betweenKeys reports whether a run was interrupted while the instances got other keys. One that exits may then be locked
// out of ZooKeeper until its own step.
func (f *Framework) betweenKeys(lanes map[string]plan.Facts) bool {
	return f.tenant != nil &&
		slices.ContainsFunc(f.Hosts(), func(h string) bool { return f.runsWithOtherKeys(lanes[h]) }) &&
		slices.ContainsFunc(f.Hosts(), func(h string) bool { return f.hasKeys(lanes[h]) })
}

// ownPath makes an instance take its nodes in ZooKeeper before it starts, unless another one works with them. Each
// does so after its own stop, so the last one finds all that the former leader has written.
func (s Role) ownPath(c *plan.Change, in plan.Input) {
	f := s.f
	rewritten := slices.ContainsFunc(in.Changed, func(key string) bool {
		return strings.HasSuffix(key, ".secrets@"+s.i.Host.Name) || strings.HasSuffix(key, ".ca@"+s.i.Host.Name) ||
			strings.Contains(key, `.flag["zk"]@`)
	})
	if !daemon.Starts(c.Ops) || in.Rollback || !f.hasKeys(in.Facts) && !rewritten {
		return // a restore starts it with the files that it has
	}
	other := func(host string) bool { return f.runsWithOtherKeys(in.Lanes[host]) }
	together := slices.ContainsFunc(f.Hosts(), other)
	if together {
		c.Final, c.Fixed = true, true
		c.Notes = append(c.Notes, "all instances stop together, because they share their logins. Tasks keep running")
	}
	works := func(host string) bool { return f.active(in.Lanes[host]) }
	if f.tenant == nil || !together && !isRestored(in) && slices.ContainsFunc(f.Hosts(), works) {
		return
	}
	at := max(0, daemon.Stops(c.Ops))
	c.Ops = slices.Insert(c.Ops, at, plan.Operation(steps.ServiceDo{Name: f.Name, Verb: steps.Stop}), f.tenant.OwnAll())
}

// isRestored reports whether a service starts after a restore, which has stopped all instances.
func isRestored(in plan.Input) bool {
	return slices.ContainsFunc(in.Changed, func(key string) bool { return strings.Contains(key, ".restore.") })
}

// binds returns the flags with which an instance listens only on its address; none for all addresses.
func (f *Framework) binds(i Instance) (flags []string) {
	if i.ip == "" || i.Host.Private == "" && f.Key == nil {
		return nil
	}
	for _, name := range []string{"http_address", "https_address"} {
		_, byHand := f.Flags[f.flag(name)]
		_, found := f.Table().Lookup(f.Component, f.flag(name), f.Version)
		if !byHand && found.Accepted() && (name == "http_address" || f.stores != nil) {
			flags = append(flags, name)
		}
	}
	return flags
}
