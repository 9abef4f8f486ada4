package zookeeper

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// tlsEnsemble are three servers that understand each other or not, as ZooKeeper's do. One
// without a quorum doesn't serve.
type tlsEnsemble struct {
	hosts   conformance.Hosts
	started map[string]string // by host: when, and with which zoo.cfg
	alone   []string          // what went wrong
}

func newTLSEnsemble() *tlsEnsemble {
	e := &tlsEnsemble{hosts: conformance.Hosts{}, started: map[string]string{}}
	for _, name := range []string{"m1", "m2", "m3"} {
		h := conformance.NewHost()
		h.Offers["zookeeper"] = []string{"3.8.0-11"}
		h.Brings["zookeeper"] = conformance.Brought{Users: []string{"zookeeper"}, Files: map[string]conformance.Node{
			confDir + "/zoo.cfg":     {Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root"},
			defaultDataDir + "/myid": {Kind: steps.Symlink, Mode: 0o777, Owner: "root", Group: "root", Target: confDir + "/myid"},
		}}
		h.Remote = func(_ *conformance.Host, q plan.Query) any {
			if q, ok := q.(steps.TCP); ok {
				return e.answer("m" + strings.TrimSuffix(strings.TrimPrefix(q.Address, "10.0.0.1"), ":2181"))
			}
			return nil
		}
		e.hosts[name] = h
	}
	return e
}

// answer is what a server says to srvr.
func (e *tlsEnsemble) answer(name string) any {
	runs := map[string]string{}
	for n, h := range e.hosts {
		s := h.Services["zookeeper"]
		if s.Active != "active" {
			continue
		}
		if at := fmt.Sprint(s.Started) + "\n"; !strings.HasPrefix(e.started[n], at) {
			e.started[n] = at + h.Files[confDir+"/zoo.cfg"].Content
		}
		runs[n] = e.started[n]
	}
	if runs[name] == "" {
		return nil
	}
	heard := 0
	for _, other := range runs {
		if understood(runs[name], other) && understood(other, runs[name]) {
			heard++
		}
	}
	if heard < 2 {
		if len(runs) > 1 {
			e.alone = append(e.alone, name)
		}
		return steps.TCPFact{Open: true, Answer: []byte("This ZooKeeper instance is not currently serving requests\n")}
	}
	mode := "follower"
	if name == "m3" || runs["m3"] == "" && name == "m2" {
		mode = "leader"
	}
	return steps.TCPFact{Open: true, Answer: []byte("Mode: " + mode + "\n")}
}

// understood reports whether a server accepts the connections of another one
// (UnifiedServerSocket). Either kind of TLS takes a certificate.
func understood(from, by string) bool {
	has := func(cfg, line string) bool { return strings.Contains(cfg, "\n"+line+"\n") }
	tls, both := has(from, "sslQuorum=true"), has(by, "portUnification=true")
	if tls && !(strings.Contains(from, "\nssl.quorum.keyStore.location=") && strings.Contains(by, "\nssl.quorum.keyStore.location=")) {
		return false
	}
	return both || tls == has(by, "sslQuorum=true")
}

func (e *tlsEnsemble) plan(t *testing.T, config map[string]string) (*planner.Plan, diag.List) {
	text, _ := json.Marshal(config)
	d, ds := evaluate(t, 3, "config = "+string(text))
	if ds.HasErrors() {
		return nil, ds
	}
	return planner.Make(context.Background(), d, e.hosts, plan.Options{Parallelism: 1, Allow: []string{plan.AllowAccess}})
}

// apply carries out all passes to the declared state, and returns their titles.
func (e *tlsEnsemble) apply(t *testing.T, config map[string]string) (titles []string) {
	t.Helper()
	for range 5 {
		p, ds := e.plan(t, config)
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		if p.Empty() {
			return titles
		}
		title := "as declared"
		if p.Later() {
			title = p.Passes[0].Passes[0].Title
		}
		titles = append(titles, title)
		if _, ds := apply.Walk(context.Background(), p, e.hosts, apply.Options{Parallelism: 1}); ds.HasErrors() {
			t.Fatalf("%q: %v", titles, ds)
		}
	}
	t.Fatalf("it does not end: %q", titles)
	return nil
}

// Servers that run get TLS, and lose it, in passes in which they understand each other.
func TestQuorumTLSOnAndOff(t *testing.T) {
	plain := map[string]string{}
	tls := map[string]string{"sslQuorum": "true", "ssl.quorum.keyStore.location": "/etc/zookeeper/server.pem"}
	accept, connect := quorumModes[1].title, quorumModes[2].title
	e := newTLSEnsemble()
	for _, c := range []struct {
		config map[string]string
		want   []string
	}{
		{plain, []string{"as declared"}}, // no server runs
		{tls, []string{accept, connect, "as declared"}},
		{plain, []string{connect, accept, "as declared"}},
		{map[string]string{"sslQuorum": "true", "portUnification": "true", "ssl.quorum.keyStore.location": "/x"}, []string{accept, "as declared"}},
		{tls, []string{"as declared"}},
		{map[string]string{"sslQuorum": "true", "ssl.quorum.keyStore.location": "/other"}, []string{"as declared"}},
	} {
		e.alone = nil
		if got := e.apply(t, c.config); !slices.Equal(got, c.want) {
			t.Errorf("%v: passes are %q, want %q", c.config, got, c.want)
		}
		if len(e.alone) > 0 {
			t.Errorf("%v: %q found no quorum", c.config, e.alone)
		}
	}
}

// A run that ended after it wrote zoo.cfg and before the restart has not got the server to
// that pass.
func TestQuorumTLSAfterAnInterruption(t *testing.T) {
	tls := map[string]string{"sslQuorum": "true", "ssl.quorum.keyStore.location": "/x"}
	e := newTLSEnsemble()
	e.apply(t, map[string]string{})
	h := e.hosts["m3"]
	cfg := h.Files[confDir+"/zoo.cfg"]
	cfg.Content += "portUnification=true\n"
	cfg.ModTime = h.Now.Add(1)
	h.Files[confDir+"/zoo.cfg"] = cfg
	for _, name := range []string{"m1", "m2"} {
		h := e.hosts[name]
		h.Files[confDir+"/zoo.cfg"] = conformance.Node{Kind: steps.Regular, Mode: 0o644, Owner: "root", Group: "root", Content: cfg.Content}
		h.Do(steps.ServiceDo{Name: "zookeeper", Verb: steps.RestartIt})
	}
	p, ds := e.plan(t, tls)
	if ds.HasErrors() || len(p.Passes) == 0 || p.Passes[0].Passes[0].Title != quorumModes[1].title {
		t.Errorf("%+v %v", p.Passes, ds)
	}
}
