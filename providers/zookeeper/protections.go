package zookeeper

import (
	"strings"

	"github.com/clusterform/clusterform/providers/kit/daemon"
)

const (
	clientPorts = "the client port of ZooKeeper"
	quorumPorts = "the ports between ZooKeeper's servers"
	adminPort   = "ZooKeeper's admin server"
	peers       = "peers"
)

// protections are the settings that protect the ports of a server (zookeeperAdmin.md). Those with a leading *
// may also be Java properties, with the prefix -Dzookeeper.
var protections = daemon.Protections{
	{Setting: "*enforce.auth.enabled", Holds: daemon.IsOn, Address: clientPorts, What: "the demand for a login",
		Closes: "nodes"},
	{Setting: "*sessionRequireClientSASLAuth", Holds: daemon.IsOn, Address: clientPorts, What: "the demand for SASL",
		Closes: "nodes"},
	{Setting: "*" + superDigest, Holds: daemon.IsSet, Closes: "nodes"},
	{Setting: "*requireClientAuthScheme", Holds: daemon.IsSet, Address: clientPorts, What: "requireClientAuthScheme"},
	{Setting: "*skipACL", Holds: func(v string) bool { return v != "yes" }, Address: clientPorts,
		What: "the checks of ACLs"},
	{Setting: "clientPortAddress", Holds: daemon.IsOneAddress, Address: clientPorts, What: "the limit to one address",
		Listens: true},
	{Setting: "secureClientPort", Holds: daemon.IsSet, Address: clientPorts, What: "TLS", Asked: true},
	{Setting: "*ssl.clientAuth", Holds: needsCertificate, Refines: "secureClientPort", Address: clientPorts,
		What: "the demand for client certificates"},
	{Setting: sslQuorum, Holds: daemon.IsOn, Address: quorumPorts, What: "TLS", Closes: peers},
	{Setting: "*ssl.quorum.clientAuth", Holds: needsCertificate, Refines: sslQuorum, Address: quorumPorts,
		What: "the demand for certificates"},
	{Setting: "quorum.auth.serverRequireSasl", Holds: daemon.IsOn, Address: quorumPorts, What: "the demand for SASL",
		Closes: peers},
	{Setting: "*admin.needClientAuth", Holds: daemon.IsOn, Address: adminPort,
		What: "the demand for client certificates"},
	{Setting: "*admin.forceHttps", Holds: daemon.IsOn, Address: adminPort, What: "the ban on plain HTTP"},
	{Setting: "*admin.serverAddress", Holds: daemon.IsOneAddress, Address: adminPort, What: "the limit to one address"},
}

func needsCertificate(clientAuth string) bool {
	return clientAuth == "" || strings.EqualFold(clientAuth, "need")
}
