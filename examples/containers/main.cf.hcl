# The core of Mesos in containers (Docker in Practice, technique 91). By hand
# that is a docker run per host with the host's processes, Docker's socket and
# /sys passed in, and nobody who starts it again. Here Docker runs the daemons
# from units that do.
#
# The trap: a task of the Mesos containerizer is a process of the agent's
# container and ends with it. With containerizers = ["docker"] tasks are
# containers of their own, and the agent is told its image (docker_mesos_image),
# so that executors outlive it too.
#
# Such agents can do with fewer rights than all: privileged = false, and
# --cap-add=SYS_ADMIN among the options where tasks have persistent volumes.
#
# Put in your own addresses and image, then:
#
#   clusterform apply

clusterform {
  required_version = ">= 0.1"
}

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

# The agents bring Docker themselves; the master needs it as well.
docker "master" { on = host.m }

package_source "mesos" {
  container {
    # Agents and executors call the program docker, which must be in the image:
    # executors have containers of their own, with nothing of the host. It has no
    # ENTRYPOINT, which would swallow their command.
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
