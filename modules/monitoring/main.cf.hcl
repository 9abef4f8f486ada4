# Exports the metrics of masters and agents (/metrics/snapshot): to Graphite, or as a file for
# Prometheus' node exporter. For both, call the module twice, and set `fetcher = null` in one call.

variable "masters" {
  description = "hosts of masters: a host block, or a list of hosts"
  type        = any
  default     = []
}

variable "agents" {
  description = "hosts of agents: a host block, or a list of hosts"
  type        = any
  default     = []
}

variable "method" {
  description = "textfile (a timer writes them for node exporter), carbon (a timer sends them to Graphite) or graphite (Diamond sends them, and needs Python 2)"
  type        = string

  validation {
    condition     = contains(["textfile", "carbon", "graphite"], var.method)
    error_message = "The method must be textfile, carbon or graphite."
  }
}

variable "interval" {
  description = "seconds between two samples"
  type        = number
  default     = 30
}

variable "addresses" {
  description = "addresses by host that the daemons listen on, as in the mesos block; they do not listen on 127.0.0.1"
  type        = map(string)
  default     = {}
}

variable "master_port" {
  description = "port of masters"
  type        = number
  default     = 5050
}

variable "agent_port" {
  description = "port of agents"
  type        = number
  default     = 5051
}

variable "ca" {
  description = "PEM text of the CA of the daemons' certificates, where they use TLS"
  type        = string
  default     = ""
}

variable "credential" {
  description = "principal and secret, where reading over HTTP needs a credential: { principal = \"…\", secret = \"…\" }"
  type        = object({ principal = string, secret = string })
  default     = null
  sensitive   = true
}

locals {
  secured = nonsensitive(var.credential != null)
  scheme  = var.ca == "" ? "http" : "https"
  hosts   = merge({ for h in var.masters : h.name => h }, { for h in var.agents : h.name => h })

  daemons = merge(
    { for h in var.masters : "${h.name}-master" => { host = h, role = "master", address = lookup(var.addresses, h.name, h.address), port = var.master_port } },
    { for h in var.agents : "${h.name}-agent" => { host = h, role = "agent", address = lookup(var.addresses, h.name, h.address), port = var.agent_port } },
  )
}

check "hosts" {
  assert {
    condition     = length(local.hosts) > 0
    error_message = "There is nothing to monitor. Set masters, agents or both."
  }
}

output "daemons" {
  description = "the monitored daemons: addresses by host and role"
  value       = { for k, d in local.daemons : k => "${local.scheme}://${d.address}:${d.port}" }
}
