# clusterform test: needs no hosts, since it only plans.

run "plans Marathon on every master" {
  command = plan

  assert {
    condition     = [for c in plan.changes : c.host if startswith(c.address, "marathon.") && endswith(c.address, ".service")] == ["m1", "m2", "m3"]
    error_message = "Each master has an instance of Marathon."
  }
}
