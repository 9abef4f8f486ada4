# Agents that offer four more CPUs to revocable tasks, and kill these tasks when the load
# gets too high.
#
# Edit the addresses, the agents' resources, the revocable resources and the load thresholds.
# Set each library to its path on your hosts. The libraries must match the version of Mesos,
# and some distributions have them in a separate package.
# The hosts' repositories must offer Mesos; otherwise add a package_source, as in
# the example packages-ubuntu.

clusterform { secret = var.secret } # clusterform init makes one
variable "secret" { sensitive = true }

host "m" { address = "10.0.0.11" }

host "a" {
  count   = 2
  address = cidrhost("10.0.1.0/24", 10 + count.index)
}

zookeeper "main" {
  hosts = host.m
}

mesos "prod" {
  version   = "1.11.0"
  zookeeper = zookeeper.main

  masters {
    hosts = host.m
  }

  agents "spare" {
    hosts     = host.a
    resources = { cpus = 8, mem = "30GB", disk = "100GB", ports = "31000-32000" }

    module "org_apache_mesos_FixedResourceEstimator" {
      library    = "/usr/lib/mesos/modules/libfixed_resource_estimator.so"
      parameters = { resources = "cpus:4" }
    }

    module "org_apache_mesos_LoadQoSController" {
      library    = "/usr/lib/mesos/modules/libload_qos_controller.so"
      parameters = { load_threshold_5min = "6", load_threshold_15min = "4" }
    }

    oversubscription {
      resource_estimator          = "org_apache_mesos_FixedResourceEstimator"
      qos_controller              = "org_apache_mesos_LoadQoSController"
      qos_correction_interval_min = "60secs"
    }
  }
}
