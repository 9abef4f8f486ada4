# An agent that runs Docker images in the Mesos containerizer, without a Docker engine.
#
# Edit the addresses and docker_registry. Pulling an image counts towards
# executor_registration_timeout, so raise it for large images. The backend overlay needs
# Linux 4.0; without that flag, agents of Mesos 1.2 or later choose one themselves.
# The hosts' repositories must offer Mesos; otherwise add a package_source, as in
# the example packages-ubuntu.
#
# Images need the isolator filesystem/linux. Running containers can't switch to it, so
# agents must be drained before they get it.

clusterform { secret = var.secret } # clusterform init makes one
variable "secret" { sensitive = true }

host "m1" { address = "10.0.0.11" }
host "a1" { address = "10.0.0.21" }

zookeeper "main" { hosts = host.m1 }

mesos "dev" {
  version   = "1.11.0"
  zookeeper = zookeeper.main

  masters { hosts = host.m1 }

  agents "default" {
    hosts           = host.a1
    launcher        = "linux"
    image_providers = ["docker"]
    isolators       = ["cgroups/cpu", "cgroups/mem", "filesystem/linux", "docker/runtime"]

    flags = {
      docker_registry               = "https://registry.example.com"
      image_provisioner_backend     = "overlay"
      executor_registration_timeout = "5mins"
    }
  }
}
