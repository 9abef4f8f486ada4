# Mesos from a yum repository on CentOS or RHEL 7 or later, with an existing ZooKeeper.
#
# Edit the addresses and zk. The vendor's repositories are gone, so set baseurl and gpgkey
# to your own mirror. Set family to the maker of the packages: Apache's RPMs read other
# directories than Mesosphere's.

clusterform { secret = var.secret } # clusterform init makes one
variable "secret" { sensitive = true }

host "m1" { address = "10.0.0.11" }
host "a1" { address = "10.0.0.21" }

package_source "mesos" {
  family = "mesosphere"

  yum {
    baseurl = "https://mirror.example.com/mesos/el/7/x86_64"
    gpgkey  = "https://mirror.example.com/mesos/key.asc"
  }
}

mesos "dev" {
  version = "1.11.0"
  source  = package_source.mesos

  # clusterform doesn't manage these servers.
  zk = "zk://10.0.0.1:2181,10.0.0.2:2181,10.0.0.3:2181/mesos"

  masters { hosts = host.m1 }
  agents "default" { hosts = host.a1 }
}
