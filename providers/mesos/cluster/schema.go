package cluster

import (
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/acl"
	"github.com/clusterform/clusterform/providers/mesos/isolators"
	"github.com/clusterform/clusterform/providers/mesos/state"
)

// Block is the schema of mesos. providers.Setting explains the tags that tie attributes to flags.
type Block struct {
	Version   providers.Attr[string]         `cf:"version,required" doc:"version of Mesos, such as 1.11.0, or 1.11.0-0.9.0 for a release of ClusterD: flags and isolators are checked against it"`
	Source    providers.Attr[providers.Ref]  `cf:"source" doc:"a package_source; default: the hosts' own repositories"`
	ZooKeeper providers.Attr[providers.Ref]  `cf:"zookeeper" doc:"the zookeeper block that elects the leading master"`
	ZK        providers.Attr[providers.Text] `cf:"zk" reaches:"server" doc:"a ZooKeeper that isn't declared here: zk://host:2181,host:2181/path"`
	Alone     providers.Attr[bool]           `cf:"standalone" doc:"one master without ZooKeeper, for trials"`
	ZKPath    providers.Attr[string]         `cf:"zk_path" doc:"path within the ensemble; default: /mesos"`
	Cluster   providers.Attr[string]         `cf:"cluster" feeds:"cluster" doc:"name that the web pages show; default: the block's label"`

	Addresses providers.Attr[map[string]string] `cf:"addresses" feeds:"ip" doc:"IPv4 addresses that the daemons listen on, by host, where they differ from the host's address"`
	Hostnames providers.Attr[map[string]string] `cf:"hostnames" feeds:"hostname" doc:"names that the daemons announce, by host; default: the address"`
	LogDir    providers.Attr[string]            `cf:"log_dir" feeds:"log_dir" doc:"where the daemons log; default: /var/log/mesos"`
	Syslog    providers.Attr[bool]              `cf:"syslog" feeds:"?no-logger" doc:"send the daemons' output to syslog, as the packages' start wrapper does; false leaves it to the service manager's log, such as the journal"`
	Ulimit    providers.Attr[string]            `cf:"ulimit" feeds:"ULIMIT" doc:"arguments of ulimit for both daemons; default: -n 8192"`
	Colocated providers.Attr[bool]              `cf:"allow_colocated" doc:"allow a host to be both master and agent"`

	Undeclared providers.Attr[string] `cf:"undeclared_flags" doc:"what to do with files in the flag directories that set undeclared flags, attributes or resources: remove (default), or refuse to plan such a host"`

	Masters        *mastersBlock        `cf:"masters,block" doc:"the masters"`
	Agents         []agentsBlock        `cf:"agents,block" doc:"a group of agents with the same settings"`
	Rollout        *rolloutBlock        `cf:"rollout,block" doc:"how many agents may be unavailable at a time, in which order, and how many may fail"`
	SSL            *sslBlock            `cf:"tls,block" reaches:"certificate" implies:"LIBPROCESS_SSL_CERT_FILE LIBPROCESS_SSL_KEY_FILE LIBPROCESS_SSL_CA_FILE LIBPROCESS_SSL_CA_DIR LIBPROCESS_SSL_CIPHERS executor_environment_variables" was:"ssl" doc:"TLS for all connections of the daemons"`
	Credentials    []credentialBlock    `cf:"credential,block" feeds:"credentials" doc:"a principal and its secret, known to the masters"`
	ACLs           []acl.Block          `cf:"acl,block" feeds:"acls" doc:"an access control rule for masters and, where it applies to them, agents; rules are tried in order"`
	Authentication *authenticationBlock `cf:"authentication,block" doc:"who must authenticate"`
	Stops          []stopBlock          `cf:"stop,block" doc:"an intermediate version, named by its label, where Mesos can't be upgraded directly; apply goes one stop at a time unless -through is given"`
	state.Parts
	Permissive providers.Attr[bool] `cf:"acl_permissive" doc:"masters allow what no rule covers, as agents always do; default: true"`
}

// agentParts are what agents bring along besides their own settings: programs,
// files and the flags that name them. Each has a file of its own in this package.
type agentParts struct {
	Docker           *dockerBlock           `cf:"docker,block" doc:"the Docker engine for the containerizer docker"`
	Registries       []registryBlock        `cf:"registry,block" feeds:"docker_config" implies:"quiet" doc:"credentials for a private image registry"`
	CNI              []cniBlock             `cf:"cni,block" implies:"network_cni_config_dir" doc:"a network that containers can join by name"`
	CNIPlugins       *cniPluginsBlock       `cf:"cni_plugins,block" doc:"the source of the CNI plugins"`
	Modules          []moduleBlock          `cf:"module,block" feeds:"modules" doc:"a module that the agent loads"`
	Oversubscription *oversubscriptionBlock `cf:"oversubscription,block" doc:"offers allocated but unused resources to tasks that can be revoked"`
	Domain           *domainBlock           `cf:"domain,block" feeds:"domain" doc:"the region and zone of the agents"`
	Disks            []diskBlock            `cf:"disk,block" doc:"an additional disk besides that of the work_dir"`
	DefaultRole      providers.Attr[string] `cf:"default_role" sets:"default_role" doc:"role of resources without one; default: *"`
}

// masterParts are the same for masters.
type masterParts struct {
	Modules []moduleBlock `cf:"module,block" feeds:"modules" doc:"a module that the masters load"`
	Domain  *domainBlock  `cf:"domain,block" feeds:"domain" doc:"the region and zone of the masters"`
}

type mastersBlock struct {
	Range        diag.Range                         `cf:",range"`
	Hosts        providers.Attr[providers.Hosts]    `cf:"hosts,required" doc:"one, three or five hosts"`
	Source       providers.Attr[providers.Ref]      `cf:"source" doc:"a package_source for these hosts; default: the cluster's"`
	Service      providers.Attr[string]             `cf:"service" doc:"a service that another tool made for the daemon; clusterform makes it start the daemon with the declared flags"`
	Quorum       providers.Attr[int]                `cf:"quorum" feeds:"quorum" doc:"more than half of the masters; default: computed"`
	WorkDir      providers.Attr[string]             `cf:"work_dir" sets:"work_dir" doc:"replicated log; default: /var/lib/mesos"`
	Port         providers.Attr[int]                `cf:"port" sets:"port" doc:"default: 5050"`
	LoggingLevel providers.Attr[string]             `cf:"logging_level" sets:"logging_level" doc:"INFO, WARNING or ERROR"`
	StartTimeout providers.Attr[providers.Duration] `cf:"start_timeout" doc:"how long the masters may take to elect a leader; default: 2m"`
	Flags        providers.Attr[map[string]string]  `cf:"flags" doc:"any other flag of mesos-master"`
	Rebuild      providers.Attr[bool]               `cf:"rebuild_registry" doc:"allow rebuilding the registry when a single master becomes one of several; agents and tasks stay, and weights, quotas and the maintenance schedule are restored"`
	masterParts
	Environment providers.Attr[map[string]string] `cf:"env" was:"environment" doc:"environment variables of mesos-master: LIBPROCESS_…, GLOG_v, and MESOS_… for flags that aren't set in flags"`
}

type agentsBlock struct {
	Group          string                               `cf:",label"`
	Range          diag.Range                           `cf:",range"`
	Hosts          providers.Attr[providers.Hosts]      `cf:"hosts,required" doc:"hosts of this group"`
	Source         providers.Attr[providers.Ref]        `cf:"source" doc:"a package_source for these hosts; default: the cluster's"`
	Service        providers.Attr[string]               `cf:"service" doc:"a service that another tool made for the daemon; clusterform makes it start the daemon with the declared flags"`
	Containerizers providers.Attr[providers.StringList] `cf:"containerizers" sets:"containerizers" doc:"mesos, docker; tried in this order"`
	Isolators      providers.Attr[providers.StringList] `cf:"isolators" sets:"isolation" doc:"isolators of the Mesos containerizer"`
	Launcher       providers.Attr[string]               `cf:"launcher" sets:"launcher" doc:"linux or posix"`
	ImageProviders providers.Attr[providers.StringList] `cf:"image_providers" sets:"image_providers" doc:"docker, appc: images for the Mesos containerizer"`
	Attributes     providers.Attr[map[string]string]    `cf:"attributes" feeds:"attributes" doc:"attributes that frameworks see"`
	Resources      providers.Attr[map[string]string]    `cf:"resources" feeds:"resources" doc:"cpus, mem, disk, ports and others, also with a role: \"cpus(prod)\""`
	WorkDir        providers.Attr[string]               `cf:"work_dir" sets:"work_dir" doc:"sandboxes and metadata; default: /var/lib/mesos"`
	Port           providers.Attr[int]                  `cf:"port" sets:"port" doc:"default: 5051"`
	LoggingLevel   providers.Attr[string]               `cf:"logging_level" sets:"logging_level" doc:"INFO, WARNING or ERROR"`
	Credential     providers.Attr[string]               `cf:"credential" feeds:"credential" doc:"principal of the credential block that the agents use"`
	OnIncompatible providers.Attr[string]               `cf:"on_incompatible" doc:"what to do when an agent's metadata doesn't allow a change: drain (default) moves its tasks and starts it as a new agent, replace kills them, refuse changes nothing"`
	StartTimeout   providers.Attr[providers.Duration]   `cf:"start_timeout" doc:"how long an agent may take to register; default: 2m"`
	Flags          providers.Attr[map[string]string]    `cf:"flags" doc:"any other flag of mesos-agent"`
	agentParts
	companions  []string                          // isolators that were added
	Environment providers.Attr[map[string]string] `cf:"env" was:"environment" doc:"environment variables of mesos-agent: LIBPROCESS_…, GLOG_v, and MESOS_… for flags that aren't set in flags"`
}

func (a *agentsBlock) isolation() isolators.Agents {
	out := isolators.Agents{Isolators: a.Isolators, Containerizers: a.Containerizers, ImageProviders: a.ImageProviders, Launcher: a.Launcher, Flags: a.Flags}
	out.Modules = providers.Map(a.Modules, func(m moduleBlock) string { return m.Name })
	return out
}

type sslBlock struct {
	Range             diag.Range                     `cf:",range"`
	SignedBy          providers.Attr[providers.Ref]  `cf:"signed_by" doc:"a certificate block with is_ca, which signs a certificate for each host. Plans renew these"`
	Certificate       providers.Attr[providers.Text] `cf:"certificate" feeds:"ssl_certificate" doc:"instead of signed_by: PEM text of one certificate for all hosts, with its chain"`
	Key               providers.Attr[providers.Text] `cf:"key" feeds:"ssl_key" doc:"PEM text of its private key"`
	KeyGroup          providers.Attr[string]         `cf:"key_group" doc:"a group that may read the key on the hosts, because executors read it as the user of their task; default: root only. With signed_by, executors have a key of their own, which all users may read by default"`
	CA                providers.Attr[providers.Text] `cf:"ca" feeds:"ssl_ca" doc:"PEM text of the trusted authorities, in addition to signed_by; while you replace a self-signed certificate, both the old and the new one"`
	Enabled           providers.Attr[bool]           `cf:"enabled" feeds:"LIBPROCESS_SSL_ENABLED" doc:"default: true; false switches TLS off, with a pass in which daemons accept both"`
	SupportDowngrade  providers.Attr[bool]           `cf:"support_downgrade" feeds:"LIBPROCESS_SSL_SUPPORT_DOWNGRADE" doc:"also accept connections without TLS permanently; not needed for switching TLS on or off"`
	VerifyCertificate providers.Attr[bool]           `cf:"verify_server" feeds:"LIBPROCESS_SSL_VERIFY_SERVER_CERT" doc:"verify server certificates; without ca, plan checks that the hosts' trust store verifies them"`
	RequireClient     providers.Attr[bool]           `cf:"require_client" feeds:"LIBPROCESS_SSL_REQUIRE_CLIENT_CERT" doc:"reject clients without a certificate; clusterform uses the one of this block"`
}

func (b *sslBlock) off() bool { return b.Enabled.Set && !b.Enabled.V }

type credentialBlock struct {
	Principal string                      `cf:",label"`
	Range     diag.Range                  `cf:",range"`
	Secret    providers.Attr[secret.Text] `cf:"secret,required" doc:"secret of the principal"`
}
