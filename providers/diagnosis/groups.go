package diagnosis

import (
	"fmt"
	"maps"
	"slices"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// Some problems show only in the reports of several members.

// withRivals adds a finding to each group in which several members lead.
func withRivals(list []plan.Report) []plan.Report {
	leaders := map[[2]string][]int{}
	for i, r := range list {
		if key := [2]string{r.Service, r.Kind}; r.Leads && r.Well() && r.Service != "" {
			leaders[key] = append(leaders[key], i)
		}
	}
	for _, all := range leaders {
		if len(all) < 2 {
			continue
		}
		hosts := providers.Map(all, func(i int) string { return list[i].Host })
		for _, i := range all {
			list[i].Findings = []plan.Finding{{Problem: diag.Listed(hosts, 5) + " each claim to lead",
				Remedy: "If that lasts, they don't use the same election. " +
					"Give them the declared one: clusterform apply"}}
		}
	}
	return list
}

// withCutOffHosts replaces the failing connections of a host by one finding, if they concern several ports.
func withCutOffHosts(list []plan.Report) []plan.Report {
	for {
		silent := map[string][]plan.Report{}
		for _, r := range list {
			for _, host := range endsOfSilence(r) {
				silent[host] = append(silent[host], r)
			}
		}
		var host string
		for _, name := range slices.Sorted(maps.Keys(silent)) {
			if len(silent[name]) > len(silent[host]) {
				host = name
			}
		}
		var peers, servers []string
		for _, r := range silent[host] {
			peers, servers = append(peers, endsOfSilence(r)...), append(servers, r.Name)
		}
		if len(providers.SortedSet(servers)) < 2 {
			return list
		}
		peers = slices.DeleteFunc(providers.SortedSet(peers), func(name string) bool { return name == host })
		list = slices.DeleteFunc(list, func(r plan.Report) bool { return slices.Contains(endsOfSilence(r), host) })
		found := plan.Finding{Problem: fmt.Sprintf("%s is cut off: %d connections get no answer", host, len(servers)),
			Remedy: "Check its network and its firewall. To list the connections: clusterform doctor"}
		list = append(list, plan.Report{Kind: "connection", Name: "with " + diag.Listed(peers, 5), Host: host,
			Peers: peers, Findings: []plan.Finding{found}})
	}
}

// endsOfSilence returns both hosts of a connection that gets no answer; nil for any other report.
func endsOfSilence(r plan.Report) []string {
	if r.Kind != "connection" || len(r.Findings) == 0 || r.Findings[0].Symptom != plan.Unreachable ||
		len(r.Peers) != 1 || r.Peers[0] == "" {
		return nil
	}
	return []string{r.Host, r.Peers[0]}
}
