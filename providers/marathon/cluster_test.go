package marathon

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
	"github.com/clusterform/clusterform/steps"
)

// cluster is mesos.prod with one master on m1.
func cluster(inner ...string) string {
	return nestedBlock("mesos", "prod", args{"version": str("1.11.0"), "zk": hidden("zk://u:sesame-zk@10.0.0.9:2181/mesos")}, append(inner, nestedBlock("masters", "", args{"hosts": "host.m1"}))...)
}

func credential(name string) string {
	return nestedBlock("credential", name, args{"secret": hidden("sesame-" + name)})
}

// The mesos block provides the address of the masters, the secret of the principal,
// certificates, and the package with libmesos for hosts that lack it.
func TestCluster(t *testing.T) {
	certificate, key := attrtest.SignsItself("x")
	_, resources := good(t, 2, cluster(credential("marathon"), nestedBlock("ssl", "", args{"certificate": str(certificate), "key": hidden(key)})),
		block(2, "1.10.26", args{"mesos": "mesos.prod", "credential": str("marathon")}))
	files := map[string]linux.File{} // on m2
	keys := map[plan.Addr]bool{}
	for _, r := range resources {
		if f, ok := r.Spec.(linux.File); ok && r.Lane == "m2" {
			files[f.Path] = f
		}
		keys[r.Addr] = true
	}
	if f := files["/etc/marathon/mesos-secret"]; f.Secret.Reveal() != "sesame-marathon" || f.Owner != "marathon" || f.Mode != 0o400 {
		t.Errorf("the secret is %+v", f)
	}
	if f := files["/etc/marathon/ssl/key.pem"]; f.Secret.Reveal() != key || f.Owner != "marathon" || string(files["/etc/marathon/ssl/cert.pem"].Content) != certificate {
		t.Errorf("certificate and key are %+v", f)
	}
	hidden, shown := files[software.SecretsPath()], string(files[software.EnvironmentPath()].Content)
	if !strings.Contains(hidden.Secret.Reveal(), `MARATHON_ZK="zk://u:sesame-zk@10.0.0.9:2181/marathon"`) || hidden.Mode != 0o600 {
		t.Errorf("the password for ZooKeeper isn't in %+v", hidden)
	}
	for _, want := range []string{"MARATHON_MESOS_AUTHENTICATION=\n", `LIBPROCESS_SSL_ENABLED="true"`, `LIBPROCESS_SSL_KEY_FILE="/etc/marathon/ssl/key.pem"`, `MARATHON_MESOS_AUTHENTICATION_SECRET_FILE="/etc/marathon/mesos-secret"`, `MARATHON_MESOS_AUTHENTICATION_PRINCIPAL="marathon"`} {
		if !strings.Contains(shown, want) {
			t.Errorf("%s is missing in\n%s", want, shown)
		}
	}
	if strings.Contains(shown, "sesame") {
		t.Errorf("a secret is in\n%s", shown)
	}
	if keys[`marathon.main.instance["m1"].mesos`] || !keys[`marathon.main.instance["m2"].mesos`] || !keys[`marathon.main.instance["m2"].mesos-slave`] {
		t.Errorf("m1 is a master and has libmesos, and m2 has not: %v", keys)
	}
}

func TestUnknownCredential(t *testing.T) {
	refused(t, `Did you mean "marathon"?`, 1, cluster(credential("marathon")), block(1, "1.10.26", args{"mesos": "mesos.prod", "credential": str("marathn")}))
	refused(t, "reject frameworks without a credential", 1, cluster(credential("marathon"), nestedBlock("authentication", "", args{"frameworks": "true"})),
		block(1, "1.10.26", args{"mesos": "mesos.prod"}))
}

// gateOf is that of the first instance.
func gateOf(t *testing.T, resources []*plan.Resource) plan.Spec {
	t.Helper()
	for _, r := range resources {
		if r.Gate && strings.HasPrefix(string(r.Addr), "marathon.main") {
			return r.Spec
		}
	}
	t.Fatal("there is no gate")
	return nil
}

// The gate waits for the masters to be connected with the framework, and doesn't take the
// id, which outlives the connection, for that.
func TestReady(t *testing.T) {
	f, resources := good(t, 1, cluster(), block(1, "1.10.26", args{"mesos": "mesos.prod"}))
	w := gateOf(t, resources).Diff(plan.Input{Changed: []string{"service"}}).Ops[0].(steps.WaitFor)
	info := w.Queries[0].Key()
	for _, c := range []struct {
		info, summary string
		status        int
		ok            bool
	}{
		{`{"leader": "10.0.0.11:8080", "frameworkId": "f-1"}`, `{"frameworks": [{"id": "f-1", "active": true, "connected": true}]}`, 200, true},
		{`{"leader": "10.0.0.11:8080", "frameworkId": "f-1"}`, `{"frameworks": [{"id": "f-1", "active": true}]}`, 200, true},
		{`{"leader": "10.0.0.11:8080", "frameworkId": "f-1"}`, `{"frameworks": [{"id": "f-1", "active": false, "connected": false}]}`, 200, false},
		{`{"leader": "10.0.0.11:8080", "frameworkId": "f-1"}`, `{"frameworks": [{"id": "f-2", "active": true, "connected": true}]}`, 200, false},
		{`{"leader": "10.0.0.11:8080", "frameworkId": "f-1"}`, ``, 403, true},
		{`{"leader": "10.0.0.11:8080", "frameworkId": "f-1"}`, ``, 0, false},
		{`{"leader": "10.0.0.11:8080", "frameworkId": null}`, `{"frameworks": []}`, 200, false},
		{`{"leader": null, "frameworkId": "f-1"}`, `{"frameworks": []}`, 200, false},
	} {
		facts := plan.Facts{info: steps.HTTPFact{Status: 200, Body: []byte(c.info)}, f.Mesos.Summary().Key(): steps.HTTPFact{Status: c.status, Body: []byte(c.summary)}}
		if ok, last := w.Until(facts); ok != c.ok {
			t.Errorf("%s, %s: %v (%s)", c.info, c.summary, ok, last)
		}
	}
	for says, service := range map[string]steps.ServiceFact{
		"cannot connect": {Active: "active", Sub: "running"},
		"cannot connect; its process ended, and will be started again":       {Active: "activating", Sub: "auto-restart"},
		"cannot connect; its process ended, and was started again two times": {Active: "active", Sub: "running", Restarts: 2},
	} {
		facts := plan.Facts{info: steps.HTTPFact{Error: "cannot connect"}, steps.Service{Name: software.Name}.Key(): service}
		if ok, last := w.Until(facts); ok || last != says {
			t.Errorf("%v %q, want %q", ok, last, says)
		}
	}
}

// Frameworks that share a host without a daemon of Mesos share its libmesos.
func TestLibraryIsShared(t *testing.T) {
	other := strings.Replace(block(2, "1.10.26", args{"mesos": "mesos.prod"}), `"main"`, `"other"`, 1)
	_, _, ds := declare(t, 2, cluster(), block(2, "1.10.26", args{"mesos": "mesos.prod"}), other)
	if text := told(ds); !strings.Contains(text, "package marathon on m2") || strings.Contains(text, "package mesos") {
		t.Errorf("only the two Marathons themselves conflict:\n%s", text)
	}
}

// Masters leave a framework out of their answer if the client may not see it.
func TestHiddenFramework(t *testing.T) {
	rule := nestedBlock("acl", "view_frameworks", args{"principals": str("NONE"), "users": str("ANY")})
	f, resources := good(t, 1, cluster(rule), block(1, "1.10.26", args{"mesos": "mesos.prod"}))
	w := gateOf(t, resources).Diff(plan.Input{Changed: []string{"service"}}).Ops[0].(steps.WaitFor)
	const info = `{"leader": "m1:8080", "frameworkId": "f-1"}`
	facts := plan.Facts{
		w.Queries[0].Key():      steps.HTTPFact{Status: 200, Body: []byte(info)},
		f.Mesos.Summary().Key(): steps.HTTPFact{Status: 200, Body: []byte(`{"frameworks": []}`)},
	}
	if ok, last := w.Until(facts); !ok {
		t.Error(last)
	}
}
