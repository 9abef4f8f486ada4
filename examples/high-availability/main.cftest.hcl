# This test makes throw-away hosts. Run it as root, on Debian or Ubuntu:
#
#   clusterform test -var mesos_deb=mesos.deb

lab { max_agents = 1 }

run "elects a leader" {
  assert {
    condition     = plan.after.quorum == ["2", "2", "2"] && length(status.problems) == 0
    error_message = "Three masters must form a quorum of 2."
  }
}

run "bears the loss of the leader's host" {
  command = disconnect
  on      = leader(mesos.prod)
  timeout = "3m"

  assert {
    condition     = try(jsondecode(http("https://${leader(mesos.prod).address}:5050/state", login(mesos.prod)).body).activated_slaves, 0) == 1
    error_message = "Another master must lead, and the agent must register with it."
  }
}

run "takes the host back" {
  command = reconnect
  timeout = "3m"

  assert {
    condition     = length(status.problems) == 0
    error_message = "Its master and its ZooKeeper server must join their peers again."
  }
}
