package proxy

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
	"github.com/clusterform/clusterform/providers/onhost/wire/table"
	"github.com/clusterform/clusterform/steps"
)

// attributesOf reads the attributes of a proxy block from its settings.
func attributesOf(s table.Settings) []plan.Delta {
	dns := table.DNS{Domain: usualDomain, Framework: feed.UsualFramework, TTL: table.Seconds(usualTTL.Seconds())}
	if s.DNS != nil {
		dns = *s.DNS
	}
	list := func(items []string) string { return strings.Join(items, ", ") }
	servers := func(items []string) string { return list(providers.Map(items, withoutDNSPort)) }
	port := func(n int) string { return when(n != 0, strconv.Itoa(n)) }
	return []plan.Delta{
		{Field: "groups", After: list(s.Groups)},
		{Field: "strict", After: strconv.FormatBool(s.Strict)},
		{Field: "https_by_host", After: strconv.FormatBool(s.HTTPSByHost)},
		{Field: "ignore_labels", After: list(s.IgnoreLabels)},
		{Field: "address", After: s.Address},
		{Field: "port", After: port(s.Port)},
		{Field: "health_port", After: port(s.HealthPort)},
		{Field: "metrics_port", After: port(s.MetricsPort)},
		{Field: "timeout", After: duration(s.Timeout)},
		{Field: "drain_timeout", After: duration(s.DrainTimeout)},
		{Field: "access_log", After: strconv.FormatBool(s.AccessLog)},
		{Field: "trusted_balancers", After: list(s.Trusted)},
		{Field: "proxy_protocol", After: strconv.FormatBool(s.ProxyProtocol)},
		{Field: "haproxy.global", After: s.Lines.Global},
		{Field: "haproxy.defaults", After: s.Lines.Defaults},
		{Field: "haproxy.frontend", After: s.Lines.Frontend},
		{Field: "haproxy.backend", After: s.Lines.Backend},
		{Field: "tls.port", After: port(s.HTTPSPort)},
		{Field: "dns.networks", After: list(dns.Networks)},
		{Field: "dns.resolvers", After: servers(dns.Resolvers)},
		{Field: "dns.fallback", After: servers(dns.Fallback)},
		{Field: "dns.domain", After: dns.Domain},
		{Field: "dns.framework", After: dns.Framework},
		{Field: "dns.ttl", After: duration(dns.TTL)},
		{Field: "dns.addresses", After: servers(dns.Servers)},
	}
}

func withoutDNSPort(server string) string {
	return strings.TrimSuffix(server, fmt.Sprint(":", dnsPort))
}

func duration(s table.Seconds) string {
	if s%60 == 0 {
		return fmt.Sprintf("%dm", s/60)
	}
	return fmt.Sprintf("%ds", s)
}

func (p *proxy) explainSettings(_ plan.Input, content plan.Delta) (edits []plan.Edit, ok bool) {
	var present table.Settings
	if json.Unmarshal([]byte(content.Before), &present) != nil {
		return nil, false
	}
	return settingsEdits(present, p.settings)
}

// undoSettings explains the return of earlier settings.
func undoSettings(_ plan.Input, content plan.Delta) ([]plan.Edit, bool) {
	var present, past table.Settings
	if json.Unmarshal([]byte(content.Before), &present) != nil || json.Unmarshal([]byte(content.After), &past) != nil {
		return nil, false
	}
	return settingsEdits(present, past)
}

func settingsEdits(present, next table.Settings) (edits []plan.Edit, ok bool) {
	before := attributesOf(present)
	for i, d := range attributesOf(next) {
		if d.Before = before[i].After; d.Before != d.After {
			d.Text = strings.Contains(d.Before+d.After, "\n")
			edits = append(edits, plan.Edit{Delta: d})
		}
	}
	return edits, edits != nil
}

// presentPlatforms asks for the file of the platforms, unless it is the declared one.
func (p *proxy) presentPlatforms() steps.File {
	return steps.File{Path: platformsPath, Digest: true, Content: mostBytes, Unless: plan.Hash(jsonOf(p.access))}
}

func (p *proxy) explainPlatforms(in plan.Input, _ plan.Delta) (edits []plan.Edit, ok bool) {
	var present []feed.Access
	have, _ := p.presentPlatforms().In(in.Facts)
	if json.Unmarshal(have.Content, &present) != nil {
		return nil, false
	}
	public := func(field string, before, after []string) {
		d := plan.Delta{Field: field, Before: strings.Join(before, ", "), After: strings.Join(after, ", ")}
		if d.Before != d.After { // a URL may have a login
			edits = append(edits, plan.Edit{Delta: d, Public: !strings.Contains(d.Before+d.After, "@")})
		}
	}
	public("platforms", providers.Map(present, func(a feed.Access) string { return a.Name }), p.platforms)
	for _, after := range p.access {
		before, followed := providers.First(present, func(a feed.Access) bool { return a.Name == after.Name })
		if !followed {
			continue
		}
		public("servers of "+after.Name, before.URLs, after.URLs)
		if before.URLs, before.Aliases = after.URLs, after.Aliases; !reflect.DeepEqual(before, after) {
			edits = append(edits, plan.Edit{Field: "access to " + after.Name})
		}
	}
	return edits, edits != nil
}

// explainName shows only the targets that a name gets or loses. The effects list the names of a new server.
func explainName(in plan.Input, d plan.Delta) ([]plan.Edit, bool) {
	switch {
	case in.Owned == nil:
		return nil, true
	case !strings.Contains(d.Field, "."): // it is about the file
		return nil, false
	}
	gone, added := targetsOnlyIn(d)
	return plan.Edited("dns: "+d.Field, gone, added), gone != added
}

// targetsOnlyIn returns the targets that only one side of the delta of a name has.
func targetsOnlyIn(d plan.Delta) (before, after string) {
	only := func(list, other string) string {
		others := providers.SortedSet(strings.Split(other, ", "))
		return strings.Join(slices.DeleteFunc(strings.Split(list, ", "), func(target string) bool {
			_, shared := slices.BinarySearch(others, target)
			return shared
		}), ", ")
	}
	return only(d.Before, d.After), only(d.After, d.Before)
}
