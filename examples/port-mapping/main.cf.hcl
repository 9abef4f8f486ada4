# An agent whose tasks share the host's address, but can use only their own ports.
#
# Edit the addresses and the three ranges, which must not overlap: the host's local ports,
# ports and ephemeral_ports.
#
# Add a package_source for a Mesos that was built with --with-network-isolator; the usual
# packages weren't. The example source shows how to build one. The agent also needs Linux
# 3.15, libnl3, ethtool and tc, and can't use network/cni.

clusterform { secret = var.secret } # clusterform init makes one
variable "secret" { sensitive = true }

sysctl "local_ports" {
  on    = host.a1
  name  = "net.ipv4.ip_local_port_range"
  value = "57345 61000"
}

host "m1" { address = "10.0.0.11" }
host "a1" { address = "10.0.0.21" }

zookeeper "main" { hosts = host.m1 }

mesos "dev" {
  version   = "1.11.0"
  zookeeper = zookeeper.main

  masters { hosts = host.m1 }

  agents "default" {
    hosts     = host.a1
    isolators = ["cgroups/cpu", "cgroups/mem", "network/port_mapping"]

    resources = {
      cpus            = 4
      mem             = "14GB"
      ports           = "31000-32000"
      ephemeral_ports = "32768-57344"
    }

    flags = { ephemeral_ports_per_container = 1024 }
  }
}
