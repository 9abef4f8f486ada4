# clusterform test: needs no hosts, since it only plans.

run "plans Marathon and the file server" {
  command = plan

  assert {
    condition     = anytrue([for c in plan.changes : startswith(c.address, "marathon.main")])
    error_message = "Marathon is installed."
  }

  assert {
    condition     = anytrue([for c in plan.changes : startswith(c.address, "service.files")])
    error_message = "The file server starts."
  }
}
