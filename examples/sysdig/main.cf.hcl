# Sysdig on the agents of an existing cluster, to trace the system calls of tasks.
#
# Edit the addresses, masters, marathon and the principal. Set headers to the package for the
# running kernel; with Secure Boot, also enrol the key of DKMS. The hosts need a Sysdig before
# 0.35, which dropped the Mesos client. Debian 13 has none.
#
# Then run these commands as root on the task's agent. Unlike sysdig -m URL, they work with
# Mesos 1.8 and later, and don't show the secret to other users.
#
#   mesos-sysdig -pm mesos.task.name=web   the system calls of a task
#   mesos-csysdig                          the views, such as Mesos Tasks

variable "secret" {
  description = "Secret of a principal that may read the state of the masters."
  type        = string
  sensitive   = true
}

host "a" {
  count   = 2
  address = cidrhost("10.0.1.0/24", 10 + count.index)
}

module "sysdig" {
  source     = "clusterform://sysdig"
  agents     = host.a
  headers    = ["linux-headers-amd64"]
  masters    = [for n in [11, 12, 13] : "http://10.0.0.${n}:5050"] # or mesos.prod.masters
  marathon   = ["http://10.0.0.11:8080"]                           # or marathon.main.urls
  credential = { principal = "sysdig", secret = var.secret }
}
