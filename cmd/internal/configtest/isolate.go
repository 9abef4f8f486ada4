package configtest

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/cmd/internal/mirror"
	"github.com/clusterform/clusterform/cmd/internal/run"
	"github.com/clusterform/clusterform/cmd/internal/view"
	"github.com/clusterform/clusterform/hcl/config"
	"github.com/clusterform/clusterform/images/buildkit/registry"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/lazy"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
	"github.com/clusterform/clusterform/steps/lab"
)

// archives asks for the package archives of a host's distribution.
var archives = steps.Output{Script: `cd /etc/apt && cat sources.list sources.list.d/* mirrors/* 2>/dev/null |
grep -v '^ *#' | grep -oE 'https?://[^[:space:]]+'`}

// useMirror makes a host trust the mirror, and find it and the other hosts under their real names.
const useMirror = `set -e
certificate=/usr/local/share/ca-certificates/clusterform-test.crt
if [ ! -e $certificate ]; then
  mkdir -p "${certificate%/*}"
  printf %s "$CERTIFICATE" | tee $certificate >>/etc/ssl/certs/ca-certificates.crt
fi
[ ! -d /etc/apt/apt.conf.d ] ||
  printf 'Acquire::%s::Proxy "DIRECT";\n' http https >/etc/apt/apt.conf.d/zz-clusterform-test
printf %s "$NAMES" | while read -r line; do grep -qxF "$line" /etc/hosts || echo "$line" >>/etc/hosts; done`

// isolate cuts the hosts off from everything but a mirror, before a configuration has touched them.
func (f *file) isolate(ctx context.Context) error {
	m, s := f.machines, f.site
	reachable, ds := destinations(ctx, f.Lab.Reach)
	if ds != nil {
		return ds
	}
	hosts := map[string]*providers.Host{}
	for _, name := range s.hostNames() {
		hosts[name] = &providers.Host{Name: name, Address: m.Address(name), SSH: m.SSH}
	}
	session, ds := run.OnHosts(f.Options, hosts)
	if session == nil {
		return ds
	}
	defer session.Close()
	first := s.hostNames()[0]
	facts, errs := session.Read(ctx, map[string][]plan.Query{first: {archives}})
	if len(errs) > 0 {
		return run.HostProblems(errs)
	}
	listed, _ := archives.In(facts[first])
	for text := range strings.FieldsSeq(listed.String()) {
		if u := webURL(text); u != nil {
			s.sources = append(s.sources, mirror.Source{URL: u, Tree: true})
		}
	}
	names, diverted := s.served(m.Gateway)
	own := map[string]string{}
	for host, h := range hosts {
		for _, name := range append([]string{host, h.Address}, s.aliases[host]...) {
			own[name] = h.Address
		}
	}
	var err error
	m.mirror, err = mirror.Start(mirror.Options{Dir: filepath.Join(m.Dir, "mirror"), Address: m.Gateway,
		Clients: m.Network, Names: names, Sources: s.sources, Tags: s.pushed, Hosts: own,
		Upstream: f.upstream()})
	if err == nil {
		err = m.Isolate(ctx, lab.Isolation{Reachable: reachable, Diverted: diverted, Target: m.mirror.Address})
	}
	if err != nil {
		return err
	}
	env := map[string]string{"CERTIFICATE": m.mirror.Certificate, "NAMES": s.hostsFile(m, names)}
	ops := map[string]plan.Operation{}
	for _, host := range s.hostNames() {
		ops[host] = steps.Command{Label: "isolation", Script: useMirror, Env: env}
	}
	s.remarks = slices.Insert(s.remarks, 0, isolationNote(names, f.Lab.Reach))
	return run.HostProblems(session.Perform(ctx, ops)).Err()
}

// blocked matches how programs report the firewall, and the mirror's refusal.
var blocked = lazy.Compile(`(?i)refused|prohibited|unreachable|no route|couldn't connect|failed to connect|` +
	`are isolated|forbidden`)

// blameIsolation tells what the isolation of the hosts may have to do with a failure.
func (f *file) blameIsolation(r view.TestResult) {
	if f.machines == nil || f.machines.mirror == nil {
		return
	}
	failures := f.machines.mirror.Failures()
	if failures != nil {
		f.View.Note("This machine couldn't read for the hosts: " + diag.Listed(failures, 3) + ".")
	}
	if failures == nil && r.Status == view.TestError &&
		blocked.MatchString(fmt.Sprint(r.Diagnostics.Err(), r.Journals)) {
		reach, omit := "reach in the lab block", "omit"
		if f.isRehearsal() {
			reach, omit = "-reach", "-omit"
		}
		f.View.Note(fmt.Sprintf("If this needs a server outside the test, let the hosts reach one (%s), or leave "+
			"the block out (%s).", reach, omit))
	}
}

// served returns the host names for which the mirror answers, and the addresses at which hosts look for them.
func (o *outside) served(gateway netip.Addr) (names []string, addresses []netip.AddrPort) {
	urls := providers.Map(o.sources, func(s mirror.Source) *url.URL { return s.URL })
	for _, host := range o.pulled {
		urls = append(urls, &url.URL{Scheme: "https", Host: host}, &url.URL{Scheme: "http", Host: host})
	}
	for _, u := range urls {
		port, err := strconv.ParseUint(mirror.Port(u), 10, 16)
		if err != nil || u.Hostname() == "" || registry.IsLoopback(u.Host) {
			continue
		}
		ip, err := netip.ParseAddr(u.Hostname())
		if err != nil {
			ip = gateway
		}
		names = append(names, strings.ToLower(u.Hostname()))
		if at := netip.AddrPortFrom(ip, uint16(port)); ip.Is4() && !slices.Contains(addresses, at) {
			addresses = append(addresses, at)
		}
	}
	return providers.SortedSet(names), addresses
}

// hostsFile returns the lines of /etc/hosts for the aliases of the hosts, and for the mirror.
func (s *site) hostsFile(m *Machines, mirrored []string) string {
	var lines strings.Builder
	for _, host := range s.hostNames() {
		for _, alias := range s.aliases[host] {
			fmt.Fprintln(&lines, m.Address(host), alias)
		}
	}
	for _, name := range mirrored {
		if net.ParseIP(name) == nil {
			fmt.Fprintln(&lines, m.Gateway, name)
		}
	}
	return lines.String()
}

func isolationNote(mirrored []string, reach []config.Word) string {
	note := "The hosts are isolated."
	if len(reach) > 0 {
		texts := providers.Map(reach, func(w config.Word) string { return w.Text })
		note = "The hosts are isolated, except from " + strings.Join(texts, ", ") + "."
	}
	return note + " They can only download from " + strings.Join(mirrored, ", ") + "."
}

// destinations reads the elements of reach: HOST, HOST:PORT or a network.
func destinations(ctx context.Context, reach []config.Word) (all []lab.Destination, ds diag.List) {
	for _, w := range reach {
		if network, err := netip.ParsePrefix(w.Text); err == nil && network.Addr().Is4() {
			all = append(all, lab.Destination{Network: network.Masked()})
			continue
		}
		host, portText, hasPort := strings.Cut(w.Text, ":")
		port, err := strconv.ParseUint(portText, 10, 16)
		if hasPort && (err != nil || port == 0) || hostWord.FindString(host) != host {
			ds = append(ds, diag.Errorf(w.Range, "Invalid address", "%q is no address that hosts can reach. "+
				"Write HOST, HOST:PORT, or an IPv4 network such as 10.1.0.0/16.", w.Text)...)
			continue
		}
		addresses, err := net.DefaultResolver.LookupNetIP(ctx, "ip4", host)
		if err != nil {
			ds = append(ds, diag.Errorf(w.Range, "Unknown host", "This machine can't resolve %s. "+
				"Correct the name, or write its IPv4 address.", host)...)
		}
		for _, a := range addresses {
			all = append(all, lab.Destination{Network: netip.PrefixFrom(a.Unmap(), 32), Port: uint16(port)})
		}
	}
	return all, ds
}
