# clusterform test: needs no hosts, since it only plans.

run "plans to tell the agents their image" {
  command = plan

  assert {
    condition     = plan.after.docker_mesos_image == ["registry.example.com/mesos:1.11.0", "registry.example.com/mesos:1.11.0"]
    error_message = "Agents must know their image to run executors in containers of their own."
  }
}
