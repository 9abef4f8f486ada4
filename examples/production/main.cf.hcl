# Three masters and twenty agents in two groups, with TLS. Agents, frameworks and
# HTTP clients must log in. This is ClusterD 0.9.0 on Ubuntu 24.04 with its own
# Docker; docs/platforms/packages.md lists other choices.
#
# Edit the addresses, the ssh block and key_sha256. Put a certificate for your
# hosts into tls/. Then:
#
#   export CLUSTERFORM_VAR_marathon_secret=...
#   export CLUSTERFORM_VAR_agent_secret=...
#   export CLUSTERFORM_VAR_operator_secret=...
#   clusterform plan

clusterform {
  required_version = ">= 0.1"
}

variable "mesos_version" {
  type    = string
  default = "1.11.0-0.9.0" # ClusterD 0.9.0
}

variable "marathon_secret" {
  type      = string
  sensitive = true
}

variable "agent_secret" {
  type      = string
  sensitive = true
}

variable "operator_secret" {
  type      = string
  sensitive = true
}

ssh "default" {
  user     = "ops"
  identity = "~/.ssh/id_ed25519"
  sudo     = true
}

host "m" {
  for_each = { m1 = "10.0.0.11", m2 = "10.0.0.12", m3 = "10.0.0.13" }
  address  = each.value
}

host "a" {
  count   = 20
  address = cidrhost("10.0.1.0/24", 10 + count.index)
  labels  = { disk = count.index < 5 ? "ssd" : "hdd" }
}

# ClusterD is the maintained fork of Mesos; this is its repository for Ubuntu 24.04.
# Download the key once, check it, and put in its digest.
package_source "clusterd" {
  apt {
    url        = "http://rpm.aventer.biz/Ubuntu/noble"
    suite      = "noble"
    key_url    = "https://www.aventer.biz/assets/support_aventer.asc"
    key_sha256 = "0000000000000000000000000000000000000000000000000000000000000000"
  }
}

locals {
  agent_flags = {
    executor_registration_timeout = "5mins"

    # On hosts with only cgroups v2, agents start only without systemd support,
    # and crash at their first task without agent_subsystems.
    systemd_enable_support = "false"
    agent_subsystems       = "cpu,memory"
  }
}

zookeeper "main" {
  hosts = host.m
}

mesos "prod" {
  version   = var.mesos_version
  source    = package_source.clusterd
  zookeeper = zookeeper.main

  masters {
    hosts  = host.m
    quorum = 2
  }

  agents "ssd" {
    hosts          = [for h in host.a : h if h.labels.disk == "ssd"]
    containerizers = ["docker", "mesos"]
    isolators      = ["cgroups/cpu", "cgroups/mem", "disk/du"]
    attributes     = { disk = "ssd" }
    resources      = { cpus = 4, mem = "14GB", disk = "200GB", ports = "31000-32000" }
    flags          = local.agent_flags
    credential     = "agent"

    # The engine that the containerizer docker calls. Its tasks move before
    # it restarts.
    docker {
      daemon = { log-driver = "local" }
    }
  }

  agents "hdd" {
    hosts          = [for h in host.a : h if h.labels.disk == "hdd"]
    containerizers = ["docker", "mesos"]
    isolators      = ["cgroups/cpu", "cgroups/mem", "disk/du"]
    attributes     = { disk = "hdd" }
    resources      = { cpus = 8, mem = "30GB", disk = "2TB", ports = "31000-32000" }
    flags          = local.agent_flags
    credential     = "agent"

    docker {
      daemon = { log-driver = "local" }
    }
  }

  # Written to every host, and handed on to executors. A cluster that runs
  # without TLS gets it in two passes.
  tls {
    certificate = file("tls/cert.pem")
    key         = sensitive(file("tls/key.pem"))
    ca          = file("tls/cert.pem")
  }

  # What Marathon logs in with. If you add a marathon block, give it a
  # container as its source: ClusterD has no Java bindings for Marathon.
  credential "marathon" {
    secret = var.marathon_secret
  }

  credential "agent" {
    secret = var.agent_secret
  }

  credential "operator" {
    secret = var.operator_secret
  }

  # Without this block, masters ask nobody for a secret.
  authentication {
    agents          = true
    frameworks      = true
    http_frameworks = true
    http_readonly   = true
    http_readwrite  = true
    operator        = "operator"
  }

  # The first rule that matches decides.
  acl "register_frameworks" {
    principals = ["marathon"]
    roles      = ["services"]
  }

  # clusterform tests changed agents with a task.
  acl "register_frameworks" {
    principals = ["operator"]
    roles      = "ANY"
  }

  # Without this rule, Mesos would allow all others.
  acl "register_frameworks" {
    principals = "NONE"
    roles      = "ANY"
  }

  rollout {
    max_unavailable = "10%"
    canary          = 1
    drain_timeout   = "10m"
  }
}

file "motd" {
  for_each = host.m
  on       = each.value
  path     = "/etc/motd"
  content  = "master ${each.key} of ${mesos.prod.name}\n"
}

output "leader" {
  value = mesos.prod.leader_url
}
