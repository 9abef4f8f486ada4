# clusterform test: needs no hosts, since it only plans.

variables {
  registry_password = "sesame-open"
}

run "plans five minutes for pulling an image" {
  command = plan

  assert {
    condition     = plan.after.executor_registration_timeout == ["5mins", "5mins", "5mins"]
    error_message = "Pulling an image counts towards this timeout."
  }
}
