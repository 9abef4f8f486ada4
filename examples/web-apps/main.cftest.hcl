# clusterform test: needs no hosts, since it only plans.

run "plans five apps, and a certificate for their routes" {
  command = plan

  assert {
    condition     = length([for c in plan.changes : c.address if startswith(c.address, "app.")]) == 5
    error_message = "Each app is deployed."
  }

  assert {
    condition     = contains(plan.after.dns_names, "catalog.example.com, files.example.com, python.example.com, shop.example.com, www.example.com")
    error_message = "The proxy's certificate names every route."
  }
}
