package mesos

import (
	"maps"
	"strings"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
	"github.com/clusterform/clusterform/providers/mesos/release"
	"github.com/clusterform/clusterform/providers/mesos/settings"
	"github.com/clusterform/clusterform/steps"
)

// protections are the settings that protect the port of a master or an agent (docs/authentication.md,
// authorization.md and ssl.md). TLS only ends with enabled = false: the plan refuses a removed tls block.
func protections(service string, of release.Component) daemon.Protections {
	const tls = "LIBPROCESS_SSL_ENABLED"
	table := daemon.Protections{
		{Setting: "--authenticate_agents", Holds: daemon.IsOn, What: "the authentication of agents"},
		{Setting: "--authenticate_frameworks", Holds: daemon.IsOn, What: "the authentication of frameworks"},
		{Setting: "--authenticate_http_frameworks", Holds: daemon.IsOn, What: "the authentication of HTTP frameworks"},
		{Setting: "--authenticate_http_executors", Holds: daemon.IsOn, What: "the authentication of executors"},
		{Setting: "--authenticate_http_readonly", Holds: daemon.IsOn, What: "the login for reading"},
		{Setting: "--authenticate_http_readwrite", Holds: daemon.IsOn, What: "the login for changes"},
		{Setting: "--ip", Holds: daemon.IsSet, Listens: true},
		{Setting: "--firewall_rules", Holds: daemon.IsSet, What: "the firewall rules"},
		{Setting: "--acls", Holds: daemon.IsSet, What: "all access rules"},
		{Setting: "permissive in --acls", Holds: daemon.IsOff, Refines: "--acls",
			What: "the denial of what no rule allows"},
		{Setting: "*_* in --acls", Refines: "--acls", Asked: true, What: "access rules in their present form"},
		{Setting: tls, Holds: daemon.IsOn, Asked: true, What: "TLS"},
		{Setting: "LIBPROCESS_SSL_SUPPORT_DOWNGRADE", Holds: func(v string) bool { return !daemon.IsOn(v) },
			Refines: tls, Asked: true, What: "the ban on plain connections"},
		{Setting: "LIBPROCESS_SSL_REQUIRE_CLIENT_CERT", Holds: daemon.IsOn, Refines: tls,
			What: "the demand for client certificates"},
	}
	closes := map[string]string{"--authenticate_http_readonly": "HTTP reads",
		"--authenticate_http_readwrite": "HTTP writes"}
	if of == release.Master {
		maps.Copy(closes, map[string]string{"--authenticate_agents": "agents", "--authenticate_frameworks": "frameworks",
			"--authenticate_http_frameworks": "HTTP frameworks"})
	}
	for i := range table {
		table[i].Address, table[i].Closes = "the port of "+service, closes[table[i].Setting]
	}
	return table
}

// presentRules returns the query for the file of access rules that clusterform replaces, and its reader. ok is
// false if it writes none.
func (m account) presentRules() (query steps.File, read func(plan.Facts) setting.List, ok bool) {
	for _, x := range m.files {
		ok = ok || x.File.Path == strings.TrimPrefix(m.Want["acls"], "file://")
	}
	query = document(strings.TrimPrefix(m.Want["acls"], "file://"))
	return query, func(f plan.Facts) setting.List {
		have, _ := query.In(f)
		return settings.Documents(setting.List{setting.Flag("acls", string(have.Content))}, nil)
	}, ok
}
