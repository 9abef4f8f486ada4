package linux_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/apply"
	"github.com/clusterform/clusterform/plan/planfile"
	"github.com/clusterform/clusterform/plan/planner"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/linux"
	"github.com/clusterform/clusterform/providers/providertest/attrtest"
	"github.com/clusterform/clusterform/providers/providertest/conformance"
	"github.com/clusterform/clusterform/steps"
)

// rewritten applies a file with some arguments, and returns its change as shown and the secrets of the run.
func rewritten(t *testing.T, hosts conformance.Hosts, arguments string) (planfile.OutlineItem, *secret.Set) {
	t.Helper()
	res, ds := conformance.Evaluate(t, t.TempDir(), []providers.Provider{linux.Provider()},
		map[string]string{"h": "10.0.0.1"}, "file \"f\" {\non = host.h\npath = \"/etc/f\"\n"+arguments+"\n}")
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	p, ds := planner.Make(t.Context(), res.Desired, hosts, plan.Options{})
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	shown := p.Outline().Items[0]
	if stored := p.Redacted("", res.Secrets.RedactPlan, nil).Items[0].Deltas[0]; !stored.Secret() ||
		stored.After != "" {
		t.Errorf("a saved plan has %+v", stored)
	}
	if _, ds := apply.Walk(t.Context(), p, hosts, apply.Options{}); ds.HasErrors() {
		t.Fatal(ds)
	}
	return shown, res.Secrets
}

func TestTemplateWithSecretKeepsItsDiff(t *testing.T) {
	const (
		hidden = "(hidden: this line may have an old secret)\n"
		first  = `content = "listen = 8080\npassword = ${sensitive("hunter2hunter2")}\nlevel = info\n"`
		same   = "listen = 8080\npassword = (sensitive)\n"
	)
	edited := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(first) }
	for name, c := range map[string]struct{ arguments, before, after string }{
		"another line": {edited("info", "debug"), same + hidden, same + "level = debug\n"},
		"another secret": {edited("hunter2hunter2", "hunter3hunter3"), "listen = 8080\n" + hidden + "level = info\n",
			same + "level = info\n"},
		"a derived secret": {edited("info", `${upper(sensitive("one-line\nand-another"))}`), same + hidden,
			same + "level = (sensitive)\n(sensitive)\n"},
		"an unmarked secret": {arguments: edited("level = info", "api_token = Zq81kfPw73LmXs04")},
		"all of it":          {arguments: edited("info", "debug") + "\nsensitive = true"},
		"no template":        {arguments: `content = sensitive("listen = 8080\n")`},
		"base64":             {arguments: `content_base64 = "bGV2${sensitive("ZWwK")}"`},
	} {
		hosts := conformance.Hosts{"h": conformance.NewHost()}
		rewritten(t, hosts, first)
		item, secrets := rewritten(t, hosts, c.arguments)
		d := item.Deltas[0]
		before, after := secrets.RedactPlan(d.Before), secrets.RedactPlan(d.After)
		if before != c.before || after != c.after || d.Secret() != (c.after == "") {
			t.Errorf("%s: the plan shows %q -> %q", name, before, after)
		}
		text := fmt.Sprint(item) + secrets.Redact(hosts["h"].Files["/etc/f"].Content)
		if strings.Contains(text, "hunter") {
			t.Errorf("%s: a secret is in %s", name, text)
		}
	}
}

func TestRenewedCertificateShowsItsNames(t *testing.T) {
	h := conformance.NewHost()
	oldCertificate, oldKey := attrtest.SignsItself("old.example.com")
	certificate, key := attrtest.SignsItself("new.example.com")
	onHost := linux.File{Path: "/etc/f", Content: []byte(oldCertificate)}.StatusQueries()[0].(steps.Output)
	found := steps.OutputFact{Stdout: []byte(oldCertificate)}
	h.Outputs = map[string]func(*conformance.Host) steps.OutputFact{
		onHost.Script: func(*conformance.Host) steps.OutputFact { return found },
	}
	notes := func(text string) string {
		item, _ := rewritten(t, conformance.Hosts{"h": h}, "content = "+attrtest.Hidden(text))
		return strings.Join(item.Notes, "\n")
	}
	notes(oldCertificate + oldKey)
	until := linux.Certificates([]byte(certificate))[0].NotAfter.Format("2006-01-02")
	want := "the new certificate is for CN=new.example.com, from 0001-01-01 until " + until +
		"; the old one is for CN=old.example.com, until "
	if got := notes(certificate + key); !strings.HasPrefix(got, want) {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if got := notes("# a comment\n" + oldCertificate + oldKey); got != "" {
		t.Errorf("the same certificate has the note %q", got)
	}
}
