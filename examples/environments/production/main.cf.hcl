# Production: the same module as staging, on the hosts of an Ansible inventory.
# Edit hosts.ini, or name your own inventory below.

clusterform {
  name   = "production"
  secret = var.secret # clusterform init makes one
}

variable "secret" { sensitive = true }

# Teams get this password instead of the secret.
variable "marathon_password" { sensitive = true }

# For outputs of Terraform or OpenTofu, write: from { terraform = "../infra" }
variable "hosts" {
  from {
    ansible = "hosts.ini"
  }
}

host "all" {
  for_each = var.hosts
  address  = each.value.address
  user     = each.value.user
}

module "cluster" {
  source        = "../cluster"
  masters       = [for name, h in host.all : h if contains(var.hosts[name].groups, "masters")]
  agents        = [for name, h in host.all : h if contains(var.hosts[name].groups, "agents")]
  mesos_version = "1.11.0"
  password      = var.marathon_password
}

output "marathon" {
  description = "The platform for the apps of other configurations."
  value       = module.cluster.marathon
}
