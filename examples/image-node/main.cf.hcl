# A Node server in an image without npm or a shell.
#
# Replace server.mjs and package.json, edit the test, and run clusterform image build.
# If your app has dependencies, also copy its lock file, and add this step to the stage.
# take finds the libraries of native addons in node_modules.
#
#   run {
#     command = "npm ci --omit=dev"
#     cache "/root/.npm" {}
#   }

variable "images" {
  type        = string
  default     = "docker.io/library"
  description = "Registry and path of the base images."
}

image "app" {
  stage "build" {
    from    = "${var.images}/node:26-slim"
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
