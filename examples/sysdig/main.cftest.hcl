# clusterform test: needs no hosts, since it only plans.

variables {
  secret = "sesame-open"
}

run "plans the driver on every agent, and hides the secret" {
  command = plan

  assert {
    condition     = toset([for c in plan.changes : c.host if strcontains(c.address, "service.driver")]) == toset(["a0", "a1"])
    error_message = "Both agents must load the driver."
  }

  assert {
    condition     = !strcontains(jsonencode(plan.changes), "sesame")
    error_message = "The plan must not show the secret."
  }
}
