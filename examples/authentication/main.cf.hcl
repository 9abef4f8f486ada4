# Who must say who it is, and where daemons stand (Mesos Cookbook, chapter 3,
# "Framework authentication", "Agent authentication"). Traps:
#
# - switched on in one go on a running cluster, it turns away everybody who has no
#   credential yet. So the first apply only distributes the credentials. Give
#   undeclared frameworks theirs, then apply again;
# - with http_readonly nobody sees the metrics without a credential, not even
#   clusterform: operator says which one it asks with;
# - an agent has credentials for HTTP of its own, apart from those of the masters.
#
#   export CLUSTERFORM_VAR_secrets='{ agent = "…", marathon = "…", ops = "…" }'

variable "secrets" {
  description = "Secret by principal."
  type        = object({ agent = string, marathon = string, ops = string })
  sensitive   = true
}

host "m" {
  for_each = { m1 = "10.0.0.11", m2 = "10.0.1.11", m3 = "10.0.2.11" }
  address  = each.value
}

host "a" {
  for_each = { a1 = "10.0.0.21", a2 = "10.0.1.21" }
  address  = each.value
}

zookeeper "main" {
  hosts = host.m
  ids   = { m1 = 1, m2 = 2, m3 = 3 }
}

mesos "prod" {
  version   = "1.11.0"
  zookeeper = zookeeper.main

  masters {
    hosts = host.m

    # Masters stand in one region; what fails together is a zone.
    domain {
      region = "eu"
      zones  = { m1 = "a", m2 = "b", m3 = "c" }
    }
  }

  agents "default" {
    hosts      = host.a
    credential = "agent"

    domain {
      region = "eu"
      zones  = { a1 = "a", a2 = "b" }
    }
  }

  credential "agent" {
    secret = var.secrets.agent
  }

  credential "marathon" {
    secret = var.secrets.marathon
  }

  credential "ops" {
    secret = var.secrets.ops
  }

  authentication {
    agents         = true
    frameworks     = true
    http_readonly  = true
    http_readwrite = true
    operator       = "ops"
  }
}
