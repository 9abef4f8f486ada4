# The recommended cluster: ClusterD with TLS, credentials and isolators, Marathon,
# a proxy, and an app with its image. See docs/platforms/packages.md.
#
# Replace the placeholders in hosts.cf.hcl, and set the variables that have no
# default in my.auto.cfvars.hcl. Then run clusterform apply.

variable "secrets" {
  description = "Four passwords of your choice: { agent = \"…\", marathon = \"…\", operator = \"…\", api = \"…\" }"
  type        = object({ agent = string, marathon = string, operator = string, api = string })
  sensitive   = true
}

variable "clusterd_key_sha256" {
  description = "Digest of ClusterD's key: curl -fsS https://www.aventer.biz/assets/support_aventer.asc | sha256sum | head -c64"
  type        = string
}

variable "clusterd_release" {
  description = "To upgrade, change it and apply."
  type        = string
  default     = "0.9.0"
}

variable "clusterd_mirror" {
  description = "Addresses of your copy of ClusterD's repository and of its key, instead of the vendor's."
  type        = object({ url = optional(string), key_url = optional(string) })
  default     = {}
}

package_source "clusterd" {
  clusterd {
    key_sha256 = var.clusterd_key_sha256
    url        = var.clusterd_mirror.url
    key_url    = var.clusterd_mirror.key_url
  }
}

# The cluster's CA. It signs a certificate for each host, which apply renews in
# the last 30 days of its year.
certificate "ca" {
  on       = local.first_master
  path     = "/etc/ssl/mesos-ca/ca.pem"
  key_path = "/etc/ssl/mesos-ca/ca.key"
  parents  = true

  common_name = "Mesos CA"
  is_ca       = true
  validity    = "3650d"
}

zookeeper "main" {
  hosts = host.m
}

mesos "prod" {
  version   = "1.11.0-${var.clusterd_release}"
  source    = package_source.clusterd
  zookeeper = zookeeper.main

  masters {
    hosts = host.m
  }

  agents "default" {
    hosts          = host.a
    containerizers = ["docker", "mesos"]
    isolators      = ["cgroups/cpu", "cgroups/mem", "disk/du"]
    credential     = "agent"

    # What each agent offers to tasks. Leave 1 GB of memory to the host.
    resources = { cpus = 2, mem = "2GB", disk = "10GB" }

    docker {
      daemon = { log-driver = "local", insecure-registries = ["http://${local.registry}"] }
    }
  }

  tls {
    signed_by     = certificate.ca
    verify_server = true
  }

  credential "agent" { secret = var.secrets.agent }
  credential "marathon" { secret = var.secrets.marathon }
  credential "operator" { secret = var.secrets.operator }

  authentication {
    agents          = true
    frameworks      = true
    http_frameworks = true
    http_readonly   = true
    http_readwrite  = true
    operator        = "operator"
  }

  rollout {
    max_unavailable = 1
  }
}

# Health checks over HTTP need it.
package "curl" { on = host.a }

output "leader" {
  description = "Web page of the leading master."
  value       = mesos.prod.leader_url
}
