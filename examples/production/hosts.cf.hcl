# The hosts, and how to reach them. Each needs Debian 12 or Ubuntu 24.04,
# with cgroups v2 as they boot by default.
#
# PLACEHOLDERS: the addresses in 192.0.2.0/24, and the user. If the hosts have a
# network of their own, also give each its private_address. To try the cluster
# first, leave them as they are: clusterform lab up .

ssh "default" {
  user     = "YOUR-USER" # it must be able to become root with sudo
  identity = "~/.ssh/id_ed25519"
  sudo     = true
}

# Each runs ZooKeeper, a master and Marathon. Three tolerate the loss of one.
host "m" {
  for_each = { m1 = "192.0.2.11", m2 = "192.0.2.12", m3 = "192.0.2.13" }
  address  = each.value
}

# These run the apps.
host "a" {
  for_each = { a1 = "192.0.2.21", a2 = "192.0.2.22", a3 = "192.0.2.23" }
  address  = each.value
}

# The registry keeps its images on one master, and one agent builds them.
locals {
  first_master = host.m["m1"]
  first_agent  = host.a["a1"]
}
