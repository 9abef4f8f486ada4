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
	Block: &Block{},
	Names: map[string]string{
		"master": "mesos_master_url", "zk": "zk_url", "hostname": "leader_election_hostname", "http_port": "play_server_http_port", "https_port": "play_server_https_port",
		"failover_timeout": "mesos_failover_timeout", "mesos_authentication": "mesos_authentication_enabled",
		"ssl_keystore_path": "play_server_https_keystore_path", "ssl_keystore_password": "play_server_https_keystore_password",
	},
	NoHTTP: [2]string{"http_port", "disabled"},
	// Released versions have no /leader.
	Leader: "/info", Info: "/info", Headers: true,
}
