# Three masters, three ZooKeeper servers on the same hosts, and seven agents. The cluster
# keeps working if one master's host fails.
#
# Edit the addresses, the hostnames, the number of agents and their resources.
# The hosts' repositories must offer Mesos; otherwise set mesos_deb.
#
# The quorum follows from the number of masters, so for five, only add two hosts, with
# their ids and hostnames. Never change the id of a running ZooKeeper server.

clusterform { secret = var.secret } # clusterform init makes one
variable "secret" { sensitive = true }

variable "mesos_deb" {
  description = "File with a Debian package of Mesos, unless the hosts' repositories offer it."
  type        = string
  default     = null
}

package_source "mesos" {
  count = var.mesos_deb == null ? 0 : 1
  deb { file = var.mesos_deb }
}

host "m" {
  for_each = { m1 = "10.0.0.11", m2 = "10.0.0.12", m3 = "10.0.0.13" }
  address  = each.value
}

host "a" {
  count   = 7
  address = cidrhost("10.0.0.0/24", 21 + count.index)
}

zookeeper "main" {
  hosts = host.m
  ids   = { m1 = 1, m2 = 2, m3 = 3 }
}

mesos "prod" {
  version   = "1.11.0"
  source    = one(package_source.mesos)
  zookeeper = zookeeper.main
  zk_path   = "/mesos"
  cluster   = "production"

  # Names under which browsers and frameworks reach the masters.
  hostnames = { m1 = "m1.example.com", m2 = "m2.example.com", m3 = "m3.example.com" }

  masters {
    hosts = host.m
    flags = {
      # An agent counts as lost after five pings of 20 seconds without an answer.
      agent_ping_timeout      = "20secs"
      max_agent_ping_timeouts = 5

      # Masters remove at most one agent in ten minutes, so that a broken network
      # doesn't empty the cluster.
      agent_removal_rate_limit = "1/10mins"
    }
  }

  agents "default" {
    hosts = host.a

    # Without this, an agent measures its host, and fails to start after a change
    # of its disk or memory.
    resources = { cpus = 8, mem = "30GB", disk = "200GB", ports = "31000-32000" }
  }

  rollout {
    max_unavailable = 1
    canary          = 1
  }
}

output "leader" { value = mesos.prod.leader_url }
