# The apps of a team, on the Marathon of production. Replace the app with your own.

clusterform {
  name = "shop"
}

variable "marathon_password" { sensitive = true }

# This team's runs read production's files, and never change its cluster.
configuration "production" {
  source            = "../production"
  marathon_password = var.marathon_password
}

app "shop" {
  platform  = configuration.production.marathon
  command   = "exec python3 -m http.server $PORT_HTTP"
  instances = 2
  cpus      = 0.1
  memory    = "32MB"

  port "http" {}
}
