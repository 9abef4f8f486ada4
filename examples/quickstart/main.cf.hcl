# A small cluster: ZooKeeper and masters share hosts, agents have their own.
#
#   (set the variables in my.auto.cfvars.hcl)
#   clusterform plan      show what would change
#   clusterform apply     change it
#   clusterform drift     show what somebody changed on the hosts

clusterform {
  required_version = ">= 0.1"
}

variable "mesos_version" {
  description = "Version of Mesos. Flags and isolators are checked against it."
  type        = string
  default     = "1.11.0"
}

variable "mesos_deb" {
  description = "Debian package of Mesos on this workstation."
  type        = string
}

# One place to get packages from. Others are: deb { url, sha256 }, rpm { … },
# apt { … }, yum { … }, archive { … }.
package_source "mesos" {
  deb {
    file = var.mesos_deb
  }
}

# The number of a server is the last part of its address, unless ids says
# otherwise; it stays the same when hosts are added or taken away.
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
      daemon  = { insecure-registries = ["http://${local.registry}"] }
    }

    # Any flag of mesos-agent that has no attribute; misspelt ones are found
    # before anything is touched.
    flags = {
      executor_registration_timeout = "5mins"

      # Hosts with control groups of version 2 alone have none that Mesos could
      # share with systemd. Executors outlive restarts of the agent all the same.
      systemd_enable_support = "false"
    }
  }

  # Never more than this many agents at a time once the cluster is in use.
  rollout {
    max_unavailable = "50%"
  }
}

# Executors run it for HTTP health checks, and no package of Mesos brings it.
package "curl" {
  for_each = host.a
  on       = each.value
}

# Ordinary files and services are blocks as well.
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
