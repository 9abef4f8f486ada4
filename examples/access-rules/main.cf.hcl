# Access rules for Mesos: who may register a framework, run tasks as root, end a
# framework or change a quota.
#
# Edit the addresses, and the principals and roles in the acl blocks.
# The hosts' repositories must offer Mesos; otherwise add a package_source, as in
# the example packages-ubuntu.
#
# The first rule that matches decides, and Mesos allows whatever no rule matches. To
# deny that instead, set acl_permissive = false. Then clusterform validate prints the
# rules that the agents and clusterform itself need.

clusterform { secret = var.secret } # clusterform init makes one
variable "secret" { sensitive = true }

host "m1" { address = "10.0.0.11" }
host "a1" { address = "10.0.0.21" }

zookeeper "main" { hosts = host.m1 }

mesos "dev" {
  version   = "1.11.0"
  zookeeper = zookeeper.main

  masters { hosts = host.m1 }
  agents "default" { hosts = host.a1 }

  # Marathon may register only in the role services. clusterform registers as the
  # operator, to test changed agents with a task. Nobody else may register.
  acl "register_frameworks" {
    principals = ["marathon"]
    roles      = ["services"]
  }
  acl "register_frameworks" {
    principals = ["operator"]
    roles      = "ANY"
  }
  acl "register_frameworks" {
    principals = "NONE"
    roles      = "ANY"
  }

  # Only clusterform's test task may run as root.
  acl "run_tasks" {
    principals = ["operator"]
    users      = ["root"]
  }
  acl "run_tasks" {
    principals = "NONE"
    users      = ["root"]
  }

  # Only the operator may end frameworks and change quotas.
  acl "teardown_frameworks" {
    principals           = ["operator"]
    framework_principals = "ANY"
  }
  acl "teardown_frameworks" {
    principals           = "NONE"
    framework_principals = "ANY"
  }
  acl "update_quotas" {
    principals = ["operator"]
    roles      = "ANY"
  }
  acl "update_quotas" {
    principals = "NONE"
    roles      = "ANY"
  }
}
