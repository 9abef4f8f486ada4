variable "mesos_version" {
  description = "Version of Mesos. Agents run Docker with control groups of version 2 since 1.12."
  type        = string
  default     = "1.12.0"
}

variable "mesos_deb" {
  description = "Debian package of Mesos on this workstation."
  type        = string
}

variable "marathon_deb" {
  description = "Debian package of Marathon on this workstation."
  type        = string
}

package_source "mesos" {
  deb { file = var.mesos_deb }
}

package_source "marathon" {
  deb { file = var.marathon_deb }
}

# Like most clusters that people inherit, it asks for no login.
zookeeper "main" {
  open  = true
  hosts = host.m1
  heap  = "128MB"
}

mesos "prod" {
  open      = true
  version   = var.mesos_version
  source    = package_source.mesos
  zookeeper = zookeeper.main

  masters {
    hosts = host.m1
  }

  agents "default" {
    hosts          = host.a1
    containerizers = ["docker", "mesos"]
    resources      = { cpus = 2, mem = "1GB", disk = "1GB", ports = "31000-32000" }

    # Lab hosts share a kernel, so the agents do without cgroups.
    launcher  = "posix"
    isolators = ["posix/cpu", "posix/mem"]
    flags     = { systemd_enable_support = "false", executor_registration_timeout = "5mins" }

    docker {
      package = "docker.io"
      daemon  = { insecure-registries = compact([var.registry]) }
    }
  }
}

# Mesos runs HTTP health checks with curl.
package "curl" {
  on = host.a1
}

marathon "main" {
  open    = true
  hosts   = host.m1
  version = "1.10.26"
  source  = package_source.marathon
  mesos   = mesos.prod
  heap    = "256MB"
  flags   = { enable_features = "task_killing" } # the proxy learns of a task's end at once

  # Persistent volumes need both.
  role      = "apps"
  principal = "marathon"
}
