package framework

import (
	"github.com/clusterform/clusterform/providers/kit/daemon"
	"github.com/clusterform/clusterform/providers/kit/daemon/setting"
)

// attributes are those of the blocks, by the flags that they become.
var attributes = map[string]string{"--mesos_role": "role", "--http_port": "http_port", "--https_port": "tls.port",
	"--hostname": "hostnames", "LIBPROCESS_IP": "addresses", "--logging_level": "logging_level",
	"--http_credentials": "login", "--mesos_authentication_principal": "principal",
	"--failover_timeout": "failover_timeout", "--master": "master", "--zk": "zookeeper", libraryVariable: "libmesos",
	"--mesos_authentication": "", "--mesos_authentication_secret_file": ""}

func attributeOf(s setting.Setting) (daemon.Attribute, bool) {
	if name, known := attributes[s.Name]; known {
		return daemon.Attribute{Name: name}, true
	}
	return daemon.UsualAttribute(s)
}
