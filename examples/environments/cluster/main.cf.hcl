# The cluster of every environment. Its variables are all that may differ between them.

variable "masters" {
  description = "Hosts for ZooKeeper, the masters and Marathon."
}

variable "agents" {
  description = "Hosts that run tasks."
}

variable "mesos_version" {
  description = "Version of Mesos; raise it on staging first."
  type        = string
}

variable "password" {
  description = "Password of Marathon; default: derived from the secret."
  type        = string
  sensitive   = true
  default     = null
}

zookeeper "main" {
  hosts = var.masters
}

mesos "main" {
  version   = var.mesos_version
  zookeeper = zookeeper.main

  masters {
    hosts = var.masters
  }

  agents "default" {
    hosts = var.agents
  }
}

marathon "main" {
  hosts   = var.masters
  version = "1.10.26"
  mesos   = mesos.main

  dynamic "login" {
    for_each = nonsensitive(var.password == null) ? [] : [1]
    content {
      user     = "teams"
      password = var.password
    }
  }
}

output "marathon" {
  description = "The platform for apps."
  value       = marathon.main
}
