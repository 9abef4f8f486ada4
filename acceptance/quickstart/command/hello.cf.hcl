# An app without an image, for agents that run no Docker.

app "hello" {
  platform  = marathon.main
  command   = "exec perl -e \"$PROGRAM\""
  instances = 2
  cpus      = 0.1
  memory    = "32MB"
  env       = { PROGRAM = file("hello.pl"), GREETING = "Good morning" }

  # A free port, which the program gets in PORT_HTTP.
  port "http" {}

  # New tasks must be healthy before old ones end.
  health {
    http     = "/"
    interval = "2s"
  }
}

output "url" {
  description = "Where a task of the app answers."
  value       = app.hello.urls[0]
}
