# An agent that measures the CPU time and memory of tasks, but doesn't limit them. It needs
# no control groups. For limits, see the example cgroups.
#
# Edit the addresses. The list in isolators replaces the default one, so keep posix/cpu and
# posix/mem when you add others.
# The hosts' repositories must offer Mesos; otherwise add a package_source, as in
# the example packages-ubuntu.

clusterform { secret = var.secret } # clusterform init makes one
variable "secret" { sensitive = true }

host "m1" { address = "10.0.0.11" }
host "a1" { address = "10.0.0.21" }

zookeeper "main" { hosts = host.m1 }

mesos "dev" {
  version   = "1.11.0"
  zookeeper = zookeeper.main

  masters { hosts = host.m1 }

  agents "default" {
    hosts          = host.a1
    containerizers = ["mesos"]
    launcher       = "posix"
    isolators      = ["posix/cpu", "posix/mem"]
  }
}
