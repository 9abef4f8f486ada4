clusterform { name = "test" }

zookeeper "main" {
  open = true
  hosts = host.m1
}

mesos "prod" {
  open = true
  version   = "1.11.0"
  source    = package_source.mesos
  zookeeper = zookeeper.main

  masters { hosts = host.m1 }

  agents "default" {
    hosts          = [host.a1, host.a2, host.a3]
    containerizers = ["mesos"]
    isolators      = ["posix/cpu", "posix/mem"]
    launcher       = "posix"
    attributes     = { rack = "r1" }
    resources      = { cpus = 4, mem = "2GB", disk = "1GB", ports = "10000-32000" }
    flags          = { gc_delay = "1days" }
  }

  rollout {
    drain           = "always"
    drain_timeout   = "1m"
    max_unavailable = 1
  }
}

marathon "main" {
  open = true
  hosts   = host.m1
  version = "1.10.26"
  source  = package_source.marathon
  mesos   = mesos.prod
}

# Each agent has one of its tasks, and no room for a second one.
app "web" {
  platform  = marathon.main
  command   = "serve"
  instances = 3
  cpus      = 0.1
  memory    = "32MiB"

  port "http" { host = 31080 }
  health {
    http     = "/"
    interval = "2s"
  }
  marathon {
    upgradeStrategy = { minimumHealthCapacity = 0.5, maximumOverCapacity = 0 }
  }
}
