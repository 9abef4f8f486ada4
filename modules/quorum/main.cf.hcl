# Computes the quorum of a group of hosts, and rejects an even number of members.

variable "hosts" {
  description = "the members: a host block with for_each or count, or a list of hosts"
  type        = any
}

variable "port" {
  description = "port in the output endpoints"
  type        = number
  default     = 2181
}

variable "allow_even" {
  description = "accept an even number of members, which survives no more failures than one member less"
  type        = bool
  default     = false
}

locals {
  names = sort([for h in var.hosts : h.name])
  size  = length(local.names)
}

check "odd" {
  assert {
    condition     = var.allow_even || local.size % 2 == 1
    error_message = "${local.size} members survive no more failures than ${local.size - 1}: use an odd number, or set allow_even."
  }
}

output "size" {
  description = "number of members"
  value       = local.size
}

output "quorum" {
  description = "members that must agree: more than half"
  value       = floor(local.size / 2) + 1
}

output "tolerates" {
  description = "members that may fail at the same time"
  value       = local.size - floor(local.size / 2) - 1
}

output "names" {
  description = "names of the members in order"
  value       = local.names
}

output "endpoints" {
  description = "address and port of every member, in the order of names"
  value       = [for n in local.names : "${one([for h in var.hosts : h.address if h.name == n])}:${var.port}"]
}
