package linux

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

const (
	// Renewal is how long before its end a certificate is reported that clusterform can't renew:
	// authorities may take weeks. Replace is the remedy.
	Renewal = 30 * 24 * time.Hour
	Replace = "Get a new one, put it into the configuration and apply"
)

// certificates asks for the certificates in the file, without a key that it may also have. ok says
// that the declared content has any.
func (s File) certificates() (q steps.Output, ok bool) {
	const begin = "-----BEGIN CERTIFICATE-----"
	q.Script = "sed -n '/^" + begin + "/,/^-----END /p' " + steps.Quote(s.Path)
	for _, text := range [][]byte{s.Content, s.Shown, []byte(s.Secret.Reveal())} {
		ok = ok || bytes.Contains(text, []byte(begin))
	}
	return q, ok
}

// renewal is the note on a file whose first certificate changes. It has only what every client of TLS sees.
type renewal struct {
	present  steps.Output
	declared *x509.Certificate
}

// certificateNotes returns the guards for a change of the content. The first certificate of a bundle of
// authorities says nothing about the rest.
func (s File) certificateNotes() []plan.Guard {
	chain := s.declaredCertificates()
	if len(chain) == 0 || len(chain) > 1 && chain[0].IsCA {
		return nil
	}
	present, _ := s.certificates()
	return []plan.Guard{renewal{present, chain[0]}}
}

func (r renewal) Effects(q *plan.Inquiry, lane string) []plan.Effect {
	facts, _ := q.Ask(lane, r.present)
	have, _ := r.present.In(facts)
	old := Certificates(have.Stdout)
	note := fmt.Sprintf("the new certificate is for %s, from %s until %s", namesOf(r.declared),
		dateOf(r.declared.NotBefore), dateOf(r.declared.NotAfter))
	switch {
	case len(old) == 0:
	case old[0].Equal(r.declared):
		return nil
	case namesOf(old[0]) == namesOf(r.declared):
		note += "; the old one is valid until " + dateOf(old[0].NotAfter)
	default:
		note += fmt.Sprintf("; the old one is for %s, until %s", namesOf(old[0]), dateOf(old[0].NotAfter))
	}
	q.Note(note)
	return nil
}

// namesOf lists the names and addresses of a certificate, or else its subject.
func namesOf(c *x509.Certificate) string {
	names := providers.SortedSet(slices.Concat(c.DNSNames, providers.Map(c.IPAddresses, net.IP.String)))
	return cmp.Or(strings.Join(names, ", "), c.Subject.String())
}

func dateOf(t time.Time) string { return t.UTC().Format(time.DateOnly) }

// StatusQueries implements plan.StatusReporter: certificates have an end.
func (s File) StatusQueries() []plan.Query {
	if q, ok := s.certificates(); ok {
		return []plan.Query{q, steps.Clock{}}
	}
	return nil
}

func (s File) Status(in plan.Input) []plan.Report {
	q, _ := s.certificates()
	have, _ := q.In(in.Facts)
	chain := Certificates(have.Stdout)
	if len(chain) == 0 && have.Status == 0 && !have.Late && len(s.declaredCertificates()) > 0 {
		return UnusableCertificate(s.Path, s.Path+" contains no readable certificate")
	}
	return CertificateStatus(s.Path, chain, in.Facts, Renewal, Replace)
}

func (s File) declaredCertificates() []*x509.Certificate {
	return Certificates(slices.Concat(s.Content, s.Shown, []byte(s.Secret.Reveal())))
}

// UnusableCertificate reports a declared certificate whose files can't be used.
func UnusableCertificate(name, why string) []plan.Report {
	return []plan.Report{{Kind: "certificate", Name: name, Findings: []plan.Finding{{
		Problem: why + ", so programs that read it won't start again", Remedy: "Write it again: clusterform apply"}}}}
}

// Certificates returns the readable certificates of a PEM text.
func Certificates(text []byte) (out []*x509.Certificate) {
	for {
		var block *pem.Block
		if block, text = pem.Decode(text); block == nil {
			return out
		}
		if c, err := x509.ParseCertificate(block.Bytes); err == nil && block.Type == "CERTIFICATE" {
			out = append(out, c)
		}
	}
}

// CertificateStatus reports how long the first certificate of a file is valid, by the clock of its
// host, and the authorities in its chain that end earlier. It reports nothing about a file without
// a certificate.
func CertificateStatus(name string, chain []*x509.Certificate, f plan.Facts, early time.Duration,
	remedy string) []plan.Report {
	now, _ := steps.Clock{}.In(f)
	if len(chain) == 0 || now.Now.IsZero() {
		return nil
	}
	report := func(name string, end time.Time) plan.Report {
		left, date := end.Sub(now.Now), dateOf(end)
		days := int(left / (24 * time.Hour))
		r := plan.Report{Kind: "certificate", Name: name, Facts: []plan.ReportField{
			{Name: "days_left", Value: days, Text: fmt.Sprintf("%d days left", days)},
			{Name: "not_after", Value: end.UTC().Format(time.RFC3339), Text: "until " + date},
		}}
		switch {
		case left <= 0:
			r.Facts[0].Text = "expired"
			r.Findings = []plan.Finding{{Problem: "expired on " + date, Remedy: remedy}}
		case left < early:
			r.Findings = []plan.Finding{{Problem: fmt.Sprintf("expires in %d days", days), Remedy: remedy,
				Symptom: plan.Advisory}}
		}
		return r
	}
	out := []plan.Report{report(name, chain[0].NotAfter)}
	if from := chain[0].NotBefore; now.Now.Before(from) {
		out[0].Findings = []plan.Finding{{Remedy: remedy,
			Problem: "by the host's clock, it isn't valid before " + from.UTC().Format(time.RFC3339)}}
	}
	for i := 1; i < len(chain) && chain[i-1].CheckSignatureFrom(chain[i]) == nil; i++ {
		if c := chain[i]; c.NotAfter.Before(chain[0].NotAfter) {
			out = append(out, report(fmt.Sprintf("%s (%s)", name, c.Subject), c.NotAfter))
		}
	}
	return out
}
