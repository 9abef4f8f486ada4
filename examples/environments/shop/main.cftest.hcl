# clusterform test shop: needs no hosts, since it only plans.

variables {
  marathon_password = "sesame-open"
}

run "plans only the app" {
  command = plan

  assert {
    condition     = [for c in plan.changes : c.address] == ["app.shop"]
    error_message = "The cluster belongs to production."
  }
}
