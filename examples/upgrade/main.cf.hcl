# A Mesos cluster to upgrade from 0.27 to 1.11.
#
# Edit the addresses, and set mesos_version to the one that runs now. The hosts' repositories
# must offer each version on the way; otherwise set mesos_debs.
#
# Up to 1.0, you must install every minor version, including 1.0 itself. This command lists
# these versions, and the flags to change at each:
#
#   clusterform mesos upgrade-path 0.27.3 1.11.0
#
# Set mesos_version to each of them in turn, and apply. The masters change first, the leader
# last; then the agents, a few at a time. Don't delete the agents' meta directory: that ends
# their tasks.

variable "mesos_version" {
  type    = string
  default = "0.27.3"
}

variable "mesos_debs" {
  description = "Files with Debian packages of Mesos, by version."
  type        = map(string)
  default     = {}
}

package_source "mesos" {
  count = contains(keys(var.mesos_debs), var.mesos_version) ? 1 : 0
  deb { file = var.mesos_debs[var.mesos_version] }
}

host "m" {
  for_each = { m1 = "10.0.0.11", m2 = "10.0.0.12", m3 = "10.0.0.13" }
  address  = each.value
}

host "a" {
  count   = 10
  address = cidrhost("10.0.1.0/24", 21 + count.index)
}

# Close the cluster once it has a recent version: see docs/operate/access.md.
zookeeper "main" {
  hosts = host.m
  open  = true
}

mesos "prod" {
  version   = var.mesos_version
  source    = one(package_source.mesos)
  zookeeper = zookeeper.main
  open      = true

  masters { hosts = host.m }

  agents "default" {
    hosts = host.a

    # Set these before you upgrade. Their defaults differ between versions, and an agent
    # with another launcher loses its running containers.
    launcher  = "posix"
    isolators = ["posix/cpu", "posix/mem"]
    resources = { cpus = 4, mem = "14GB", disk = "100GB", ports = "31000-32000" }
  }

  rollout {
    max_unavailable = "20%"
    canary          = 1
  }
}
