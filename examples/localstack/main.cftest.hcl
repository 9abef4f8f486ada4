# clusterform test: needs no hosts, since it only plans.

run "plans the app, and has its route as an output" {
  command = plan

  assert {
    condition     = output.environment.AWS_ENDPOINT_URL == "http://aws.example.com"
    error_message = "Clients must use the route."
  }

  assert {
    condition     = contains(plan.changes[*].address, "module.aws.app.localstack")
    error_message = "The swarm must run LocalStack."
  }
}
