# A registry for the images of your apps, on the first master. It has neither TLS nor a
# password: use it in a trusted network only. If you already have a registry, set
# local.registry to it, and remove the other blocks.

locals {
  registry = "${local.first_master.address}:5000"
}

package "registry" {
  on       = local.first_master
  name     = "docker-registry"
  no_start = true
}

file "registry" {
  on   = local.first_master
  path = "/etc/docker/registry/config.yml"
  content = yamlencode({
    version = 0.1
    storage = { filesystem = { rootdirectory = "/var/lib/docker-registry" }, delete = { enabled = true } }
    http    = { addr = ":5000" }
  })
  depends_on = [package.registry]
}

service "registry" {
  on         = local.first_master
  name       = "docker-registry"
  restart_on = [file.registry]
}

output "registry" {
  description = "Where images are pushed to."
  value       = local.registry
}
