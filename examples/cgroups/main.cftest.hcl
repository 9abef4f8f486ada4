# clusterform test: needs no hosts, since it only plans.

run "plans the flag that limits CPU time" {
  command = plan

  assert {
    condition     = plan.after.cgroups_enable_cfs == ["true"]
    error_message = "Without CFS, CPUs are shared by weight and not limited."
  }
}
