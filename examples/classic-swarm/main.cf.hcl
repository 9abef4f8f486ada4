# Docker's classic Swarm on a Mesos cluster, for those who still depend on it. Its development has
# ended: examples/leaving-mesos shows the way to swarm mode. Traps:
#
# - every `docker run` needs -m or -c, or Mesos has nothing to reserve;
# - create, start, stop, rm, pull and volume aren't supported;
# - the agents must announce the address or the name that their host blocks have, because the manager
#   checks it against their certificates.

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
