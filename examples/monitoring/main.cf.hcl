# Metrics of the masters and agents of an existing cluster, for Graphite and for Prometheus.
#
# Edit the addresses and graphite_host. For only one of the two, remove the other's blocks;
# without Prometheus, also remove fetcher and depends_on from the module graphite.
#
# The method carbon sends the same names as Diamond, and needs only a shell and curl. If you
# have Diamond, use the method graphite with diamond_package or diamond_archive.
#
# A master has hundreds of metrics. Graphite creates only MAX_CREATES_PER_MINUTE of them a
# minute, so the first graphs take a while.

host "m" {
  for_each = { m1 = "10.0.0.11", m2 = "10.0.0.12", m3 = "10.0.0.13" }
  address  = each.value
}

host "a" {
  count   = 3
  address = cidrhost("10.0.1.0/24", 10 + count.index)
}

host "monitor" { address = "10.0.0.5" }

# To Graphite, as servers.HOST.mesos.….
module "graphite" {
  source        = "clusterform://monitoring"
  method        = "carbon"
  masters       = host.m
  agents        = host.a
  graphite_host = "graphite.example.com"
  fetcher       = null # the other call installs curl
  depends_on    = [module.prometheus]
}

# For the textfile collector of node exporter: mesos_….{daemon="agent"}.
module "prometheus" {
  source   = "clusterform://monitoring"
  method   = "textfile"
  masters  = host.m
  agents   = host.a
  interval = 15
}

package "prometheus-node-exporter" {
  on = concat(values(host.m), host.a)
}

package "prometheus" { on = host.monitor }

file "prometheus" {
  on         = host.monitor
  path       = "/etc/prometheus/prometheus.yml"
  validate   = "promtool check config %s"
  depends_on = [package.prometheus]
  content = yamlencode({
    scrape_configs = [{ job_name = "mesos", static_configs = [{ targets = module.prometheus.targets }] }]
  })
}

service "prometheus" {
  on         = host.monitor
  restart_on = [package.prometheus, file.prometheus]

  health { http = "http://127.0.0.1:9090/-/ready" }
}
