package mesos

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/mesos/cluster"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// allPasses applies until the hosts are as declared, and returns the titles of
// the passes that were carried out. look sees the hosts after each.
func (w *world) allPasses(look func(title string)) []string {
	w.t.Helper()
	var done []string
	for range 5 {
		p, ds := w.plan(nil, plan.Options{})
		if ds.HasErrors() {
			w.t.Fatalf("after %q: %v", done, ds)
		}
		title := "as declared"
		if p.Later() {
			title = p.Passes[0].Passes[0].Title
		}
		if p.Empty() {
			if p.Later() {
				w.t.Fatalf("nothing to do, and %q is still to come", title)
			}
			return done
		}
		if _, ds := apply.Walk(context.Background(), p, w.hosts, apply.Options{}); ds.HasErrors() {
			w.t.Fatalf("in %q: %v", title, ds)
		}
		done = append(done, title)
		if look != nil {
			look(title)
		}
	}
	w.t.Fatalf("it does not end: %q", done)
	return nil
}

// pair is a certificate of its own and its key.
var pair = sync.OnceValues(func() (cert, key string) { return attrtest.SignsItself("") })

func ssl(more args) string {
	cert, key := pair()
	a := args{"certificate": str(cert), "key": hidden(key)}
	maps.Copy(a, more)
	return nestedBlock("ssl", "", a)
}

func TestTLSIsSwitchedInTwoPasses(t *testing.T) {
	w := newWorld(t)
	w.walk(nil, plan.Options{})
	speak := func(host, service string) (plain, tls bool) {
		return newDaemons().as(w.hosts[host], service).speaks()
	}
	together := func(title string) {
		plainM, tlsM := speak("m1", "mesos-master")
		plainA, tlsA := speak("a1", "mesos-slave")
		if !(plainM && plainA || tlsM && tlsA) {
			t.Errorf("after %q they do not understand each other", title)
		}
	}
	const both = "TLS beside plain connections"
	want := []string{both, "as declared"}
	w.more = []string{ssl(nil)}
	if got := w.allPasses(together); !slices.Equal(got, want) {
		t.Errorf("on: %q", got)
	}
	if plain, tls := speak("a1", "mesos-slave"); plain || !tls {
		t.Error("plain connections are still taken")
	}

	// When a single daemon has lost its TLS, the others don't go through the switch again.
	h := w.hosts["a1"]
	n := h.Files["/etc/default/mesos"]
	n.Content = strings.ReplaceAll(n.Content, "LIBPROCESS_SSL_ENABLED=true", "LIBPROCESS_SSL_ENABLED=false")
	h.Files["/etc/default/mesos"] = n
	if got := w.allPasses(nil); !slices.Equal(got, want[1:]) {
		t.Errorf("repair: %q", got)
	}

	// TLS can't be switched off without its certificates.
	w.more = nil
	if _, ds := w.plan(nil, plan.Options{}); !ds.HasErrors() || !strings.Contains(ds.Error(), "enabled = false") {
		t.Errorf("the block is gone: %v", ds)
	}
	w.more = []string{ssl(args{"enabled": "false"})}
	if got := w.allPasses(together); !slices.Equal(got, want) {
		t.Errorf("off: %q", got)
	}
	if plain, tls := speak("a1", "mesos-slave"); !plain || tls {
		t.Error("TLS is still on")
	}
	w.more = nil
	w.allPasses(nil)
	if _, there := w.hosts["m1"].Files["/etc/mesos/ssl/key.pem"]; there {
		t.Error("the key stays when the block is gone")
	}
}

// Daemons that accept only TLS are asked over TLS, also when they are about to accept plain
// connections: none is taken for one that is down.
func TestTLSTakesPlainConnectionsAgain(t *testing.T) {
	w := newWorld(t)
	w.more = []string{ssl(nil)}
	w.allPasses(nil)
	w.hosts["a1"].Files["/var/lib/mesos/meta/slaves/latest"] = conformance.Node{Kind: steps.Symlink, Target: "/var/lib/mesos/meta/slaves/S1"}
	w.more = []string{ssl(args{"support_downgrade": "true"})}
	p, ds := w.plan(nil, plan.Options{})
	if ds.HasErrors() || p.Later() {
		t.Fatalf("in several passes: %v, %v", p.Later(), ds)
	}
	i := slices.IndexFunc(p.Items, func(it *planner.Item) bool { return it.Addr == `mesos.prod.agent["a1"].service` })
	if risk := p.Items[i].Change.Risk; risk != (plan.Risk{Level: plan.Drains, Tasks: 3}) {
		t.Errorf("the agent with three tasks is changed with %+v", risk)
	}
}

// A new cluster needs no passes.
func TestTLSFromTheStart(t *testing.T) {
	w := newWorld(t)
	w.more = []string{ssl(nil)}
	if got := w.allPasses(nil); !slices.Equal(got, []string{"as declared"}) {
		t.Errorf("%q", got)
	}
}

func TestAuthenticationIsSwitchedOnInTwoPasses(t *testing.T) {
	w := newWorld(t)
	w.open = true
	w.walk(nil, plan.Options{})
	w.open = false
	w.more = []string{nestedBlock("authentication", "", args{"agents": "true", "http_readwrite": "true", "operator": str("agent")})}
	there := func(host, path string) bool { _, ok := w.hosts[host].Files[path]; return ok }
	const handed = "credentials distributed, not required yet"
	got := w.allPasses(func(title string) {
		asks := title != handed
		if !there("m1", cluster.CredentialsPath) || !there("a1", cluster.CredentialPath) {
			t.Errorf("after %q not everybody has credentials", title)
		}
		for _, p := range []string{"/etc/mesos-master/authenticate_agents", "/etc/mesos-master/authenticate_http_readwrite", "/etc/mesos-master/acls"} {
			if there("m1", p) != asks {
				t.Errorf("after %q: %s is there: %v", title, p, !asks)
			}
		}
	})
	if !slices.Equal(got, []string{handed, "as declared"}) {
		t.Errorf("%q", got)
	}
	// More of the same needs no pass of its own.
	w.more = []string{nestedBlock("authentication", "", args{"agents": "true", "frameworks": "true", "http_readwrite": "true", "operator": str("agent")})}
	if got := w.allPasses(nil); !slices.Equal(got, []string{"as declared"}) {
		t.Errorf("%q", got)
	}
}

// Agents have no credential yet where masters ask frameworks alone for one.
func TestAgentsAreAskedAfterFrameworks(t *testing.T) {
	w := newWorld(t)
	w.open = true
	ask := func(a args) string { return nestedBlock("authentication", "", a) }
	cred := nestedBlock("credential", "marathon", args{"secret": hidden("sesame-marathon")})
	w.more = []string{cred, ask(args{"frameworks": "true"})}
	w.walk(nil, plan.Options{})
	w.open = false
	w.more = []string{cred, ask(args{"frameworks": "true", "agents": "true"})}
	const handed = "credentials distributed, not required yet"
	got := w.allPasses(func(title string) {
		_, agents := w.hosts["m1"].Files["/etc/mesos-master/authenticate_agents"]
		_, frameworks := w.hosts["m1"].Files["/etc/mesos-master/authenticate_frameworks"]
		if agents == (title == handed) || !frameworks {
			t.Errorf("after %q masters ask agents: %v, frameworks: %v", title, agents, frameworks)
		}
	})
	if !slices.Equal(got, []string{handed, "as declared"}) {
		t.Errorf("%q", got)
	}
}

// clusterform can't switch frameworks itself: the run ends where they have to follow.
func TestSwitchWaitsForFrameworks(t *testing.T) {
	for what, to := range map[string]string{
		"have a credential": nestedBlock("authentication", "", args{"frameworks": "true"}),
		"speak TLS":         ssl(nil),
	} {
		for n, stops := range map[int]bool{0: false, 2: true} {
			w := newWorld(t)
			w.open = true
			w.walk(nil, plan.Options{})
			w.open, w.frameworks = what == "speak TLS", n
			w.more = []string{to}
			p, ds := w.plan(nil, plan.Options{})
			if ds.HasErrors() || !p.Later() {
				t.Fatalf("no passes: %v", ds)
			}
			why := p.Passes[0].Passes[0].Why
			if (p.Stop() != "") != stops || strings.Contains(why, "don't "+what+" yet. Connected now: two frameworks") != stops {
				t.Errorf("%d frameworks: it stops after %q: %s", n, p.Stop(), why)
			}
		}
	}
}

func TestMastersMeetElsewhere(t *testing.T) {
	w := newWorld(t)
	w.walk(nil, plan.Options{})
	w.zkPath = "/other"
	if _, ds := w.plan(nil, plan.Options{}); !ds.HasErrors() || !strings.Contains(ds.Error(), "from /mesos to /other") {
		t.Errorf("not refused: %v", ds)
	}
	for h, service := range map[string]string{"m1": "mesos-master", "a1": "mesos-slave"} {
		s := w.hosts[h].Services[service]
		s.Active = "inactive"
		w.hosts[h].Services[service] = s
	}
	if got := w.allPasses(nil); !slices.Equal(got, []string{"as declared"}) {
		t.Errorf("%q", got)
	}
}

func TestSecretsAreRotated(t *testing.T) {
	w := newWorld(t)
	w.walk(nil, plan.Options{})
	w.secret = "-new"
	const handed = "new secrets distributed to the agents"
	since := w.hosts["a1"].Services["mesos-slave"].Started
	got := w.allPasses(func(title string) {
		again := !w.hosts["a1"].Services["mesos-slave"].Started.Equal(since)
		if again != (title != handed) {
			t.Errorf("after %q: the agent was started anew: %v", title, again)
		}
		knows := strings.Contains(w.hosts["m1"].Files[cluster.CredentialsPath].Content, "sesame-open-new")
		if knows != (title != handed) || !strings.Contains(w.hosts["a1"].Files[cluster.CredentialPath].Content, "sesame-open-new") {
			t.Errorf("after %q: the masters know the new secret: %v", title, knows)
		}
	})
	if !slices.Equal(got, []string{handed, "as declared"}) {
		t.Errorf("%q", got)
	}
}

// A framework needs its new secret as soon as the masters have it. The run stops once before that,
// and only where the framework's own principal is affected.
func TestFrameworksAreToldOfNewSecrets(t *testing.T) {
	const marathon, agents = "frameworks need new secrets", "new secrets distributed to the agents"
	for _, c := range []struct {
		what, principal, secret, agents string
		passes                          []string
		stops                           bool
	}{
		{"its own", "marathon", "-new", "", []string{marathon, "as declared"}, true},
		{"its own, and that of the agents", "marathon", "-new", "-new", []string{agents, "as declared"}, true},
		{"that of another", "chronos", "-new", "", []string{"as declared"}, false},
		{"that of the agents", "marathon", "", "-new", []string{agents, "as declared"}, false},
		{"it doesn't say who it is", "", "-new", "", []string{marathon, "as declared"}, true},
		{"nor matters that for the agents", "", "", "-new", []string{agents, "as declared"}, false},
		{"the masters don't tell", "?", "-new", "", []string{marathon, "as declared"}, true},
		{"its principal is gone", "marathon", "gone", "", []string{marathon, "as declared"}, true},
	} {
		w := newWorld(t)
		declare := func(secret string) {
			w.more = []string{nestedBlock("authentication", "", args{"http_frameworks": "true"})}
			if secret != "gone" {
				w.more = append(w.more, nestedBlock("credential", "marathon", args{"secret": hidden("sesame" + secret)}))
			}
		}
		declare("")
		w.allPasses(nil)
		name, told := "jobs", "jobs."
		if c.principal == "?" {
			name, told, w.frameworks = "forbidden", "two frameworks that the masters don't name.", 2
		}
		w.named = map[string]string{name: c.principal}
		w.secret = c.agents
		declare(c.secret)
		p, ds := w.plan(nil, plan.Options{})
		if ds.HasErrors() {
			t.Fatalf("%s: %v", c.what, ds)
		}
		if (p.Stop() != "") != c.stops || c.stops && !strings.Contains(p.Passes[0].Passes[0].Why, "Connected now: "+told) {
			t.Errorf("%s: it stops after %q: %+v", c.what, p.Stop(), p.Passes)
		}
		if got := w.allPasses(nil); !slices.Equal(got, c.passes) {
			t.Errorf("%s: %q, want %q", c.what, got, c.passes)
		}
		if _, left := w.hosts["m1"].Files["/var/lib/clusterform/test/new-secrets"]; left {
			t.Errorf("%s: what was told is still there", c.what)
		}
	}
}

// An upgrade that Mesos doesn't allow in one step goes through the versions between.
func TestUpgradesGoOverStops(t *testing.T) {
	w := newWorld(t)
	w.version, w.open = "0.27.3", true
	for _, h := range w.hosts {
		h.Offers["mesos"] = []string{"0.27.3", "0.28.3", "1.0.4", "1.11.0-2.0.1"}
	}
	w.walk(nil, plan.Options{})
	w.version = "1.11.0"
	w.masterFlags = object1("agent_ping_timeout", "20secs", "authenticate_agents", "false")
	var masters []string
	got := w.allPasses(func(string) {
		for _, n := range []string{"agent_ping_timeout", "slave_ping_timeout"} {
			if _, there := w.hosts["m1"].Files["/etc/mesos-master/"+n]; there {
				masters = append(masters, w.hosts["m1"].Packages["mesos"].Version+" "+n)
			}
		}
	})
	if want := []string{"Mesos 0.28.3", "Mesos 1.0.4", "as declared"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	if want := []string{"0.28.3 slave_ping_timeout", "1.0.4 agent_ping_timeout", "1.11.0-2.0.1 agent_ping_timeout"}; !slices.Equal(masters, want) {
		t.Errorf("the flag is written as %q, want %q", masters, want)
	}
}

func TestAgentsKeepTheirVersionUntilTheMastersServe(t *testing.T) {
	w := newWorld(t)
	w.version, w.open = "1.10.0", true
	for _, h := range w.hosts {
		h.Offers["mesos"] = []string{"1.10.0", "1.11.0-2.0.1"}
	}
	w.walk(nil, plan.Options{})
	w.version = "1.11.0"
	p, ds := w.plan(nil, plan.Options{})
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	var order []string
	for _, step := range p.Timeline {
		order = append(order, strings.Join(step.Lanes, " and "))
	}
	if order = slices.Compact(order); !slices.Equal(order, []string{"m1", "a1"}) {
		t.Errorf("the hosts change in the order %q", order)
	}
}
