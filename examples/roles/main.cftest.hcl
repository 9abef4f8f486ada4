# clusterform test: needs no hosts, since it only plans.

run "plans a weight of 3" {
  command = plan

  assert {
    condition     = plan.after.weight == ["3"]
    error_message = "services gets three times as much as batch."
  }
}
