# A cluster with isolators, TLS and credentials. app.cf.hcl adds Marathon and an app behind a proxy.
#
#   clusterform plan -imaginary    shows what it installs, without any hosts
#
# For your own hosts, set their addresses and the secrets in my.auto.cfvars.hcl, and put a
# certificate that names the addresses into tls/. clusterform init writes a new key there; the
# one in the repository is public. To upgrade, change mesos_version and apply again.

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

variable "secrets" {
  description = "Secret by principal."
  type        = object({ agent = string, marathon = string, ops = string })
  sensitive   = true
}

package_source "mesos" {
  count = var.mesos_deb == null ? 0 : 1
  deb { file = var.mesos_deb }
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
    credential     = "agent"
    flags          = var.agent_flags

    # The builder of Docker 20.10 needs http:// here.
    docker { daemon = { insecure-registries = ["http://${local.registry}"] } }
  }

  tls {
    certificate   = file("tls/cert.pem")
    key           = sensitive(file("tls/key.pem"))
    ca            = file("tls/cert.pem")
    verify_server = true
  }

  credential "agent" { secret = var.secrets.agent }
  credential "marathon" { secret = var.secrets.marathon }
  credential "ops" { secret = var.secrets.ops }

  authentication {
    agents         = true
    frameworks     = true
    http_readwrite = true
    operator       = "ops"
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
