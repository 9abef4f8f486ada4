# The hosts, and how to reach them. Each needs Debian 11 or 12, or Ubuntu 22.04
# or 24.04, with cgroups v2 as they boot by default.
#
# PLACEHOLDERS: the addresses in 192.0.2.0/24, and the user. If the hosts have a
# network of their own, also give each its private_address.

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

locals {
  first_master = values(host.m)[0]
  first_agent  = values(host.a)[0]
}
