# Five web apps on Marathon in the usual forms, behind a proxy that keeps their addresses the same
# while tasks move. This file has the cluster: one master, and three agents with Docker.
#
# Edit the addresses here, and the apps and their routes in apps.cf.hcl. List the routes of each app in
# proxy.cf.hcl. The hosts' repositories must offer Mesos and Marathon; otherwise add a package_source,
# as in the example packages-ubuntu. Then:
#
#   clusterform apply       the cluster, the apps, and the proxy in front of them
#   clusterform app list    what runs, and where
#
# Change an app and apply again: its tasks are replaced while others keep serving.

clusterform { secret = var.secret } # clusterform init makes one
variable "secret" { sensitive = true }

host "m" { address = "10.0.0.11" }

host "a" {
  for_each = { a1 = "10.0.0.21", a2 = "10.0.0.22", a3 = "10.0.0.23" }
  address  = each.value
}

zookeeper "main" {
  hosts = host.m
}

mesos "prod" {
  version   = "1.11.0"
  zookeeper = zookeeper.main

  masters {
    hosts = host.m
  }

  agents "default" {
    hosts          = host.a
    containerizers = ["docker", "mesos"]

    docker {
      package = "docker.io"
    }
  }
}

# Agents run curl for HTTP health checks. The app files runs python3.
package "tools" {
  on    = host.a
  names = ["curl", "python3"]
}

marathon "main" {
  hosts   = host.m
  version = "1.10.26"
  mesos   = mesos.prod
}
