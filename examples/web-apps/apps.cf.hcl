# The apps. The proxy finds tasks on the same port of every agent, so each app has its own
# host port, and an agent runs at most one task of it.

variable "images" {
  description = "Where the images come from."
  type        = string
  default     = "docker.io/library"
}

variable "site" {
  description = "Archive with a directory site, which has an index.html."
  type        = string
  default     = "https://mirror.example.com/site.tar.gz"
}

# A command without an image. Before it starts, the agent fetches the archive and unpacks it into
# the task's sandbox, where the command runs.
app "files" {
  platform = marathon.main
  command  = "exec python3 -m http.server --directory site $PORT_HTTP"
  cpus     = 0.1
  memory   = "32MB"

  port "http" {
    host = 31080
    route {
      host = "files.example.com"
    }
  }

  health {
    http     = "/"
    interval = "2s"
  }

  marathon {
    fetch = [{ uri = var.site }]
  }
}

# The same in Docker, with the network of the host: without a port in the container, the program
# listens on the port that it is given. One task runs on every agent. No agent is free for a new
# task then, so a new version replaces one task after the other.
app "python" {
  platform  = marathon.main
  image     = "${var.images}/python:3.11-slim"
  command   = "exec python3 -m http.server --directory $MESOS_SANDBOX/site $PORT_HTTP"
  instances = length(host.a)
  cpus      = 0.1
  memory    = "32MB"

  port "http" {
    host = 31081
    route {
      host = "python.example.com"
    }
  }

  health {
    http     = "/"
    interval = "2s"
  }

  marathon {
    fetch           = [{ uri = var.site }]
    constraints     = [["hostname", "UNIQUE"]]
    upgradeStrategy = { minimumHealthCapacity = 0.5, maximumOverCapacity = 0 }
  }
}

# Docker with a network of its own: the program always listens on port 80, and Docker forwards
# the host port to it. The third agent has room for the first task of a new version.
app "nginx" {
  platform  = marathon.main
  image     = "${var.images}/nginx:1.30"
  instances = 2
  cpus      = 0.1
  memory    = "32MB"

  port "http" {
    container = 80
    host      = 31082
    route {
      host = "www.example.com"
    }
  }

  health {
    http     = "/"
    interval = "2s"
  }
}

# Two apps in the group /shop. The shop is deployed when the catalog is healthy.
app "catalog" {
  platform = marathon.main
  name     = "/shop/catalog"
  image    = "${var.images}/nginx:1.30"
  cpus     = 0.1
  memory   = "32MB"

  port "http" {
    container = 80
    host      = 31083
    route {
      host = "catalog.example.com"
    }
  }

  health {
    http     = "/"
    interval = "2s"
  }
}

app "shop" {
  platform = marathon.main
  name     = "/shop/web"
  image    = "${var.images}/nginx:1.30"
  after    = [app.catalog]
  cpus     = 0.1
  memory   = "32MB"
  env      = { CATALOG = "http://catalog.example.com" }

  port "http" {
    container = 80
    host      = 31084
    route {
      host = "shop.example.com"
    }
  }

  health {
    http     = "/"
    interval = "2s"
  }
}
