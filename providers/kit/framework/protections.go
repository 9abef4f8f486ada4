package framework

import (
	"strings"

	"github.com/clusterform/clusterform/providers/kit/daemon"
)

// protections are the flags that protect the API, by Marathon's names (its docs: ssl-basic-access-authentication.md
// and plugin.md). Without the keystore alone, only the port for HTTPS closes.
func (s *Software) protections(hasAuthenticator bool) daemon.Protections {
	closedByPlugin := ""
	if hasAuthenticator {
		closedByPlugin = "API"
	}
	api := "the API of " + s.Title
	noHTTP := s.flagSetting(s.NoHTTP[0], s.NoHTTP[1])
	isNoHTTP := func(value string) bool { return value == noHTTP.Value }
	return daemon.Protections{
		{Setting: "--http_credentials", Holds: daemon.IsSet, Address: api, What: "the login", Closes: "API"},
		{Setting: "--plugin_conf", Holds: daemon.IsSet, Address: api, What: "the plugins, which may check clients",
			Closes: closedByPlugin},
		{Setting: "--zk", Holds: func(url string) bool { return strings.Contains(url, "@") },
			Closes: "nodes in ZooKeeper"},
		{Setting: "--ssl_keystore_path", Holds: daemon.IsSet, Address: api, What: "HTTPS", Asked: true},
		{Setting: noHTTP.Name, Holds: isNoHTTP, Address: api, What: "the ban on plain HTTP"},
		{Setting: "--http_address", Holds: daemon.IsOneAddress, Address: api, What: "the limit to http_address",
			Listens: true},
		{Setting: "--https_address", Holds: daemon.IsOneAddress, Address: api, What: "the limit to https_address",
			Listens: true},
	}
}
