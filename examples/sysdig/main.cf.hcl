# Sysdig on the agents of a cluster. As root on an agent:
#
#   mesos-sysdig -pm mesos.task.name=web   # the system calls of a task
#   mesos-csysdig                          # the views, such as Mesos Tasks
#
# Traps:
#
# - Sysdig only sees the host that it runs on;
# - it asks the master for /master/state.json, which Mesos 1.8 removed; the two commands work around that;
# - `sysdig -m URL` shows a password in the URL to all users; the two commands don't;
# - Sysdig 0.35 dropped the Mesos client, and Debian 13 has no Sysdig;
# - the kernel module needs the headers of the running kernel, and with Secure Boot an enrolled key of DKMS.

variable "secret" {
  description = "secret of a principal that may read the state of the masters"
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
