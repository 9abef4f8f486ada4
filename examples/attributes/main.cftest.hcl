# clusterform test: needs no hosts, since it only plans.

run "plans the attribute disk for each agent" {
  command = plan

  assert {
    condition     = plan.after["attributes/disk"] == ["ssd", "hdd", "hdd"]
    error_message = "a1 has an SSD, the others have none."
  }
}
