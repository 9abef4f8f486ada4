# Agents with a CNI bridge network, in which each container gets its own address.
#
# Edit the addresses, and choose a subnet that your hosts don't use. Add a cni block for each
# further network; tasks ask for a network by the block's label. Keep cniVersion at 0.2.0 or
# older, because Mesos finds no address in the answers of later versions.
# The hosts' repositories must offer Mesos; otherwise add a package_source, as in
# the example packages-ubuntu.

clusterform { secret = var.secret } # clusterform init makes one
variable "secret" { sensitive = true }

host "m" { address = "10.0.0.11" }

host "a" {
  count   = 2
  address = cidrhost("10.0.1.0/24", 10 + count.index)
}

zookeeper "main" {
  hosts = host.m
}

mesos "prod" {
  version   = "1.11.0"
  zookeeper = zookeeper.main

  masters {
    hosts = host.m
  }

  agents "networks" {
    hosts     = host.a
    isolators = ["cgroups/cpu", "cgroups/mem", "filesystem/linux", "network/cni"]

    cni_plugins {
      package = "containernetworking-plugins"
    }

    # Marathon's name for container/bridge.
    cni "mesos-bridge" {
      config = {
        cniVersion = "0.2.0"
        type       = "bridge"
        bridge     = "mesos0"
        isGateway  = true
        ipMasq     = true
        ipam = {
          type   = "host-local"
          subnet = "10.22.0.0/16"
          routes = [{ dst = "0.0.0.0/0" }]
        }
      }
    }
  }
}
