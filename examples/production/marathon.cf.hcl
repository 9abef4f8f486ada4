# Marathon, and a proxy in front of its apps.

variable "marathon_deb" {
  description = "Path of a Debian package of Marathon 1.10.26 on this workstation."
  type        = string
}

variable "libmesos_deb" {
  description = "Path of a Debian package of Apache's Mesos with Java bindings, which ClusterD lacks."
  type        = string
}

package_source "marathon" {
  deb { file = var.marathon_deb }
}

# Marathon only loads the library of this package. Its daemons aren't installed.
package_source "libmesos" {
  deb { file = var.libmesos_deb }
}

marathon "main" {
  hosts      = host.m
  version    = "1.10.26"
  source     = package_source.marathon
  libmesos   = package_source.libmesos
  mesos      = mesos.prod
  credential = "marathon"

  login {
    user     = "admin"
    password = var.secrets.api
  }

  # The proxy then hears of a task's end before it happens.
  flags = { enable_features = "task_killing" }
}

# Point the names of your sites, or your load balancer, at port 80 of these hosts.
proxy "edge" {
  on        = host.m
  platforms = [marathon.main]
}
