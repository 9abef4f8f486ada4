package linux

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// Unwell returns the finding about a daemon that doesn't work. why says what was observed. If
// its service doesn't run at all, the finding says that instead, with its own remedy.
func Unwell(f plan.Facts, unit, why string) []plan.Finding {
	s, asked := steps.Service{Name: unit}.In(f)
	logs := "sudo journalctl -u " + unit + " -n 50"
	switch {
	case asked && s.Error == "" && !s.Loaded:
		return []plan.Finding{{Problem: "the service " + unit + " isn't installed", Remedy: "Install it: clusterform apply"}}
	case asked && s.Sub == "auto-restart", asked && s.Active == "activating" && s.Restarts > 0:
		return []plan.Finding{{Problem: "the service " + unit + " ends soon after each start", Remedy: "Its log says why: " + logs}}
	case asked && s.Error == "" && !s.Running():
		return []plan.Finding{{Problem: fmt.Sprintf("the service %s isn't running (%s)", unit, s.Active), Remedy: "Start it: clusterform apply. Why it ended: " + logs}}
	case why != "":
		return []plan.Finding{{Problem: why, Remedy: "Its log tells more: " + logs}}
	}
	return nil
}

func (s Service) StatusQueries() []plan.Query { return []plan.Query{steps.Service{Name: s.Name}} }

// Status reports a service that is to run.
func (s Service) Status(in plan.Input) []plan.Report {
	if !is(s.Running) {
		return nil
	}
	return []plan.Report{{Kind: "service", Name: s.Name, Findings: Unwell(in.Facts, s.Name, "")}}
}

// renewal is how long before its end a certificate is reported that clusterform can't renew:
// authorities may take weeks.
const renewal = 30 * 24 * time.Hour

// certificate is a certificate file that isn't secret; ok says that the file is one.
func (s File) certificate() (q steps.File, ok bool) {
	return steps.File{Path: s.Path, Content: 64 << 10}, bytes.Contains(s.Content, []byte("-----BEGIN CERTIFICATE-----"))
}

// StatusQueries implements plan.StatusReporter: certificates have an end.
func (s File) StatusQueries() []plan.Query {
	if q, ok := s.certificate(); ok {
		return []plan.Query{q, steps.Clock{}}
	}
	return nil
}

func (s File) Status(in plan.Input) []plan.Report {
	q, ok := s.certificate()
	if !ok {
		return nil
	}
	have, _ := q.In(in.Facts)
	return CertificateStatus(s.Path, have.Content, in.Facts, renewal, "Get a new one, put it into the configuration and apply")
}

// CertificateStatus reports how long the first certificate of a PEM file is valid, by the clock
// of its host. It reports nothing about a file without one: the plan does that.
func CertificateStatus(path string, text []byte, f plan.Facts, early time.Duration, remedy string) []plan.Report {
	now, _ := steps.Clock{}.In(f)
	block, _ := pem.Decode(text)
	if block == nil || now.Now.IsZero() {
		return nil
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return nil
	}
	left := cert.NotAfter.Sub(now.Now)
	days := int(left / (24 * time.Hour))
	r := plan.Report{Kind: "certificate", Name: path, Facts: []plan.ReportField{
		{Name: "days_left", Value: days, Text: fmt.Sprintf("%d days left", days)},
		{Name: "not_after", Value: cert.NotAfter.UTC().Format(time.RFC3339), Text: "until " + cert.NotAfter.UTC().Format("2006-01-02")},
	}}
	switch {
	case left <= 0:
		r.Facts[0].Text = "expired"
		r.Findings = []plan.Finding{{Problem: "expired on " + cert.NotAfter.UTC().Format("2006-01-02"), Remedy: remedy}}
	case left < early:
		r.Findings = []plan.Finding{{Problem: fmt.Sprintf("expires in %d days", days), Remedy: remedy}}
	}
	return []plan.Report{r}
}
