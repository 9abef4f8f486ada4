# The hosts, and how to reach them. Addresses come from outside: from the lab
# that "clusterform lab up" makes, or from a variables file of your own.

variable "masters" {
  description = "Address by name of each host that runs ZooKeeper and a master: one, three or five."
  type        = map(string)

  validation {
    condition     = length(var.masters) % 2 == 1
    error_message = "The number of masters must be odd: four tolerate no more failures than three."
  }
}

variable "agents" {
  description = "Address by name of each host that runs tasks."
  type        = map(string)
}

variable "user" {
  description = "User to log in as; it must be able to become root with sudo."
  type        = string
  default     = "ops"
}

variable "identity" {
  description = "Private key of that user."
  type        = string
  default     = "~/.ssh/id_ed25519"
}

variable "known_hosts" {
  description = "File with the keys of the hosts. Host keys are always checked."
  type        = string
  default     = "~/.ssh/known_hosts"
}

ssh "default" {
  user        = var.user
  identity    = var.identity
  known_hosts = var.known_hosts
  sudo        = true
}

host "m" {
  for_each = var.masters
  address  = each.value
}

host "a" {
  for_each = var.agents
  address  = each.value
}
