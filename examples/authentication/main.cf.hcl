# A cluster in three zones, whose agents, frameworks and HTTP clients must log in.
#
# Edit the addresses and the zones, and add a credential block for each of your
# frameworks. clusterform itself logs in as the operator. Agents accept only that
# principal over HTTP; list others, such as your monitoring, in http_credentials.
# The hosts' repositories must offer Mesos; otherwise set mesos_deb.
#
# On a running cluster, the first apply only distributes the credentials. Give your other
# frameworks theirs, and apply again.
#
#   export CLUSTERFORM_VAR_secrets='{ agent = "…", marathon = "…", ops = "…" }'

variable "secrets" {
  description = "Secret by principal."
  type        = object({ agent = string, marathon = string, ops = string })
  sensitive   = true
}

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
  source    = one(package_source.mesos)
  zookeeper = zookeeper.main

  masters {
    hosts = host.m

    # All masters must be in one region. Hosts that can fail together share a zone.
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
