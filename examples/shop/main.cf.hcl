# A Mesos cluster for a shop that clusterform doesn't know: shop.json is posted to Marathon with curl.
# docs/tutorials/leaving-mesos.md adopts it, and moves it to Docker Swarm with its addresses and its data.
#
# Set the variables to your packages of Mesos and Marathon. The addresses suit clusterform lab up;
# for other hosts, edit them here and in shop.json.

clusterform {
  name = "shop"
}

variable "ssh_config" {
  description = "ssh_config file for the hosts, instead of your own."
  type        = string
  default     = null
}

variable "registry" {
  description = "Registry without TLS that has the shop's images, instead of Docker Hub."
  type        = string
  default     = null
}

ssh "default" {
  config_file = var.ssh_config
}

host "m1" { address = "10.73.0.11" }
host "edge" { address = "10.73.0.12" }
host "a1" { address = "10.73.0.21" }
host "w1" { address = "10.73.0.22" }

# The copy of the database will need it.
package "rsync" {
  on = [host.a1, host.w1]
}

# The apps fetch their program from a file server.
file "program" {
  on     = host.edge
  path   = "/srv/shop.pl"
  source = "shop.pl"
}

file "unit" {
  on      = host.edge
  path    = "/etc/systemd/system/files.service"
  content = <<-UNIT
    [Service]
    User=nobody
    Environment=PORT_HTTP=8000
    ExecStart=/usr/bin/perl /srv/shop.pl files

    [Install]
    WantedBy=multi-user.target
  UNIT
}

service "files" {
  on         = host.edge
  restart_on = [file.program, file.unit]
}
