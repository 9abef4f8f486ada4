# HAProxy on the first host of Marathon serves the app under one address, also while
# its tasks are replaced.

variable "agents" {
  description = "Address by name of each agent of the cluster."
  type        = map(string)
}

locals {
  proxy = host.m[sort(keys(var.hosts))[0]]
}

module "discovery" {
  source = "clusterform://discovery"
  hosts  = [local.proxy]
  agents = [for name, address in var.agents : { name = name, address = address }]
  routes = app.hello.routes
}

# After each new version, apply ends when the proxy serves it.
probe "hello" {
  on         = local.proxy
  url        = "http://${local.proxy.address}"
  wait_on    = [app.hello]
  depends_on = [module.discovery]
}
