package proxy

import (
	"net/netip"
	"path"
	"slices"
	"time"

	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

// listen makes the settings.
func (p *proxy) listen(b *Block) (ds diag.List) {
	seconds := func(a providers.Attr[providers.Duration], usual time.Duration) table.Seconds {
		if a.Set && (a.V.Duration < time.Second || a.V.Duration > 24*time.Hour) {
			ds = append(ds, diag.Errorf(a.At, "Invalid time", "The time must be from 1s to 24h.")...)
		}
		return table.Seconds(a.Or(providers.Duration{Duration: usual}).Seconds())
	}
	s := &p.settings
	port := func(a providers.Attr[int], usual int, block diag.Range) int {
		if n := a.Or(usual); a.Set && (n < 1 || n > 65535) {
			ds = append(ds, diag.Errorf(a.At, "Invalid port", "A port is a number from 1 to 65535, not %d.", n)...)
		} else if slices.Contains(s.OwnPorts(), n) {
			ds = append(ds, diag.Errorf(a.Place(block), "Port used twice",
				"The proxy already listens on the port %d. Use another one.", n)...)
		}
		return a.Or(usual)
	}
	*s = table.Settings{Address: b.Address.Or("0.0.0.0"), Groups: b.Groups.V,
		Strict: b.Strict.V, HTTPSByHost: b.HTTPSByHost.V, IgnoreLabels: b.IgnoreLabels.V, AccessLog: b.AccessLog.V,
		Timeout: seconds(b.Timeout, time.Minute), DrainTimeout: seconds(b.DrainTimeout, 30*time.Second)}
	p.healthDelay = time.Duration(seconds(b.HealthDelay, 10*time.Second)) * time.Second
	if b.HealthDelay.Set && !b.HealthPort.Set {
		ds = append(ds, diag.Errorf(b.HealthDelay.At, "No health check", "Set health_port, or remove health_delay.")...)
	}
	s.Port = port(b.Port, 80, b.Port.At)
	s.HealthPort = port(b.HealthPort, 0, b.HealthPort.At)
	if b.HTTPS != nil {
		s.HTTPSPort = port(b.HTTPS.Port, 443, b.HTTPS.Range)
	}
	if s.HealthPort != 0 && b.MetricsPort.V == s.HealthPort {
		s.MetricsPort = s.HealthPort
	} else {
		s.MetricsPort = port(b.MetricsPort, 0, b.MetricsPort.At)
	}
	for _, pattern := range s.IgnoreLabels {
		if _, err := path.Match(pattern, ""); err != nil || !table.IsLabel(pattern) {
			ds = append(ds, diag.Errorf(b.IgnoreLabels.At, "Invalid label", "%q isn't a label of marathon-lb or "+
				"Traefik. Write one such as HAPROXY_0_BACKEND_HEAD or HAPROXY_*_BACKEND_HEAD.", pattern)...)
		}
	}
	if a, err := netip.ParseAddr(s.Address); err != nil || a.Zone() != "" {
		ds = append(ds, diag.Errorf(b.Address.At, "Not an IP address", "%q isn't an IP address. "+
			"Remove address to listen on all IPv4 addresses.", s.Address)...)
	}
	return ds
}

// trust reads which load balancers may name the client of a request.
func (p *proxy) trust(b *Block) (ds diag.List) {
	p.settings.Trusted, p.settings.ProxyProtocol = b.Trusted.V, b.ProxyProtocol.V
	for _, network := range b.Trusted.V {
		if !table.Network(network).IsValid() {
			ds = append(ds, diag.Errorf(b.Trusted.At, "Invalid network",
				"%q isn't an IP address or a network such as 10.0.0.0/8.", network)...)
		}
	}
	if b.ProxyProtocol.V && len(b.Trusted.V) == 0 {
		ds = append(ds, diag.Errorf(b.ProxyProtocol.At, "No trusted balancers", "Whoever may use the PROXY protocol "+
			"can claim any address. Set trusted_balancers to the networks of your load balancers.")...)
	}
	return ds
}

// section matches a line that would end the section of the user's lines (configuration.txt of HAProxy, 2.1).
var section = lazy.Compile(`(?m)^\s*(global|defaults|frontend|backend|listen|userlist|peers|resolvers|mailers|` +
	`program|cache|ring|http-errors|log-forward|fcgi-app|crt-store|traces|acme)(\s|$)`)

// ownLines reads the block haproxy. HAProxy itself checks the lines on each host, before they are used.
func (p *proxy) ownLines(b *linesBlock) (ds diag.List) {
	if b == nil {
		return nil
	}
	p.settings.Lines = table.Lines{Global: b.Global.V, Defaults: b.Defaults.V, Frontend: b.Frontend.V,
		Backend: b.Backend.V}
	for _, a := range []providers.Attr[string]{b.Global, b.Defaults, b.Frontend, b.Backend} {
		if m := section.FindStringSubmatch(a.V); m != nil {
			ds = append(ds, diag.Errorf(a.At, "Section in lines for HAProxy", "%q begins another section, which "+
				"would take the proxy's own rules. Write only lines for the section that the attribute names.", m[1])...)
		}
	}
	return ds
}
