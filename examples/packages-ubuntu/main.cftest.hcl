# clusterform test: needs no hosts, since it only plans.

run "plans the pinned version" {
  command = plan

  assert {
    condition     = contains(plan.after.version, "1.11.0-2.0.1")
    error_message = "Hosts get this version, and no newer one."
  }
}
