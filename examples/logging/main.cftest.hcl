# clusterform test: needs no hosts, since it only plans.

run "plans a log level for each role" {
  command = plan

  assert {
    condition     = plan.after.logging_level == ["WARNING", "INFO"]
    error_message = "Masters log warnings, agents everything."
  }
}
