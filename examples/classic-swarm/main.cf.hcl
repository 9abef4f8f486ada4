# Docker's classic Swarm on an existing Mesos cluster. Its development has ended; the
# example leaving-mesos shows the move to swarm mode.
#
# Edit the addresses and masters. Each agent must announce the address or the name of its
# host block, because the manager checks that against the agent's certificate.
#
# clusterform output shows the variables for Docker's client. Every docker run needs -m
# or -c, so that Mesos has something to reserve. The commands create, start, stop, rm,
# pull and volume aren't supported.

host "m1" { address = "10.0.0.11" }

host "a" {
  count   = 2
  address = cidrhost("10.0.1.0/24", 10 + count.index)
}

docker "manager" { on = host.m1 }

module "swarm" {
  source  = "clusterform://classic-swarm"
  host    = host.m1
  engine  = docker.manager
  agents  = host.a
  masters = "zk://10.0.0.11:2181/mesos" # or mesos.prod.zk
}

output "environment" { value = module.swarm.environment }
