# A cluster with isolators, TLS and credentials. app.cf.hcl adds Marathon and an app behind a proxy.
#
#   clusterform plan -imaginary    shows what it installs, without any hosts
#
# For your own hosts, set their addresses in my.auto.cfvars.hcl. To upgrade, change
# mesos_version and apply again.

# Every login and CA comes from this secret. clusterform init makes one.
clusterform { secret = var.secret }
variable "secret" { sensitive = true }

variable "mesos_version" {
  description = "Apache's Mesos, which needs cgroups v1, or a release of its fork ClusterD, such as 1.11.0-0.9.0."
  type        = string
  default     = "1.11.0"
}

variable "mesos_deb" {
  description = "Debian package of Mesos on this workstation, unless the hosts' repositories offer it."
  type        = string
  default     = null
}

variable "agent_flags" {
  description = "Further flags of the agents. The plan names those that ClusterD needs with cgroups v2."
  type        = map(string)
  default     = {}
}

package_source "mesos" {
  count = var.mesos_deb == null ? 0 : 1
  deb { file = var.mesos_deb }
}

# It stores the images of your apps, with TLS and a login.
module "registry" {
  source  = "clusterform://registry"
  host    = local.first_master
  clients = host.a
}

zookeeper "main" {
  hosts = host.m
  heap  = "256MB"
}

mesos "prod" {
  version   = var.mesos_version
  source    = one(package_source.mesos)
  zookeeper = zookeeper.main

  masters {
    hosts  = host.m
    quorum = floor(length(var.masters) / 2) + 1
  }

  agents "default" {
    hosts          = host.a
    containerizers = ["docker", "mesos"]
    isolators      = ["cgroups/cpu", "cgroups/mem"]
    resources      = { cpus = 1, mem = "512MB", disk = "1GB" }
    flags          = var.agent_flags

    docker {}

    dynamic "registry" {
      for_each = [module.registry]
      labels   = [registry.value.server]
      content {
        username = registry.value.username
        password = registry.value.password
      }
    }
  }

  # One agent at a time enters maintenance mode, gives up its tasks, and restarts.
  rollout {
    max_unavailable = 1
    drain           = "always"
  }
}

# Mesos runs HTTP health checks with curl, which its packages don't install.
package "curl" { on = host.a }

output "leader" {
  description = "Web page of the leading master."
  value       = mesos.prod.leader_url
}
