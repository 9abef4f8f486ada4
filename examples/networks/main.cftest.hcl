# clusterform test: needs no hosts, since it only plans.

run "plans the directory of CNI networks for each agent" {
  command = plan

  assert {
    condition     = plan.after.network_cni_config_dir == ["/etc/mesos/cni", "/etc/mesos/cni"]
    error_message = "Agents must find the networks."
  }
}
