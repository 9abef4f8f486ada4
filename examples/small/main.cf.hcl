# A small cluster: ZooKeeper and masters share hosts, agents have their own.
# Set your hosts and your package of Mesos in my.auto.cfvars.hcl. Then:
#
#   clusterform plan      show what would change
#   clusterform apply     change it
#   clusterform drift     show what somebody changed on the hosts

clusterform {
  required_version = ">= 0.1"
  secret           = var.secret # clusterform init makes one
}

variable "secret" { sensitive = true }

variable "mesos_version" {
  description = "Version of Mesos. Flags and isolators are checked against it."
  type        = string
  default     = "1.11.0"
}

variable "mesos_deb" {
  description = "Debian package of Mesos on this workstation."
  type        = string
}

# Where the hosts get Mesos. Instead of a file, you can write deb { url, sha256 },
# rpm { … }, apt { … }, yum { … } or archive { … }.
package_source "mesos" {
  deb {
    file = var.mesos_deb
  }
}

# The id of a server is the last part of its address, unless you set ids. It stays
# the same when you add or remove hosts.
zookeeper "main" {
  hosts = host.m
  heap  = "256MB"
}

mesos "prod" {
  version   = var.mesos_version
  source    = package_source.mesos
  zookeeper = zookeeper.main

  # The quorum follows from the number of hosts.
  masters {
    hosts = host.m
  }

  agents "default" {
    hosts          = host.a
    containerizers = ["docker", "mesos"]
    isolators      = ["posix/cpu", "posix/mem"]
    launcher       = "posix"
    attributes     = { rack = "r1" }
    resources      = { cpus = 1, mem = "512MB", disk = "1GB", ports = "31000-32000" }

    # Tasks with an image run in Docker. Leave package out where Docker is installed already.
    docker {
      package = "docker.io"
    }

    # Any flag of mesos-agent that has no attribute. clusterform validate rejects
    # unknown ones.
    flags = {
      executor_registration_timeout = "5mins"

      # On hosts with only cgroups v2, agents start only without systemd support.
      # Executors still outlive a restart of the agent.
      systemd_enable_support = "false"
    }
  }

  # Never more than this many agents at a time once the cluster is in use.
  rollout {
    max_unavailable = "50%"
  }
}

# Mesos runs HTTP health checks with curl, which its packages don't install.
package "curl" {
  for_each = host.a
  on       = each.value
}

# Ordinary files and services are also blocks.
file "motd" {
  for_each = merge(host.m, host.a)
  on       = each.value
  path     = "/etc/motd"
  content  = "A host of the Mesos cluster ${mesos.prod.name}\n"
}

output "leader" {
  description = "Web page of the leading master."
  value       = mesos.prod.leader_url
}

output "zookeeper" {
  description = "Where frameworks find the leading master."
  value       = mesos.prod.zk
}
