# The whole cluster on hosts that live as long as the test (as root, on Debian or Ubuntu):
#
#   clusterform test -var mesos_deb=mesos.deb

# Hosts of tests have other addresses: these only fill the variables.
variables {
  masters = { m1 = "10.0.0.11" }
  agents  = { a1 = "10.0.0.21", a2 = "10.0.0.22" }
}

run "brings up a cluster" {
  assert {
    condition     = jsondecode(http("https://${host.m["m1"].address}:5050/state", login(mesos.prod)).body).activated_slaves == 2
    error_message = "Both agents must register with the master."
  }
}

run "has nothing more to do" {
  command = plan

  assert {
    condition     = length(plan.changes) == 0
    error_message = "A second apply must change nothing."
  }
}

run "restarts a master that was killed" {
  command = kill
  on      = host.m["m1"]
  service = "mesos-master"

  assert {
    condition     = jsondecode(http("https://${host.m["m1"].address}:5050/state", login(mesos.prod)).body).activated_slaves == 2
    error_message = "The agents must register again."
  }
}

run "gets an agent back after a reboot" {
  command = reboot
  on      = host.a["a1"]

  assert {
    condition     = host.a["a1"].service["mesos-slave"].running && host.a["a1"].service["docker"].running
    error_message = "The agent and Docker must start with their host."
  }
}

run "somebody changes a file" {
  command = exec
  on      = host.a["a1"]
  script  = "echo mine > /etc/motd"
}

run "repairs only that file" {
  assert {
    condition     = plan.changes[*].address == ["file.motd[\"a1\"]"] && host.a["a1"].file["/etc/motd"].content == "A host of the Mesos cluster prod\n"
    error_message = "Only the message of a1 was changed."
  }
}
