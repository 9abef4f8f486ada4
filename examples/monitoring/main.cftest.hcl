# clusterform test: needs no hosts, since it only plans.

run "plans to scrape all masters and agents" {
  command = plan

  assert {
    condition     = toset(plan.changes[*].host) == toset(["a0", "a1", "a2", "m1", "m2", "m3", "monitor"])
    error_message = "Every host must be measured."
  }

  assert {
    condition     = anytrue([for text in plan.after.content : length(regexall(":9100", text)) == 6])
    error_message = "Prometheus must scrape all masters and agents."
  }
}
