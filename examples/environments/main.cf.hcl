# Staging and production from one module, and a team that deploys on production.
#
#   .             staging: this file
#   cluster/      the module with ZooKeeper, Mesos and Marathon
#   production/   its hosts come from an Ansible inventory
#   shop/         the apps of a team, on the Marathon of production
#
# Edit the addresses here and in production/hosts.ini, the cluster in cluster/, and the
# app in shop/. Then:
#
#   clusterform apply               try a change on staging
#   clusterform apply production    then on production
#   clusterform apply shop

clusterform {
  name   = "staging"
  secret = var.secret # clusterform init makes one
}

variable "secret" { sensitive = true }

host "m" {
  for_each = { m1 = "10.1.0.11" }
  address  = each.value
}

host "a" {
  for_each = { a1 = "10.1.0.21", a2 = "10.1.0.22" }
  address  = each.value
}

module "cluster" {
  source        = "./cluster"
  masters       = host.m
  agents        = host.a
  mesos_version = "1.11.0"
}
