# This test makes throw-away hosts. Run it as root, on Debian or Ubuntu:
#
#   clusterform test -var mesos_deb=mesos.deb

run "answers only with TLS" {
  assert {
    condition     = try(jsondecode(http("https://${host.m1.address}:5050/state", login(mesos.dev)).body).activated_slaves, 0) == 1
    error_message = "The agent must verify the master, and register with it."
  }

  assert {
    condition     = http("http://${host.m1.address}:5050/state").status == 0 && http("http://${host.a1.address}:5051/state").status == 0
    error_message = "No daemon may answer in plain text."
  }

  assert {
    condition     = toset([for c in plan.changes : c.after.mode if endswith(c.address, ".ssl_key")]) == toset(["0600"])
    error_message = "Only root may read the key."
  }
}
