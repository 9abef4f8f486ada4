# A Node server from scratch, without npm or a shell. An app with dependencies installs
# them in the stage; take finds the libraries of native addons in node_modules:
#
#   run {
#     command = "npm ci --omit=dev"
#     cache "/root/.npm" {}
#   }

variable "images" {
  type        = string
  default     = "docker.io/library"
  description = "where the images come from that this one begins with"
}

image "app" {
  stage "build" {
    from    = "${var.images}/node:18-slim"
    workdir = "/srv/app"

    copy {
      source = ["package.json", "server.mjs"]
      to     = "./"
    }
  }

  from = "scratch"
  take {
    from     = "build"
    programs = ["node"]
    paths    = ["/srv/app"]
    with     = ["user"] # Node has its own certificate authorities
  }
  expose     = [8080]
  entrypoint = ["node", "/srv/app/server.mjs"]

  test {
    url       = "http://localhost:8080/"
    contains  = "hello from Node"
    user      = "12345"
    read_only = true
  }

  output "oci" {
    path = "image"
    name = "app:1.0"
  }
}
