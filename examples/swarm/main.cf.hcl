# A Docker Swarm of three managers and two workers, with a web app behind a proxy. Traps:
#
# - overlay networks use 10.0.0.0/8 by default, and Docker can't change address_pool later;
# - the proxy must reach port 2378 of every node, and www.example.com must resolve to the proxy.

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
  image     = "nginx:1.27"
  instances = 2
  memory    = "64MiB"

  port "http" {
    container = 80
    route { host = "www.example.com" }
  }

  health { http = "/" }

  swarm { constraints = ["node.role==worker"] }
}
