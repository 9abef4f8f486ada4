package proxy

import (
	"errors"
	"fmt"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// Labels can ask for HTTPS from a proxy that has no tls block. validate doesn't know those of running apps.

var errNoCertificate = errors.New("it needs TLS, and the proxy has no tls block")

// deadEnd reports whether an address redirects to HTTPS, which neither the proxy nor a trusted balancer serves.
func (s served) deadEnd(address string) bool {
	return s.settings.HTTPSPort == 0 && !s.settings.TrustsHeaders() && s.at(address).HTTPSOnly
}

var (
	redirectLeadsNowhere = plan.Rule{Kind: plan.Closes, Needs: plan.AllowAccess,
		When: "A proxy loses its `tls` block, while labels redirect an address to HTTPS."}
	portLacksCertificate = plan.Rule{Kind: plan.Breaks, Needs: plan.AllowInUse,
		When: "A `route` block has a port whose labels ask for TLS, and the proxy has no `tls` block. The " +
			"apply would fail."}
)

// withoutHTTPS returns the addresses that cease to work because the proxy has no tls block.
func (f *forecast) withoutHTTPS(addresses []string) (out []plan.Effect) {
	const remedy = "Give the proxy a tls block, or remove the label "
	for _, address := range addresses {
		if f.after.deadEnd(address) && !f.before.deadEnd(address) && f.before.at(address).HTTPSOnly {
			out = append(out, redirectLeadsNowhere.On(f.after.spell(address),
				"it redirects to HTTPS, which the proxy no longer serves", remedy+"HAPROXY_n_REDIRECT_TO_HTTPS."))
		}
	}
	for _, r := range f.after.table {
		if f.after.lacksCertificate(r) && !f.before.lacksCertificate(r) && !f.q.Rollback {
			out = append(out, portLacksCertificate.On(fmt.Sprintf("port %d of the proxy", r.Listen),
				errNoCertificate.Error()+", so apply fails", remedy+"HAPROXY_n_SSL_CERT."))
		}
	}
	return out
}

// lacksCertificate reports whether a route block has the port of r, and can't listen on it without a certificate.
func (s served) lacksCertificate(r table.Route) bool {
	address := fmt.Sprint(":", r.Listen)
	return slices.Contains(s.uncertified, r.Listen) && s.declared[address] && !s.at(address).answers()
}
