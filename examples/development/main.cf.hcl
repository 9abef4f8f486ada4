# A master and an agent on one host, without ZooKeeper, for trying things out.
#
# Set address, and edit the agent's resources. Leave memory for the master: tasks share
# the host with it, which allow_colocated accepts.
# The hosts' repositories must offer Mesos; otherwise add a package_source, as in
# the example packages-ubuntu.
#
# Give frameworks the master's address. A second master needs ZooKeeper, as in the
# example high-availability.

clusterform { secret = var.secret } # clusterform init makes one
variable "secret" { sensitive = true }

variable "address" {
  description = "Address of the host."
  type        = string
  default     = "10.0.0.11"
}

host "dev" {
  address = var.address
}

mesos "dev" {
  version         = "1.11.0"
  standalone      = true
  allow_colocated = true

  masters {
    hosts    = host.dev
    work_dir = "/var/lib/mesos/master"
  }

  agents "dev" {
    hosts     = host.dev
    work_dir  = "/var/lib/mesos/agent"
    isolators = ["posix/cpu", "posix/mem"]
    launcher  = "posix"
    resources = { cpus = 2, mem = "2GB", disk = "10GB", ports = "31000-32000" }
  }
}
