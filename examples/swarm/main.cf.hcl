# A Docker Swarm of three managers and two workers, with a web app behind a proxy.
#
# Edit the addresses and the app. Set the route's host to a name that resolves to the proxy.
# The proxy must reach port 2378 of every node.
#
# Before the first apply, set address_pool to a range that your network doesn't use. Docker
# can't change it later, and its default is 10.0.0.0/8.

host "m" {
  for_each = { m1 = "10.0.0.11", m2 = "10.0.0.12", m3 = "10.0.0.13" }
  address  = each.value
}

host "w" {
  for_each = { w1 = "10.0.0.21", w2 = "10.0.0.22" }
  address  = each.value
}

host "edge" { address = "10.0.0.31" }

swarm "main" {
  managers     = host.m
  workers      = host.w
  address_pool = ["172.28.0.0/16"]
}

proxy "edge" {
  on        = host.edge
  platforms = [swarm.main]
}

app "web" {
  platform  = swarm.main
  image     = "nginx:1.30"
  instances = 2
  memory    = "64MiB"

  port "http" {
    container = 80
    route { host = "www.example.com" }
  }

  health { http = "/" }

  swarm { constraints = ["node.role==worker"] }
}
