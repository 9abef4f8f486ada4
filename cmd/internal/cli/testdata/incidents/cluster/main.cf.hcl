clusterform { name = "oper" }
ssh "default" { config_file = "/var/lib/clusterform-lab/oper/ssh_config" }
host "m" {
  for_each = { m1 = "10.92.0.11" }
  address  = each.value
}

host "a" {
  for_each = { a1 = "10.92.0.21", a2 = "10.92.0.22" }
  address  = each.value
}

package_source "mesos" {
  deb {
    url    = "https://packages.example.com/mesos.deb"
    sha256 = "1111111111111111111111111111111111111111111111111111111111111111"
  }
}

package_source "marathon" {
  deb {
    url    = "https://packages.example.com/marathon.deb"
    sha256 = "2222222222222222222222222222222222222222222222222222222222222222"
  }
}

package "tools" {
  for_each = toset(["curl", "busybox-static", "nftables"])
  name     = each.key
  on       = [host.m, host.a]
}

zookeeper "main" {
  hosts        = host.m
  heap         = "128MB"
  java_options = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
}

mesos "prod" {
  version   = "1.11.0"
  source    = package_source.mesos
  zookeeper = zookeeper.main
  masters {
    hosts = host.m
  }
  agents "default" {
    hosts     = host.a
    isolators = ["cgroups/cpu", "cgroups/mem"]
    resources = { cpus = 4, mem = "1GB", disk = "2GB", ports = "31000-32000" }
    flags     = { executor_registration_timeout = "5mins" }
  }
}

marathon "main" {
  hosts        = host.m
  version      = "1.10.26"
  source       = package_source.marathon
  mesos        = mesos.prod
  flags        = { enable_features = "task_killing" }
  role         = "apps"
  java_options = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
}

proxy "edge" {
  on        = host.m
  platforms = [marathon.main]
}
