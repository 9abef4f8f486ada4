# A Mesos cluster with apps behind a proxy, ready to move to Docker Swarm on the same hosts.
# docs/tutorials/reusing-hosts.md takes it there without a failed request.
#
# Set the variables to your packages of Mesos and Marathon. The addresses suit clusterform lab up;
# edit them for other hosts. The apps are in apps.cf.hcl and shop.cf.hcl.
#
#   clusterform app check-move -to=swarm    shows what the move takes

clusterform {
  name = "leaving-mesos"
}

variable "ssh_config" {
  description = "ssh_config file for the hosts, instead of your own."
  type        = string
  default     = null
}

variable "registry" {
  description = "Registry without TLS that has the image debian:12-slim, instead of Docker Hub."
  type        = string
  default     = null
}

ssh "default" {
  config_file = var.ssh_config
}

host "m1" { address = "10.75.0.11" }
host "edge" { address = "10.75.0.12" }

host "a" {
  for_each = { a1 = "10.75.0.21", a2 = "10.75.0.22", a3 = "10.75.0.23", a4 = "10.75.0.24" }
  address  = each.value
}

locals {
  # The hosts that have left Mesos.
  moved = []

  engine = { insecure-registries = compact([var.registry]) }
  image  = "${coalesce(var.registry, "docker.io")}/library/debian:12-slim"
}

proxy "edge" {
  on        = host.edge
  platforms = [marathon.main]
}
