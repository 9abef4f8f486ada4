# This test makes throw-away hosts. Run it as root, on Debian or Ubuntu:
#
#   clusterform test -var mesos_deb=mesos.deb

lab { max_agents = 1 }

run "asks HTTP clients for a login" {
  assert {
    condition     = http("https://${leader(mesos.prod).address}:5050/state").status == 401 && http("https://${host.a["a1"].address}:5051/state").status == 401
    error_message = "Masters and agents must refuse a request without a login."
  }

  assert {
    condition     = http("https://${leader(mesos.prod).address}:5050/state", login(mesos.prod)).status == 200
    error_message = "The masters must accept the operator."
  }
}

run "refuses an agent with a wrong secret" {
  command = exec
  on      = host.a["a1"]
  script  = "sed -i '/secret/s/: \"/&wrong/' /etc/mesos/credential.json && systemctl restart mesos-slave"
  timeout = "2m"

  assert {
    condition     = contains(status.problems[*].host, "a1") && host.a["a1"].command["journalctl -n 200 | grep -i 'refused authentication'"].status == 0
    error_message = "The masters must refuse the agent."
  }
}
