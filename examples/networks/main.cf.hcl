# Networks that containers join by name (Mesos Cookbook, chapter 5, "Using
# container network interface"). Traps:
#
# - the isolator is on by default, and yet no network exists until both
#   directories are named, that of networks and that of plugins: they are set
#   together;
# - every file in the directory of networks is one: a backup that an editor left
#   there stops the agent. The directory holds declared networks alone;
# - Mesos only finds a task's address in answers of cniVersion 0.2.0 or older;
# - tasks ask for the name within the file, not for that of the file.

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
