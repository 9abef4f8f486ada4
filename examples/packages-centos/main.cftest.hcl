# clusterform test: needs no hosts, since it only plans.

run "plans no ZooKeeper" {
  command = plan

  assert {
    condition     = length([for c in plan.changes : c if startswith(c.address, "zookeeper.")]) == 0
    error_message = "ZooKeeper is not installed."
  }
}
