package metronome

import (
	_ "embed"
	"sync"

	"github.com/clusterform/clusterform/providers/kit/framework"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

//go:embed flags.json
var raw []byte

var table = sync.OnceValue(func() *release.Table { return release.ReadFlags(raw) })

// software has the variables of Metronome by the flags of Marathon that it makes of them
// (MetronomeConfig.scala).
var software = &framework.Software{
	Name: "metronome", Title: "Metronome", Keeps: "jobs", Unpackaged: true,
	Oldest: minimum.Metronome.Version(),
	Newest: "0.6.48", Port: 9000, TLSPort: 9443,
	Table: table, Component: "metronome", Words: true,
	Elsewhere: map[string]string{
		"mesos_master_url": "mesos or master", "zk_url": "zookeeper and zk_path", "leader_election_hostname": "hostnames", "mesos_role": "role",
		"play_server_http_port": "http_port", "mesos_failover_timeout": "failover_timeout",
		"mesos_authentication_enabled": "credential", "mesos_authentication_principal": "credential or principal", "mesos_authentication_secret_file": "credential",
		"play_server_https_port": "the tls block", "play_server_https_keystore_path": "the tls block", "play_server_https_keystore_password": "the tls block",
		"plugin_dir": "the plugins block", "plugin_conf": "the plugins block",
	},
	Names: map[string]string{
		"master": "mesos_master_url", "zk": "zk_url", "hostname": "leader_election_hostname", "http_port": "play_server_http_port", "https_port": "play_server_https_port",
		"failover_timeout": "mesos_failover_timeout", "mesos_authentication": "mesos_authentication_enabled",
		"ssl_keystore_path": "play_server_https_keystore_path", "ssl_keystore_password": "play_server_https_keystore_password",
	},
	NoHTTP: [2]string{"http_port", "disabled"},
	// Released versions have no /leader.
	Leader: "/info", Info: "/info", Headers: true,
}
