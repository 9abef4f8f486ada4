# clusterform test: needs no hosts, since it only plans.

run "plans all nodes, the app and the job" {
  command = plan

  assert {
    condition     = alltrue([for name in ["c1", "c2", "c3", "w1", "w2"] : contains(plan.changes[*].host, name)])
    error_message = "All control planes and workers must be installed."
  }

  assert {
    condition     = contains(plan.changes[*].address, "app.web") && contains(plan.changes[*].address, "job.report")
    error_message = "The cluster must run the app and the job."
  }
}
