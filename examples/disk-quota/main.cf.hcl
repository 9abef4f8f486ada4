# An agent that kills tasks whose sandbox outgrows the disk space that they asked for.
#
# Edit the addresses and the agent's resources. To only measure, remove
# enforce_container_disk_quota. Before Mesos 1.0, write posix/disk for disk/du.
# The hosts' repositories must offer Mesos; otherwise add a package_source, as in
# the example packages-ubuntu.
#
# The agent runs du on every sandbox. A shorter container_disk_watch_interval finds a full
# sandbox sooner, but keeps the disk busy. Peaks between two runs go unnoticed.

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
    hosts     = host.a1
    isolators = ["posix/cpu", "posix/mem", "disk/du"]
    resources = { cpus = 4, mem = "14GB", disk = "100GB", ports = "31000-32000" }

    flags = {
      enforce_container_disk_quota  = true
      container_disk_watch_interval = "30secs"
    }
  }
}
