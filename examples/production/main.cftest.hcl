# clusterform test: needs no hosts, since it only plans.

variables {
  marathon_secret = "sesame-open"
  agent_secret    = "sesame-agent"
  operator_secret = "sesame-operator"
}

run "plans a quorum of two masters" {
  command = plan

  assert {
    condition     = plan.after.quorum == ["2", "2", "2"]
    error_message = "Three masters need a quorum of 2."
  }
}
