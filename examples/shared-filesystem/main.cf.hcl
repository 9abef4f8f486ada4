# An agent that gives each task its own /tmp, inside the task's sandbox.
#
# Edit the addresses and the volumes. Each container_path must exist on the host, and must
# not contain the agent's work_dir. Executors with their own ContainerInfo don't get them.
# The hosts' repositories must offer Mesos; otherwise add a package_source, as in
# the example packages-ubuntu.
#
# filesystem/shared excludes other filesystem isolators. Since Mesos 0.24, filesystem/linux
# can do the same.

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
    isolators = ["cgroups/cpu", "cgroups/mem", "filesystem/shared"]

    flags = {
      default_container_info = jsonencode({
        type    = "MESOS"
        volumes = [{ host_path = ".local/tmp", container_path = "/tmp", mode = "RW" }]
      })
    }
  }
}
