package marathon

import (
	"fmt"
	"strings"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/framework"
	"github.com/clusterform/clusterform/steps"
)

// marathon is an expanded block.
type marathon struct {
	*framework.Framework
	former string // role that is given up, "" for none
	logins []providers.Login
}

func expand(in *providers.Instance, b *Block) (providers.Expansion, diag.List) {
	f, ds := newMarathon(in, b)
	if ds.HasErrors() {
		return providers.Expansion{}, ds
	}
	ds = append(ds, f.Tenant.Check(in.Range)...)
	hosts, api := f.Hosts(), f.Asked()
	api.Proxied = true
	if f.Mesos != nil && f.Mesos.TestsTasks() {
		f.StartTask = testApp{api}.ops()
	}
	x := f.Expand(in)
	x.Logins = f.logins
	x.Handle = &Handle{Name: string(in.Addr), API: f.Asked(), Hosts: hosts, Version: f.Version, Role: f.Role,
		Ready: f.Ready(), Mesos: f.Mesos, Describe: f.Describe, Features: f.Flags["enable_features"].Value,
		DefaultNetwork: f.Flags["default_network_name"].Value, Bridge: f.Flags["mesos_bridge_name"].Value,
		VariablePrefix: f.Flags["env_vars_prefix"].Value, Scheduler: &f.Scheduler, Tenant: f.Tenant}
	if f.former != "" && f.former != f.Role {
		r := in.Resource("role", hosts[0], newRole{api: api, role: f.Role})
		r.Words.Verb, r.Words.Explain = "give the apps the role", explainRole(in.Addr)
		r.Via, r.In = hosts[1:], []string{f.Ready()}
		for _, other := range x.Resources {
			if other.Gate {
				r.Needs = append(r.Needs, other.Key())
			}
		}
		x.Resources = append(x.Resources, r)
	}
	return x, ds
}

func newMarathon(in *providers.Instance, b *Block) (*marathon, diag.List) {
	f, ds := framework.New(in, b, software)
	m := &marathon{Framework: f, former: b.FormerRole.V}
	if ds.HasErrors() {
		return m, ds
	}
	f.API.Credentials = f.PasswordPath()
	f.Migrates, f.Older, f.Former = m.migrates, m.older, m.refuseChange
	login := b.Auth
	if login == nil && f.Key != nil && !f.HasAuthenticator {
		if in.World.LacksSecret {
			ds = append(ds, diag.Errorf(in.Range, "Login is unknown", "The login of %s comes from the secret of its "+
				"configuration. Set that variable in the configuration block, or give Marathon a login block, whose "+
				"password you can share instead.", in.Addr)...)
		}
		login = &authBlock{}
		login.User.V, login.Password.V = "admin", f.Key.Password("admin")
	}
	return m, append(ds, m.basicAuth(login)...)
}

func (m *marathon) basicAuth(a *authBlock) diag.List {
	if a == nil {
		return nil
	}
	user, password := a.User.V, a.Password.V.Reveal()
	for _, x := range []struct {
		name, value string
		at          diag.Range
	}{{"user", user, a.User.At}, {"password", password, a.Password.At}} {
		if x.value == "" || strings.ContainsAny(x.value, ":\n\r\x00") {
			return diag.Errorf(x.at, "Unusable "+x.name, "Marathon joins user and password with a colon, and rejects every login if either contains one. The %s must be one line without a colon, and not empty.", x.name)
		}
	}
	m.Flags["http_credentials"] = framework.Flag{Value: fmt.Sprintf("%s:%s", user, password), Secret: true}
	m.API.Authorization = steps.Basic(user, a.Password.V)
	m.logins = []providers.Login{m.Login(user, a.Password.V)}
	return nil
}
