# clusterform test: needs no hosts, since it only plans.

variables {
  api_token = "not a real token"
}

run "plans HAProxy on every host" {
  command = plan

  assert {
    condition     = length([for c in plan.changes : c if startswith(c.address, "service.haproxy")]) == 3
    error_message = "Each host must get its HAProxy."
  }
}
