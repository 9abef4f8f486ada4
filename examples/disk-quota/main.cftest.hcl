# clusterform test: needs no hosts, since it only plans.

run "plans the flag that enforces the quota" {
  command = plan

  assert {
    condition     = plan.after.enforce_container_disk_quota == ["true"]
    error_message = "Without this flag, the isolator only measures."
  }
}
