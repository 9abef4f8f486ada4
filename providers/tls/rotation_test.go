package tls

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/sample"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
)

// peerBlocks are services that verify each other, with certificates of two blocks. One restarts host
// by host, and the other reloads.
const peerBlocks = `
certificate "server" {
  on       = [host.a, host.b]
  path     = "/etc/peer.pem"
  key_path = "/etc/peer.key"
  ca_path  = "/etc/peer.ca"
  %[1]s
}
service "server" {
  on         = [host.a, host.b]
  name       = "peer"
  restart_on = [certificate.server]
  rollout { max_unavailable = 1 }
}
certificate "client" {
  on       = host.c
  path     = "/etc/peer.pem"
  key_path = "/etc/peer.key"
  ca_path  = "/etc/peer.ca"
  %[1]s
}
service "client" {
  on        = host.c
  name      = "peer"
  reload_on = [certificate.client]
}
`

func authorityBlock(label, more string) string {
	return fmt.Sprintf("certificate %q {\non = host.b\nis_ca = true\npath = \"/etc/%[1]s.pem\"\n"+
		"key_path = \"/etc/%[1]s.key\"\n%s\n}\n", label, more)
}

func below(label string) string { return fmt.Sprintf(peerBlocks, "signed_by = certificate."+label) }

// peers are hosts in memory that check after every batch whether all of them accept each other: with
// what their processes have read, and with what they would read after a crash.
type peers struct {
	ahead time.Duration // the clocks of its hosts
	*testing.T
	conformance.Hosts
	mu      sync.Mutex
	loaded  map[string]identity
	checked sync.Map // pairs of a certificate and a ca_path
	steps   int      // until the run is killed; negative for never
}

type identity struct{ shows, trusts string }

func newPeers(t *testing.T) *peers {
	p := &peers{T: t, Hosts: conformance.Hosts{}, loaded: map[string]identity{}, steps: -1}
	for _, name := range []string{"a", "b", "c"} {
		h := conformance.NewHost()
		h.Now, h.Services["peer"] = time.Now(), conformance.Service{Active: "inactive", Enabled: "disabled"}
		p.Hosts[name] = h
	}
	return p
}

func (p *peers) Open(ctx context.Context, name string) (plan.Lane, error) {
	l, err := p.Hosts.Open(ctx, name)
	return peerLane{l, p, name}, err
}

type peerLane struct {
	plan.Lane
	*peers
	name string
}

func (l peerLane) Read(ctx context.Context, qs []plan.Query) (plan.Reading, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.Lane.Read(ctx, qs)
}

func (l peerLane) Run(ctx context.Context, b plan.Batch, on func(plan.Progress)) ([]plan.Outcome, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	killed := errors.New("killed")
	if l.steps == 0 {
		return nil, killed
	}
	if l.steps > 0 {
		b.Steps = b.Steps[:min(l.steps, len(b.Steps))]
		l.steps -= len(b.Steps)
	}
	h := l.Hosts[l.name]
	before := len(h.Done)
	out, err := l.Lane.Run(ctx, b, on)
	if slices.ContainsFunc(h.Done[before:], func(op string) bool { return strings.HasSuffix(op, " peer") }) {
		l.loaded[l.name] = l.files(l.name)
	}
	l.check()
	if l.steps == 0 {
		return nil, killed
	}
	return out, err
}

func (p *peers) files(host string) identity {
	return identity{p.Hosts[host].Files["/etc/peer.pem"].Content, p.Hosts[host].Files["/etc/peer.ca"].Content}
}

func (p *peers) check() {
	all := map[string]identity{}
	for host, id := range p.loaded {
		all["the process on "+host], all["the files on "+host] = id, p.files(host)
	}
	for one, x := range all {
		for other, y := range all {
			if _, seen := p.checked.LoadOrStore(identity{y.shows, x.trusts}, true); seen {
				continue
			}
			o := x509.VerifyOptions{Roots: x509.NewCertPool(), CurrentTime: time.Now().Add(p.ahead)}
			o.Roots.AppendCertsFromPEM([]byte(x.trusts))
			if _, err := linux.Certificates([]byte(y.shows))[0].Verify(o); err != nil {
				p.Errorf("%s can't verify %s: %v", one, other, err)
			}
		}
	}
}

func (p *peers) declare(blocks string) *plan.Desired {
	p.Helper()
	ps := []providers.Provider{linux.Provider(), daemon.Provider(), Provider()}
	res, ds := conformance.Evaluate(p.T, p.TempDir(), ps, map[string]string{"a": "a", "b": "b", "c": "c"}, blocks)
	if ds.HasErrors() {
		p.Fatal(ds)
	}
	return res.Desired
}

// apply goes through the passes as the command does, and returns their titles.
func (p *peers) apply(d *plan.Desired, o plan.Options) string {
	p.Helper()
	var titles []string
	for range 5 {
		made, ds := planner.Make(p.Context(), d, p, o)
		if ds.HasErrors() {
			p.Fatal(ds)
		}
		if made.Empty() {
			return strings.Join(titles, ", ")
		}
		if titles = append(titles, "as declared"); made.Later() {
			titles[len(titles)-1] = made.Passes[0].Passes[0].Title
		}
		if _, ds = apply.Walk(p.Context(), made, p, apply.Options{}); p.steps == 0 {
			return "killed"
		} else if ds.HasErrors() {
			p.Fatal(ds)
		}
		if made.Stop() != "" {
			return strings.Join(titles, ", ") + ", stop"
		}
	}
	p.Fatalf("the passes don't end: %q", titles)
	return ""
}

const allPasses = "peers trust both CAs, certificates of the new CA, as declared"

// However the authority changes and wherever the run is killed, peers always accept each other, and
// in the end nobody trusts the old authority.
func TestRotation(t *testing.T) {
	h := conformance.NewHost()
	given := func() string {
		ca := authority(t, h, "given")
		return fmt.Sprintf(
			peerBlocks,
			fmt.Sprintf("ca {\ncertificate = %q\nkey = %q\n}", ca.Certificate, ca.Key.Reveal()),
		)
	}
	one, two := authorityBlock("root", `common_name = "one"`), authorityBlock("root", `common_name = "two"`)
	mid := authorityBlock("mid", "signed_by = certificate.root")
	for name, c := range map[string]struct{ before, after string }{
		"renamed":       {one + below("root"), two + below("root")},
		"two levels":    {one + mid + below("mid"), two + mid + below("mid")},
		"another block": {one + below("root"), authorityBlock("next", "") + below("next")},
		"given":         {given(), given()},
		"given to own":  {given(), one + below("root")},
	} {
		t.Run(name, func(t *testing.T) {
			before, after := newPeers(t).declare(c.before), newPeers(t).declare(c.after)
			for steps, titles := 1, "killed"; titles == "killed" && !t.Failed(); steps += sample.Stride(11) {
				p := newPeers(t)
				if first := p.apply(before, plan.Options{}); first != "as declared" {
					t.Fatalf("the first apply: %s", first)
				}
				old := p.files("a").trusts
				p.steps = steps
				if titles = p.apply(after, plan.Options{}); titles != "killed" && titles != allPasses {
					t.Errorf("the passes: %s", titles)
				}
				p.steps = -1
				p.apply(after, plan.Options{})
				for host, id := range p.loaded {
					if id != p.files(host) || others(old, id.trusts) != old {
						t.Errorf(
							"killed after %d steps: %s runs with old files, or trusts the old authority",
							steps,
							host,
						)
					}
				}
			}
		})
	}
}

func TestRotationInTime(t *testing.T) {
	p := newPeers(t)
	p.apply(p.declare(authorityBlock("root", `validity = "960h"`)+below("root")), plan.Options{})
	for _, h := range p.Hosts {
		h.Now, p.ahead = h.Now.Add(15*day), 15*day
	}
	d := p.declare(authorityBlock("root", "") + below("root"))
	// A host that is left out holds up the next pass.
	if got := p.apply(d, plan.Options{Limit: []string{"a", "b"}}); got != "peers trust both CAs" {
		t.Errorf("without c: %s", got)
	}
	both := linux.Certificates([]byte(p.files("a").trusts))
	if len(both) != 2 || slices.Equal(both[0].RawSubject, both[1].RawSubject) {
		t.Errorf("ca_path has %d authorities; want two with different subjects", len(both))
	}
	if got := p.apply(d, plan.Options{}); got != allPasses {
		t.Errorf("with c: %s", got)
	}
}

// Nobody but the user can tell the clients of a certificate without ca_path about a new authority.
func TestRotationStopsForOutsiders(t *testing.T) {
	const web = `
certificate "web" {
  on        = host.a
  path      = "/etc/web.pem"
  key_path  = "/etc/web.key"
  signed_by = certificate.root
}`
	p := newPeers(t)
	shown := func() string { return p.Hosts["a"].Files["/etc/web.pem"].Content }
	p.apply(p.declare(authorityBlock("root", "")+web), plan.Options{})
	old, d := shown(), p.declare(authorityBlock("root", `common_name = "two"`)+web)
	if got := p.apply(d, plan.Options{}); got != "peers trust both CAs, stop" || shown() != old {
		t.Errorf("the first run: %s", got)
	}
	if got := p.apply(d, plan.Options{}); got != "as declared" || shown() == old {
		t.Errorf("the second run: %s", got)
	}
	ignored := authorityBlock("root", "common_name = \"three\"\nlifecycle { ignore_changes = [common_name] }")
	if got := p.apply(p.declare(ignored+web), plan.Options{}); got != "" {
		t.Errorf("with an ignored change: %s", got)
	}
}
