package marathon

import (
	_ "embed"
	"sync"

	version "github.com/hashicorp/go-version"

	"github.com/clusterform/clusterform/providers/kit/framework"
	"github.com/clusterform/clusterform/providers/kit/minimum"
	"github.com/clusterform/clusterform/providers/mesos/release"
)

//go:embed flags.json
var raw []byte

var table = sync.OnceValue(func() *release.Table { return release.ReadFlags(raw) })

var software = &framework.Software{
	Name: "marathon", Title: "Marathon", Keeps: "apps",
	Oldest: minimum.Marathon.Version(),
	Newest: "1.10.26", Port: 8080, TLSPort: 8443,
	Table: table, Component: "marathon",
	Elsewhere: map[string]string{
		"master": "mesos or master", "zk": "zookeeper and zk_path", "hostname": "hostnames", "mesos_role": "role", "http_port": "http_port",
		"failover_timeout": "failover_timeout", "logging_level": "logging_level", "http_credentials": "the login block",
		"mesos_authentication": "credential", "mesos_authentication_principal": "credential or principal", "mesos_authentication_secret": "credential", "mesos_authentication_secret_file": "credential",
		"ssl_keystore_path": "the tls block", "ssl_keystore_password": "the tls block", "https_port": "the tls block", "disable_http": "the tls block",
		"plugin_dir": "the plugins block", "plugin_conf": "the plugins block",
	},
	NoHTTP:    [2]string{"disable_http"},
	Directory: "/etc/marathon/conf", DirectoryUntil: version.Must(version.NewVersion("1.5.0")),
	Leader: "/v2/leader", Info: "/v2/info",
}
