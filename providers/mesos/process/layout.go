package process

import "github.com/clusterform/clusterform/providers/linux"

// NamedFile is a file with the name it has in the address of its resource.
type NamedFile struct {
	Name string
	File linux.File
}

const (
	ZooKeeperPath = "/etc/mesos/zk"
	DefaultsPath  = "/etc/default/mesos"
	NoNetworks    = "/etc/mesos/no-cni" // an empty directory; see release.DockerCNI
	MasterService = "mesos-master"
	AgentService  = "mesos-slave" // in ledgers, whichever name the packages have for it
	MadeHere      = "# Made by clusterform.\n"
)

const StartPath = "/usr/local/libexec/clusterform-mesos"

// The ledger keeps these facts about an agent's service, to remove the agent from its cluster when
// its host is no longer declared.
const (
	OfCluster = "mesos_agent_of"
	OfHost    = "host"
	OfWorkDir = "work_dir"
	OfURL     = "url"
	OfName    = "hostname"
	OfIP      = "ip"
	OfRuntime = "runtime_dir"
)

const DefaultWorkDir = "/var/lib/mesos"

// DockerConfigPath is read by the agent through its flag docker_config, which
// hands it to both containerizers.
const DockerConfigPath = "/etc/mesos/docker-config.json"
