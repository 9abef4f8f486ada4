# clusterform test: needs no hosts, since it only plans.

run "plans a file of credentials that only root reads" {
  command = plan

  assert {
    condition     = [for c in plan.changes : c.after.mode if endswith(c.address, ".credentials")] == ["0600"]
    error_message = "Only root may read the credentials."
  }
}

run "plans logins for the clients that the rules name" {
  command = plan

  assert {
    condition     = plan.after.authenticate_frameworks == ["true"] && plan.after.authenticate_http_frameworks == ["true"]
    error_message = "Without a login, a framework can claim any principal."
  }

  assert {
    condition     = toset(plan.after.authenticate_http_readwrite) == toset(["true"])
    error_message = "The operator API must know who asks."
  }
}
