# This test takes throw-away hosts through the last step of the upgrade. Run it as root, on
# Debian or Ubuntu:
#
#   clusterform test -var 'mesos_debs={ "1.10.0" = "old.deb", "1.11.0" = "new.deb" }'

lab { max_agents = 2 }

run "installs 1.10" {
  variables { mesos_version = "1.10.0" }
}

run "upgrades to 1.11, one host at a time" {
  variables { mesos_version = "1.11.0" }

  assert {
    condition     = length(distinct(flatten(plan.rollout))) == 5 && alltrue([for hosts in plan.rollout : length(hosts) == 1])
    error_message = "All five hosts must change, and no two of them together."
  }

  assert {
    condition     = !contains(plan.effects[*].kind, "kills") && length(status.problems) == 0
    error_message = "The upgrade must keep all tasks, and leave a healthy cluster."
  }

  assert {
    condition     = try(jsondecode(http("http://${leader(mesos.prod).address}:5050/state").body).slaves[*].version, []) == ["1.11.0", "1.11.0"]
    error_message = "Both agents must register with the new version."
  }
}
