package linux

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/steps"
)

// problems are what reports find, as one text.
func problems(list []plan.Report) string {
	var out []string
	for _, r := range list {
		for _, f := range r.Findings {
			out = append(out, f.Problem)
		}
	}
	return strings.Join(out, "; ")
}

func TestConditionsOfHosts(t *testing.T) {
	for _, c := range []struct{ output, name, want string }{
		{"disk 42 1048576 /\ninodes 3 900000 /\n", "", ""},
		{"disk 93 204800 /var/lib with blanks\n", "", "/var/lib with blanks is 93% full: 200 MB are left"},
		{"disk 42 1048576 /\ninodes 100 0 /var\nreboot\n", "", "/var has 0 free inodes left (100% used); updates wait for a reboot"},
		{"", "h1\n", "can't resolve its own name h1, and Java programs need that to start"},
	} {
		f := plan.Facts{Host{}.conditions().Key(): steps.OutputFact{Stdout: []byte(c.output)}, ownName.Key(): steps.OutputFact{Stdout: []byte(c.name)}}
		if got := problems(Host{}.check(plan.Input{Facts: f})); got != c.want {
			t.Errorf("%q %q: %q", c.output, c.name, got)
		}
	}
}

// The scripts are run where the tests run: each line must be one that is understood.
func TestScriptsOfHosts(t *testing.T) {
	out, err := exec.Command("sh", "-c", Host{Dirs: []string{t.TempDir(), "/no such 'place'"}}.conditions().Script).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "disk ") {
		t.Fatalf("%v: %s", err, out)
	}
	for line := range strings.Lines(string(out)) {
		if n := len(strings.Fields(line)); n < 4 && line != "reboot\n" {
			t.Errorf("%q", line)
		}
	}
}

func TestDiagnose(t *testing.T) {
	for _, c := range []struct {
		unit steps.ServiceFact
		want string
	}{
		{steps.ServiceFact{}, "the service x isn't installed"},
		{steps.ServiceFact{Loaded: true, Active: "failed"}, "the service x isn't running (failed)"},
		{steps.ServiceFact{Loaded: true, Active: "activating", Sub: "auto-restart"}, "the service x ends soon after each start"},
		{steps.ServiceFact{Loaded: true, Active: "active"}, "it doesn't answer"},
		{steps.ServiceFact{Error: "no D-Bus"}, "it doesn't answer"},
	} {
		f := plan.Facts{steps.Service{Name: "x"}.Key(): c.unit}
		var r plan.Report
		Daemon{Unit: "x"}.Diagnose(&r, plan.Input{Facts: f}, "it doesn't answer")
		if got := r.Findings; len(got) != 1 || got[0].Problem != c.want || got[0].Remedy == "" {
			t.Errorf("%+v: %+v", c.unit, got)
		}
	}
}

// The errors of an earlier process explain only a daemon that has just crashed.
func TestLogOfTheDiagnosis(t *testing.T) {
	now := time.Unix(1000, 0)
	for _, c := range []struct {
		started, since int64
		restarts       int
	}{{990, 965, 1}, {990, 990, 0}, {960, 960, 3}, {100, 940, 3}} {
		unit := steps.ServiceFact{Loaded: true, Active: "active", StartedAt: time.Unix(c.started, 0),
			Restarts: c.restarts}
		f := plan.Facts{steps.Service{Name: "x"}.Key(): unit, steps.Clock{}.Key(): steps.ClockFact{Now: now}}
		in := plan.Input{Facts: f, Missing: plan.Missing{}}
		if (Daemon{Unit: "x"}).Log(in); in.Missing[""][0] != steps.LogsSince("x", time.Unix(c.since, 0)) {
			t.Errorf("%+v: it reads another part of the log", c)
		}
	}
}

func TestEndOfCertificates(t *testing.T) {
	now := time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		left       time.Duration
		want, text string
	}{
		{100 * 24 * time.Hour, "", "100 days left"},
		{12 * 24 * time.Hour, "expires in 12 days", "12 days left"},
		{-time.Hour, "expired on 2026-05-01", "expired"},
	} {
		about := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: now.Add(-time.Hour), NotAfter: now.Add(c.left)}
		der, err := x509.CreateCertificate(rand.Reader, about, about, &key.PublicKey, key)
		if err != nil {
			t.Fatal(err)
		}
		text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
		s := File{Path: "/etc/web.pem", Content: text}
		f := plan.Facts{s.StatusQueries()[0].Key(): steps.OutputFact{Stdout: text}, steps.Clock{}.Key(): steps.ClockFact{Now: now}}
		got := s.Status(plan.Input{Facts: f})
		if len(got) != 1 || problems(got) != c.want || got[0].Facts[0].Text != c.text {
			t.Errorf("%s left: %+v", c.left, got)
		}
	}
	if plain := (File{Path: "/etc/motd", Content: []byte("hello")}); plain.StatusQueries() != nil || plain.Status(plan.Input{}) != nil {
		t.Error("a file without a certificate has something to say")
	}
}

func TestSourcesThatAnswer(t *testing.T) {
	r := Repository{Sources: AptSources{URIs: []string{"http://a.example/debian", "file:/srv"}, Suites: []string{"x"}}.File("x")}
	yum := Repository{Sources: YumSection{BaseURL: "https://b.example:8080/$releasever"}.File("x")}
	for _, c := range []struct {
		spec   plan.Spec
		url    string
		answer steps.HTTPFact
		proxy  string
		want   string
	}{
		{r, "http://a.example/", steps.HTTPFact{Status: 404}, "", ""},
		{r, "http://a.example/", steps.HTTPFact{Status: 502}, "", "doesn't answer: HTTP status 502"},
		{r, "http://a.example/", steps.HTTPFact{Error: "no route"}, "", "doesn't answer: no route"},
		{r, "http://a.example/", steps.HTTPFact{Error: "no route"}, `Acquire::http::Proxy "http://proxy:3128";`, ""},
		{yum, "https://b.example:8080/", steps.HTTPFact{Error: "late"}, "", "doesn't answer: late"},
		{Download{URL: "http://c.example/x"}, "http://c.example/x", steps.HTTPFact{Error: "late"}, "", "doesn't answer: late"},
	} {
		f := plan.Facts{steps.HTTP{Method: "HEAD", URL: c.url}.Key(): c.answer, proxy.Key(): steps.OutputFact{Stdout: []byte(c.proxy)}}
		checks := plan.ChecksOf(c.spec)
		if got := checks.Status(plan.Input{Facts: f}); len(checks.StatusQueries()) != 2 || problems(got) != c.want {
			t.Errorf("%s %+v: %+v", c.url, c.answer, got)
		}
	}
	if qs := (Package{URL: "https://user:secret@c.example/x"}).Checks().StatusQueries(); qs != nil {
		t.Errorf("an address with a password is asked for: %v", qs)
	}
}

// The key of a secret file stays on its host, and an authority that ends first is reported too.
func TestEndOfSecretChain(t *testing.T) {
	now := time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	ca := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "ca"}, IsCA: true,
		BasicConstraintsValid: true, NotAfter: now.AddDate(0, 0, 5)}
	text := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: []byte("key")})
	for _, c := range []*x509.Certificate{{SerialNumber: big.NewInt(2), NotAfter: now.AddDate(1, 0, 0)}, ca} {
		der, err := x509.CreateCertificate(rand.Reader, c, ca, &key.PublicKey, key)
		if err != nil {
			t.Fatal(err)
		}
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}
	s := File{Path: t.TempDir() + "/it's.pem", Secret: secret.New(string(text))}
	if err := os.WriteFile(s.Path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	q := s.StatusQueries()[0].(steps.Output)
	out, err := exec.Command("sh", "-c", q.Script).Output()
	if err != nil || strings.Contains(string(out), "PRIVATE KEY") {
		t.Fatalf("%v: %s", err, out)
	}
	f := plan.Facts{q.Key(): steps.OutputFact{Stdout: out}, steps.Clock{}.Key(): steps.ClockFact{Now: now}}
	got := s.Status(plan.Input{Facts: f})
	if len(got) != 2 || !got[0].Well() || got[1].Name != s.Path+" (CN=ca)" || problems(got) != "expires in 5 days" {
		t.Errorf("%+v", got)
	}
}

func TestServiceThatKeepsCrashing(t *testing.T) {
	now, s := time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC), Service{Name: "x", Running: On()}
	facts := func(unit steps.ServiceFact) plan.Input {
		unit.Loaded, unit.Unit = true, "x"
		return plan.Input{Facts: plan.Facts{steps.Service{Name: "x"}.Key(): unit,
			steps.Clock{}.Key(): steps.ClockFact{Now: now}}}
	}
	for _, c := range []struct {
		restarts int
		age      time.Duration
		found    bool
	}{{3, 5 * time.Second, true}, {1, 5 * time.Second, false}, {3, time.Hour, false}} {
		in := facts(steps.ServiceFact{Active: "active", Restarts: c.restarts, StartedAt: now.Add(-c.age)})
		if got := problems(s.Status(in)); strings.Contains(got, "has restarted it 3 times") != c.found {
			t.Errorf("%+v: %q", c, got)
		}
	}
	c := s.Diff(facts(steps.ServiceFact{Active: "activating", Sub: "auto-restart", Restarts: 3}))
	if start := c.Ops[0].(steps.ServiceDo); start.Settle != probation {
		t.Errorf("it is watched for %s", start.Settle)
	}
}
