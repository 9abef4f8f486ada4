# A Mesos master and two agents that run in Docker containers, which systemd starts.
#
# Edit the addresses, the ssh block and the image.
#
# Keep containerizers = ["docker"]: tasks and executors then have containers of their
# own, and outlive a restart of the agent. Tasks of the Mesos containerizer would end
# with the agent's container.
#
# For fewer rights, set privileged = false in the container block. If tasks have
# persistent volumes, also add --cap-add=SYS_ADMIN to its options.

clusterform {
  required_version = ">= 0.1"
  secret           = var.secret # clusterform init makes one
}

variable "secret" { sensitive = true }

ssh "default" {
  user     = "ops"
  identity = "~/.ssh/id_ed25519"
  sudo     = true
}

host "m" {
  address = "10.0.0.11"
}

host "a" {
  for_each = { a1 = "10.0.1.11", a2 = "10.0.1.12" }
  address  = each.value
}

# The agents get Docker from their docker block. The master also needs it.
docker "master" { on = host.m }

package_source "mesos" {
  container {
    # The image must contain the program docker, which agents and executors call.
    # It must have no ENTRYPOINT, which would take their command as its arguments.
    image = "registry.example.com/mesos:1.11.0"
  }
}

zookeeper "main" {
  hosts = host.m
}

mesos "dev" {
  version    = "1.11.0"
  source     = package_source.mesos
  zookeeper  = zookeeper.main
  depends_on = [docker.master]

  # Executors in containers would need the certificates in their image.
  tls { enabled = false }

  masters {
    hosts = host.m
  }

  agents "all" {
    hosts          = host.a
    containerizers = ["docker"]
    docker {}
    resources = { ports = "8000-8100" }
    flags     = { executor_registration_timeout = "5mins" }
  }
}
