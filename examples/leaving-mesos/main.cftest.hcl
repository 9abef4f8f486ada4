# clusterform test: needs no hosts, since it only plans.

run "plans six apps and the proxy" {
  command = plan

  assert {
    condition     = length([for c in plan.changes : c.address if startswith(c.address, "app.")]) == 6
    error_message = "Each app is deployed."
  }

  assert {
    condition     = anytrue([for c in plan.changes : startswith(c.address, "proxy.edge")])
    error_message = "The proxy is installed."
  }
}
