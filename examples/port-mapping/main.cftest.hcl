# clusterform test: needs no hosts, since it only plans.

run "plans the range of local ports for the host" {
  command = plan

  assert {
    condition     = plan.after.value == ["57345 61000"]
    error_message = "The host must not use the ephemeral ports of containers."
  }
}
