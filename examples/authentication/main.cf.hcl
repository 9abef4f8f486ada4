# A cluster in three zones, with logins for a framework of your own and for monitoring.
#
# Edit the addresses and the zones, and add a credential block for each of your
# frameworks. clusterform logins shows their passwords.
# The hosts' repositories must offer Mesos; otherwise set mesos_deb.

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
    hosts = host.a

    domain {
      region = "eu"
      zones  = { a1 = "a", a2 = "b" }
    }
  }

  credential "spark" {}
  credential "monitoring" {}

  # Agents accept only these over HTTP. clusterform itself is the operator.
  authentication { http_credentials = ["operator", "monitoring"] }
}
