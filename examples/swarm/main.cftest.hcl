# clusterform test: needs no hosts, since it only plans.

run "plans five nodes and the app" {
  command = plan

  assert {
    condition     = length(distinct([for c in plan.changes : c.host if startswith(c.address, "swarm.main")])) == 5
    error_message = "All managers and workers must join the swarm."
  }

  assert {
    condition     = contains(plan.changes[*].address, "app.web")
    error_message = "The swarm must run the app."
  }
}
