package cluster

import (
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/plan/secret"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/mesos/acl"
	"github.com/clusterform/clusterform/providers/mesos/isolators"
	"github.com/clusterform/clusterform/providers/mesos/state"
	"github.com/clusterform/clusterform/providers/tls"
)

// Block is the schema of mesos. providers.Setting explains the tags that tie attributes to flags.
type Block struct {
	Version   providers.Attr[string]         `cf:"version,required" doc:"version of Mesos, such as 1.11.0, or 1.11.0-0.9.0 for a release of ClusterD; flags and isolators are validated against this version"`
	Source    providers.Attr[providers.Ref]  `cf:"source" doc:"a package_source; default: the hosts' own repositories"`
	ZooKeeper providers.Attr[providers.Ref]  `cf:"zookeeper" doc:"the zookeeper block that elects the leading master"`
	ZK        providers.Attr[providers.Text] `cf:"zk" reaches:"server" doc:"URL of an external ZooKeeper ensemble: zk://host:2181,host:2181/path"`
	Alone     providers.Attr[bool]           `cf:"standalone" doc:"run one master without ZooKeeper, for testing"`
	ZKPath    providers.Attr[string]         `cf:"zk_path" doc:"znode path in ZooKeeper; default: /mesos"`
	Cluster   providers.Attr[string]         `cf:"cluster" feeds:"cluster" doc:"cluster name in the web UI; default: the block's label"`

	Addresses providers.Attr[map[string]string] `cf:"addresses" feeds:"ip" doc:"IPv4 addresses that the daemons listen on, by host; default: the host's private_address"`
	Hostnames providers.Attr[map[string]string] `cf:"hostnames" feeds:"hostname" doc:"host names that the daemons advertise, by host; default: the address"`
	LogDir    providers.Attr[string]            `cf:"log_dir" feeds:"log_dir" doc:"log directory of the daemons; default: /var/log/mesos"`
	Syslog    providers.Attr[bool]              `cf:"syslog" feeds:"?no-logger" doc:"send the daemons' output to syslog, as the packages' start wrapper does; false leaves it to the service manager's log, such as the journal"`
	Ulimit    providers.Attr[string]            `cf:"ulimit" feeds:"ULIMIT" doc:"arguments of ulimit for both daemons; default: -n 8192"`
	Colocated providers.Attr[bool]              `cf:"allow_colocated" doc:"allow a host to be both master and agent"`

	Open providers.Attr[bool] `cf:"open" doc:"anybody who reaches the daemons may use them, as far as tls and authentication allow: they take nothing from the configuration's secret"`

	Undeclared providers.Attr[string] `cf:"undeclared_flags" doc:"policy for files in the flag directories that set undeclared flags, attributes or resources: remove (default) deletes the files, refuse rejects the plan for that host"`

	Masters        *mastersBlock        `cf:"masters,block" doc:"the masters"`
	Agents         []agentsBlock        `cf:"agents,block" doc:"a group of agents with the same settings"`
	Rollout        *rolloutBlock        `cf:"rollout,block" doc:"how many agents may be unavailable at a time, their order, and how many may fail"`
	SSL            *sslBlock            `cf:"tls,block" reaches:"certificate" implies:"LIBPROCESS_SSL_CERT_FILE LIBPROCESS_SSL_KEY_FILE LIBPROCESS_SSL_CA_FILE LIBPROCESS_SSL_CA_DIR LIBPROCESS_SSL_CIPHERS executor_environment_variables" was:"ssl" doc:"TLS for all connections of the daemons"`
	Credentials    []credentialBlock    `cf:"credential,block" feeds:"credentials" doc:"a principal and its secret, known to the masters"`
	ACLs           []acl.Block          `cf:"acl,block" feeds:"acls" doc:"an ACL rule for masters and, where applicable, agents; rules are evaluated in order"`
	Authentication *authenticationBlock `cf:"authentication,block" doc:"authentication of agents, frameworks and HTTP clients"`
	Stops          []stopBlock          `cf:"stop,block" doc:"an intermediate version, named by its label, where Mesos can't be upgraded directly; apply goes one stop at a time unless -through is given"`
	state.Parts
	Permissive providers.Attr[bool] `cf:"acl_permissive" doc:"masters allow requests that match no ACL rule, as agents always do; default: true"`

	key *providers.Key // see Closed
}

// agentParts are what agents bring along besides their own settings: programs,
// files and the flags that name them. Each has a file of its own in this package.
type agentParts struct {
	Docker           *dockerBlock           `cf:"docker,block" doc:"the Docker engine for the Docker containerizer"`
	Registries       []registryBlock        `cf:"registry,block" feeds:"docker_config" implies:"quiet" doc:"credentials for a private image registry"`
	CNI              []cniBlock             `cf:"cni,block" implies:"network_cni_config_dir" doc:"a CNI network that containers can join by name"`
	CNIPlugins       *cniPluginsBlock       `cf:"cni_plugins,block" doc:"the source of the CNI plugins"`
	Modules          []moduleBlock          `cf:"module,block" feeds:"modules" doc:"a module that the agent loads"`
	Oversubscription *oversubscriptionBlock `cf:"oversubscription,block" doc:"offers allocated but unused resources to revocable tasks"`
	Domain           *domainBlock           `cf:"domain,block" feeds:"domain" doc:"the region and zone of the agents"`
	Disks            []diskBlock            `cf:"disk,block" doc:"a disk in addition to the disk of work_dir"`
	DefaultRole      providers.Attr[string] `cf:"default_role" sets:"default_role" doc:"role of resources that specify no role; default: *"`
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
	Service      providers.Attr[string]             `cf:"service" doc:"existing service of the daemon, created by another tool; clusterform configures the service to use the declared flags"`
	Quorum       providers.Attr[int]                `cf:"quorum" feeds:"quorum" doc:"quorum size: more than half of the masters; default: computed"`
	WorkDir      providers.Attr[string]             `cf:"work_dir" sets:"work_dir" doc:"directory of the replicated log; default: /var/lib/mesos"`
	Port         providers.Attr[int]                `cf:"port" sets:"port" doc:"default: 5050"`
	LoggingLevel providers.Attr[string]             `cf:"logging_level" sets:"logging_level" doc:"INFO, WARNING or ERROR"`
	StartTimeout providers.Attr[providers.Duration] `cf:"start_timeout" doc:"how long the masters may take to elect a leader; default: 2m"`
	Flags        providers.Attr[map[string]string]  `cf:"flags" doc:"any other flag of mesos-master"`
	Rebuild      providers.Attr[bool]               `cf:"rebuild_registry" doc:"allow rebuilding the registry when a single master becomes one of several; agents and tasks keep running, and weights, quotas and the maintenance schedule are restored"`
	masterParts
	Environment providers.Attr[map[string]string] `cf:"env" was:"environment" doc:"environment variables of mesos-master: LIBPROCESS_…, GLOG_v, and MESOS_… for flags that aren't set in flags"`
}

type agentsBlock struct {
	Group          string                               `cf:",label"`
	Range          diag.Range                           `cf:",range"`
	Hosts          providers.Attr[providers.Hosts]      `cf:"hosts,required" doc:"hosts of this group"`
	Source         providers.Attr[providers.Ref]        `cf:"source" doc:"a package_source for these hosts; default: the cluster's"`
	Service        providers.Attr[string]               `cf:"service" doc:"existing service of the daemon, created by another tool; clusterform configures the service to use the declared flags"`
	Containerizers providers.Attr[providers.StringList] `cf:"containerizers" sets:"containerizers" doc:"mesos, docker; tried in this order"`
	Isolators      providers.Attr[providers.StringList] `cf:"isolators" sets:"isolation" doc:"isolators of the Mesos containerizer"`
	Launcher       providers.Attr[string]               `cf:"launcher" sets:"launcher" doc:"linux or posix"`
	ImageProviders providers.Attr[providers.StringList] `cf:"image_providers" sets:"image_providers" doc:"docker, appc: images for the Mesos containerizer"`
	Attributes     providers.Attr[map[string]string]    `cf:"attributes" feeds:"attributes" doc:"agent attributes, sent to frameworks with offers"`
	Resources      providers.Attr[map[string]string]    `cf:"resources" feeds:"resources" doc:"cpus, mem, disk, ports and others, also with a role: \"cpus(prod)\""`
	WorkDir        providers.Attr[string]               `cf:"work_dir" sets:"work_dir" doc:"directory of sandboxes and metadata; default: /var/lib/mesos"`
	Port           providers.Attr[int]                  `cf:"port" sets:"port" doc:"default: 5051"`
	LoggingLevel   providers.Attr[string]               `cf:"logging_level" sets:"logging_level" doc:"INFO, WARNING or ERROR"`
	Credential     providers.Attr[string]               `cf:"credential" feeds:"credential" doc:"principal of the credential block that the agents use"`
	OnIncompatible providers.Attr[string]               `cf:"on_incompatible" doc:"policy for a change that is incompatible with an agent's checkpointed metadata: drain (default) moves the tasks and registers a new agent, replace kills the tasks, refuse rejects the change"`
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
	SignedBy          providers.Attr[providers.Ref]  `cf:"signed_by" doc:"a certificate block with is_ca, which signs a certificate for each host. Plans renew the host certificates"`
	Certificate       providers.Attr[providers.Text] `cf:"certificate" feeds:"ssl_certificate" doc:"one certificate for all hosts, with its chain (PEM), instead of signed_by"`
	Key               providers.Attr[providers.Text] `cf:"key" feeds:"ssl_key" doc:"private key of the certificate (PEM)"`
	KeyGroup          providers.Attr[string]         `cf:"key_group" doc:"a group that may read the key on the hosts, because executors read the key as the user of their task; default: root only. With signed_by, executors have a key of their own, which all users may read by default"`
	CA                providers.Attr[providers.Text] `cf:"ca" feeds:"ssl_ca" doc:"trusted CA certificates (PEM), in addition to signed_by; while you replace a self-signed certificate, include both the old and the new certificate"`
	Enabled           providers.Attr[bool]           `cf:"enabled" feeds:"LIBPROCESS_SSL_ENABLED" doc:"default: true; false disables TLS, after a pass in which daemons accept both TLS and plaintext"`
	SupportDowngrade  providers.Attr[bool]           `cf:"support_downgrade" feeds:"LIBPROCESS_SSL_SUPPORT_DOWNGRADE" doc:"permanently accept plaintext connections in addition to TLS; not needed to enable or disable TLS"`
	VerifyCertificate providers.Attr[bool]           `cf:"verify_server" feeds:"LIBPROCESS_SSL_VERIFY_SERVER_CERT" doc:"verify server certificates; without ca, plan checks the certificates against the hosts' trust store"`
	RequireClient     providers.Attr[bool]           `cf:"require_client" feeds:"LIBPROCESS_SSL_REQUIRE_CLIENT_CERT" doc:"reject clients without a certificate; clusterform presents the certificate of this block"`

	derived *tls.Authority // that signs instead of SignedBy; see Closed
}

func (b *sslBlock) off() bool { return b.Enabled.Set && !b.Enabled.V }

type credentialBlock struct {
	Principal string                      `cf:",label"`
	Range     diag.Range                  `cf:",range"`
	Secret    providers.Attr[secret.Text] `cf:"secret" doc:"secret of the principal; default: derived from the configuration's secret"`
}
