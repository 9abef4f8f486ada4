# clusterform test: needs no hosts, since it only plans.

run "plans only the resources of the module" {
  command = plan

  assert {
    condition     = alltrue([for c in plan.changes : startswith(c.address, "module.cluster.")])
    error_message = "Staging has nothing that production lacks."
  }
}
