# An app, and its image: a web server with one page, built in two stages.

app "hello" {
  platform  = marathon.main
  image     = image.hello
  instances = 2
  cpus      = 0.1
  memory    = "32MB"
  env       = { GREETING = "Good morning" }

  port "http" {
    container = 8080
    route { host = "hello.example.com" }
  }

  health { http = "/" }
}

output "try" {
  description = "Asks the app through a proxy."
  value       = "curl -H 'Host: hello.example.com' http://${local.first_master.address}"
}

variable "busybox" {
  description = "Image with a static busybox, whose web server serves the page."
  type        = string
  default     = "busybox:1.37-musl"
}

# The Docker of the first agent builds it.
builder "agent" {
  host   = local.first_agent
  socket = "/var/run/docker.sock"

  dynamic "registry" {
    for_each = [module.registry]
    labels   = [registry.value.server]
    content {
      username = registry.value.username
      password = registry.value.password
      ca       = registry.value.ca
    }
  }
}

image "hello" {
  builder    = builder.agent
  tags       = ["${module.registry.server}/hello:latest"]
  depends_on = [mesos.prod, module.registry]

  # The first stage has a shell and tools. Only its results go into the image.
  stage "build" {
    from = var.busybox
    run { command = "busybox mkdir -p /out/bin && busybox cp /bin/busybox /out/bin" }
  }

  from = "scratch"
  copy {
    from   = "build"
    source = "/out/"
    to     = "/"
  }

  # envsubst fills it in when a container starts, from the variables of the app.
  template "index.html" {
    source    = "index.html"
    to        = "/run/www/index.html"
    variables = { GREETING = { default = "Hello" } }
  }

  user   = "65532"
  expose = ["8080"]

  # On SIGTERM, the server stops listening, and its running responses get a second to finish.
  entrypoint = ["/bin/busybox", "sh", "-c", <<-EOT
    trap 'kill $!; /bin/busybox sleep 1' TERM
    /bin/busybox httpd -f -p 8080 -h /run/www &
    wait
  EOT
  ]
}
