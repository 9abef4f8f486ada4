# clusterform test: needs no hosts, since it only plans.

run "plans no ZooKeeper" {
  command = plan

  assert {
    condition     = alltrue([for c in plan.changes : startswith(c.address, "mesos.dev.")])
    error_message = "A master alone runs without ZooKeeper."
  }
}
