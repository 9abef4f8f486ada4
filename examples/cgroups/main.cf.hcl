# Control groups limit the CPU time and memory of tasks, and each task sees only its own
# processes.
#
# Edit the addresses. The agent's host must boot with cgroups v1, which Mesos 1.11 needs.
# The hosts' repositories must offer Mesos; otherwise add a package_source, as in
# the example packages-ubuntu.
#
# To let tasks use idle CPU time beyond their share, remove cgroups_enable_cfs.
# namespaces/pid needs filesystem/linux. Running containers can't switch to that
# isolator, so agents must be drained before they get it.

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
    launcher  = "linux"
    isolators = ["cgroups/cpu", "cgroups/mem", "filesystem/linux", "namespaces/pid"]
    flags     = { cgroups_enable_cfs = true }
  }
}
