# clusterform test: needs no hosts, since it only plans.

run "plans TLS with client certificates for the engines" {
  command = plan

  assert {
    condition     = output.environment.DOCKER_TLS_VERIFY == "1"
    error_message = "Clients must use TLS."
  }

  assert {
    condition     = length([for text in plan.after.content : text if strcontains(text, "OPENSSL-LISTEN:2376,verify=1")]) == 2
    error_message = "The engines of both agents must be behind TLS."
  }
}
