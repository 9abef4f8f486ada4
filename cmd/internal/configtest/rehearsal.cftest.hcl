lab {
  max_agents = MAX_AGENTS
  reach      = REACH
  omit       = OMIT
}
OTHERS
run "the previous version comes up" {
  from        = FROM
  if_possible = true
  allow       = DANGERS
}

run "the change does what its plan says" {
  allow = ALLOW
  wait  = "10s"
  assert {
    condition     = client.unannounced == 0
    error_message = "Requests failed, and the plan didn't announce that."
  }
}

run "status is clean" {
  command = plan
  timeout = "1m"
  assert {
    condition     = length(status.problems) == 0
    error_message = "The cluster has problems after the change."
  }
}

run "a second plan is empty" {
  command = plan
  assert {
    condition     = length(plan.changes) == 0
    error_message = "The hosts still differ from the configuration, so every apply would change them again."
  }
}

run "the rollback does what its plan says" {
  command     = rollback
  if_possible = true
  allow       = DANGERS
  assert {
    condition     = client.unannounced == 0
    error_message = "Requests failed, and the plan of the rollback didn't announce that."
  }
}
