# clusterform test: needs no hosts, since it only plans.

run "plans one build for all agents" {
  command = plan

  assert {
    condition     = length([for c in plan.changes : c if c.address == "package_source.mesos.build"]) == 1
    error_message = "One host builds for all agents."
  }
}
