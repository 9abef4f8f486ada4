# The app and its image: a web server with one page.

variable "registry" {
  description = "Registry that the image is pushed to, and agents pull from."
  type        = string
}

variable "busybox" {
  description = "Image with busybox, whose web server serves the page."
  type        = string
  default     = "busybox:1.37"
}

host "builder" {
  address = values(var.agents)[0]
}

# The Docker of the first agent builds the image. Remove plain_http if the registry has TLS.
builder "agent" {
  host   = host.builder
  socket = "/var/run/docker.sock"

  dynamic "registry" {
    for_each = [var.registry]
    labels   = [registry.value]
    content {
      plain_http = true
    }
  }
}

image "hello" {
  builder = builder.agent
  from    = var.busybox
  tags    = ["${var.registry}/hello:latest"]

  # Filled in when a container starts, from the variables of the app.
  template "index.html" {
    source    = "index.html"
    to        = "/run/www/index.html"
    variables = { GREETING = { default = "Hello" } }
  }

  user   = "65532"
  expose = ["8080"]

  # On SIGTERM, the server stops listening, and its running responses get a second to finish. By itself, it would
  # accept requests until it is killed, and no proxy can repeat a response that has begun.
  entrypoint = ["busybox", "sh", "-c", <<-EOT
    trap 'kill $!; busybox sleep 1' TERM
    busybox httpd -f -p 8080 -h /run/www &
    wait
  EOT
  ]
}

app "hello" {
  platform  = marathon.main
  image     = image.hello
  instances = 2
  cpus      = 0.1
  memory    = "32MB"
  env       = { GREETING = "Good morning" }

  # The proxy finds tasks on the same port of every agent, so an agent runs at most one.
  port "http" {
    container = 8080
    host      = 31080
    route {
      host = local.proxy.address # usually a name, such as www.example.com
    }
  }

  health {
    http     = "/"
    interval = "2s"
  }

  # One task makes room for its successor while the other one serves.
  marathon {
    upgradeStrategy = { minimumHealthCapacity = 0.5, maximumOverCapacity = 0 }
  }
}

output "url" {
  description = "Where the app answers."
  value       = "http://${local.proxy.address}"
}

output "tasks" {
  description = "Where each of its tasks answers."
  value       = app.hello.urls
}
