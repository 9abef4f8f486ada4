# clusterform test: needs no hosts, since it only plans.

run "plans a default volume for /tmp" {
  command = plan

  assert {
    condition     = strcontains(one(plan.after.default_container_info), ".local/tmp")
    error_message = "Tasks must not share /tmp."
  }
}
