# Marathon, a proxy, and an app that the proxy serves.

variable "marathon_deb" {
  description = "Debian package of Marathon on this workstation, unless the hosts' repositories offer it."
  type        = string
  default     = null
}

variable "libmesos_deb" {
  description = "With ClusterD, a Debian package of Apache's Mesos: Marathon needs its Java bindings."
  type        = string
  default     = null
}

package_source "marathon" {
  count = var.marathon_deb == null ? 0 : 1
  deb { file = var.marathon_deb }
}

package_source "libmesos" {
  count = var.libmesos_deb == null ? 0 : 1
  deb { file = var.libmesos_deb }
}

marathon "main" {
  hosts    = host.m
  version  = "1.10.26"
  source   = one(package_source.marathon)
  libmesos = one(package_source.libmesos)
  mesos    = mesos.prod
  heap     = "256MB"

  # The proxy then hears of a task's end before it happens.
  flags = { enable_features = "task_killing" }
}

proxy "edge" {
  on        = local.first_master
  platforms = [marathon.main]
}

app "hello" {
  platform  = marathon.main
  image     = image.hello
  instances = 2
  cpus      = 0.1
  memory    = "32MB"
  env       = { GREETING = "Good morning" }

  port "http" {
    container = 8080
    route { host = local.first_master.address } # usually a name, such as www.example.com
  }

  health {
    http     = "/"
    interval = "2s"
  }
}

output "url" {
  description = "Where the app answers."
  value       = "http://${local.first_master.address}"
}
