# This test makes throw-away hosts. Run it as root, on Debian or Ubuntu:
#
#   clusterform test

lab { max_agents = 2 }

run "serves the app" {
  assert {
    condition     = length(status.problems) == 0
    error_message = "The cluster must be healthy."
  }

  assert {
    condition     = strcontains(http("http://${values(host.m)[0].address}/", { Host = "hello.example.com" }).body, "Good morning")
    error_message = "The proxy must serve the page, with the greeting of the app."
  }
}
