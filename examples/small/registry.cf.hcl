# A registry for the images of your apps, on the first master. It has neither TLS nor a
# password: use it in a trusted network only. If you already have a registry, remove this
# file, and insecure-registries from main.cf.hcl. The builder of Docker 20.10 needs http:// there.

locals {
  registry_host = host.m[sort(keys(var.masters))[0]]
  registry      = "${local.registry_host.address}:5000"
}

package "registry" {
  on       = local.registry_host
  name     = "docker-registry"
  no_start = true
}

file "registry" {
  on   = local.registry_host
  path = "/etc/docker/registry/config.yml"
  content = yamlencode({
    version = 0.1
    storage = { filesystem = { rootdirectory = "/var/lib/docker-registry" }, delete = { enabled = true } }
    http    = { addr = ":5000" }
  })
  depends_on = [package.registry]
}

service "registry" {
  on         = local.registry_host
  name       = "docker-registry"
  restart_on = [file.registry]
}

output "registry" {
  description = "Where images are pushed to."
  value       = local.registry
}
