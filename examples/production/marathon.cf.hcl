# Marathon, and a proxy in front of its apps.

variable "marathon_image" {
  description = "Marathon's image without the tag. It has the Java bindings that ClusterD lacks."
  type        = string
  default     = "mesosphere/marathon"
}

variable "marathon_version" {
  description = "To upgrade, change it and apply."
  type        = string
  default     = "1.10.26"
}

package_source "marathon" {
  container { image = "${var.marathon_image}:v${var.marathon_version}" }
}

docker "masters" { on = host.m }

marathon "main" {
  hosts   = host.m
  version = var.marathon_version
  source  = package_source.marathon
  mesos   = mesos.prod

  # The proxy then hears of a task's end before it happens.
  flags = { enable_features = "task_killing" }
}

# Point the names of your sites, or your load balancer, at port 80 of these hosts.
proxy "edge" {
  on        = host.m
  platforms = [marathon.main]
}
