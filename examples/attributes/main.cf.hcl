# Two groups of agents, with attributes for the constraints of frameworks, and with
# ports that are reserved for roles.
#
# Edit the addresses, the label disk that sorts hosts into the groups, and the attributes
# and resources of each group. Write sizes with a unit: Mesos reads 4096 as megabytes.
# The hosts' repositories must offer Mesos; otherwise add a package_source, as in
# the example packages-ubuntu.
#
# With reconfiguration_policy = "additive" (Mesos 1.5 or later), you can add attributes
# and resources later, and the agents keep their tasks. Any other change re-creates the
# agents; the plan shows which tasks that affects.

clusterform { secret = var.secret } # clusterform init makes one
variable "secret" { sensitive = true }

host "m1" { address = "10.0.0.11" }

host "a" {
  for_each = { a1 = "10.0.0.21", a2 = "10.0.0.22", a3 = "10.0.0.23" }
  address  = each.value
  labels   = { disk = each.key == "a1" ? "ssd" : "hdd" }
}

zookeeper "main" { hosts = host.m1 }

mesos "dev" {
  version   = "1.11.0"
  zookeeper = zookeeper.main

  masters { hosts = host.m1 }

  agents "ssd" {
    hosts      = [for h in host.a : h if h.labels.disk == "ssd"]
    attributes = { disk = "ssd", rack = "r1" }
    flags      = { reconfiguration_policy = "additive" }

    resources = {
      cpus             = 4
      mem              = "14GB"
      "disk(*)"        = "4GB"
      "ports(*)"       = "51000-52000"
      "ports(develop)" = "31000-32000"
      "ports(test)"    = "41000-42000"
    }
  }

  agents "hdd" {
    hosts      = [for h in host.a : h if h.labels.disk == "hdd"]
    attributes = { disk = "hdd", rack = "r2" }
    resources  = { cpus = 4, mem = "14GB", disk = "1TB", ports = "31000-32000" }
    flags      = { reconfiguration_policy = "additive" }
  }
}
