package framework

import (
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
)

// Block is what the blocks of all frameworks have.
type Block struct {
	Hosts     providers.Attr[providers.Hosts]   `cf:"hosts,required" doc:"hosts that run an instance; one instance is the leader, and a standby takes over when the leader stops"`
	Version   providers.Attr[string]            `cf:"version,required" doc:"version of the framework; flags are validated against this version"`
	Source    providers.Attr[providers.Ref]     `cf:"source" doc:"a package_source; default: the hosts' own repositories"`
	Libmesos  providers.Attr[providers.Ref]     `cf:"libmesos" feeds:"MESOS_NATIVE_JAVA_LIBRARY" doc:"a package_source of Mesos whose libmesos has Java bindings, for this framework only; default: the libmesos of the cluster"`
	Mesos     providers.Attr[providers.Ref]     `cf:"mesos" doc:"the mesos block whose cluster runs the tasks"`
	Master    providers.Attr[providers.Text]    `cf:"master" reaches:"server" feeds:"master" doc:"address of external Mesos masters: zk://host:2181,host:2181/mesos, or host:port"`
	ZooKeeper providers.Attr[providers.Ref]     `cf:"zookeeper" feeds:"zk" doc:"the zookeeper block that stores the state and elects the leader; default: the ensemble of the masters"`
	ZKPath    providers.Attr[string]            `cf:"zk_path" doc:"znode path in ZooKeeper; default: the type of this block, such as /marathon"`
	Addresses providers.Attr[map[string]string] `cf:"addresses" feeds:"LIBPROCESS_IP" doc:"IPv4 addresses of the instances, by host; default: the host's private_address"`
	Hostnames providers.Attr[map[string]string] `cf:"hostnames" feeds:"hostname" doc:"host names that instances advertise, by host; must be reachable for other instances and users; default: the address"`

	Open providers.Attr[bool] `cf:"open" doc:"anybody who reaches the API may run tasks, unless this block declares a login: it takes none, and no HTTPS, from the configuration's secret"`

	Role       providers.Attr[string] `cf:"role" sets:"mesos_role" doc:"Mesos role of the tasks; default: *"`
	Credential providers.Attr[string] `cf:"credential" implies:"mesos_authentication mesos_authentication_secret mesos_authentication_secret_file" doc:"principal of a credential block of the mesos block, with which the framework authenticates"`
	Principal  providers.Attr[string] `cf:"principal" feeds:"mesos_authentication_principal" doc:"principal of a framework that doesn't authenticate; default: the type of this block. The principal can never change: use \"\" for a framework that has run without a principal"`

	HTTPPort        providers.Attr[int]                  `cf:"http_port" feeds:"http_port" doc:"default: 8080 for Marathon, 9000 for Metronome"`
	FailoverTimeout providers.Attr[providers.Duration]   `cf:"failover_timeout" sets:"failover_timeout" in:"s" usual:"604800" doc:"Mesos kills all tasks when no instance has been connected for this long; default: 7 days"`
	Heap            providers.Attr[providers.Size]       `cf:"heap" doc:"Java heap; default: 512MB"`
	JavaOptions     providers.Attr[providers.StringList] `cf:"java_options" doc:"additional JVM options, such as garbage collector settings"`
	Flags           providers.Attr[providers.StringMap]  `cf:"flags" doc:"any other flag; boolean flags are true or false, and durations may have a unit"`
	Environment     providers.Attr[map[string]string]    `cf:"env" was:"environment" doc:"additional environment variables, such as LIBPROCESS_…; set flags with the flags attribute"`
	StartTimeout    providers.Attr[providers.Duration]   `cf:"start_timeout" doc:"how long an instance may take to respond and to register the framework; default: 5m"`

	TLS     *TLS     `cf:"tls,block" doc:"HTTPS for the API and the web UI"`
	Plugins *Plugins `cf:"plugins,block" implies:"plugin_dir plugin_conf" doc:"plugins, which are the same for Marathon and Metronome"`
}

// Embedder is the block of one framework, which embeds Block.
type Embedder interface{ shared() *Block }

func (b *Block) shared() *Block { return b }

// Exports explain what Expand exports.
var Exports = map[string]string{
	"leader_url": "URL of the leading instance; in outputs only",
	"name":       "the label",
	"role":       "Mesos role of the tasks",
	"urls":       "URLs of the instances",
	"version":    "version of the software",
}

// TLS is the block tls.
type TLS struct {
	Range       diag.Range                    `cf:",range"`
	Certificate providers.Attr[providers.Ref] `cf:"certificate,required" feeds:"ssl_keystore_path ssl_keystore_password" doc:"a certificate block that creates a keystore on every host of the framework"`
	Port        providers.Attr[int]           `cf:"port" feeds:"https_port" doc:"default: 8443 for Marathon, 9443 for Metronome"`
	Only        providers.Attr[bool]          `cf:"only" feeds:"disable_http" doc:"serve HTTPS only, and close http_port; with the secret, Marathon serves only HTTPS on http_port, unless you set this"`
	CA          providers.Attr[string]        `cf:"ca" doc:"CA certificate (PEM) with which clusterform verifies the server when only = true; default: the ca of the certificate block"`
	TrustStore  providers.Attr[string]        `cf:"trust_store" doc:"a keystore on the hosts with the CA certificates that Java trusts, readable without a password; with only = true, several instances need it to trust each other; default: for Marathon with the secret, one that has ca"`
}

// Plugins is the block plugins.
type Plugins struct {
	Range  diag.Range                           `cf:",range"`
	Jars   providers.Attr[providers.StringList] `cf:"jars,required" doc:"JAR files on the workstation, built for the same minor version of Marathon"`
	Config providers.Attr[providers.Text]       `cf:"config,required" doc:"JSON text that lists the plugins: jsonencode({ plugins = { authenticator = { plugin = \"…\", implementation = \"…\" } } })"`
}
