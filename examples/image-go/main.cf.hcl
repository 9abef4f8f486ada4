# A Go program in an image with only its static binary and the certificate authorities.
#
# Put your sources into app/, copy your own go.mod in the stage build, and edit the test.
# To download modules, remove network = "none". To push the image, set tags. Then:
#
#   clusterform image build          build it, and write ./image
#   clusterform image push app       push the last build to its tags
#   clusterform image inspect app    what it contains, and what it lacks
#
# Go cross-compiles, so other platforms need no emulation:
#
#   clusterform image build -var 'platforms=["linux/amd64", "linux/arm64"]'

variable "images" {
  type        = string
  default     = "docker.io/library"
  description = "Registry and path of the base images."
}

variable "tags" {
  type        = list(string)
  default     = []
  description = "Names to push it under, such as registry.example.com/team/app:1.0."
}

variable "platforms" {
  type        = list(string)
  default     = []
  description = "Platforms to build for; by default that of the builder."
}

image "app" {
  platforms = var.platforms
  tags      = var.tags

  stage "build" {
    from     = "${var.images}/golang:1.27"
    platform = "builder"
    workdir  = "/src"

    # Go needs a module. This one has no dependencies.
    copy {
      content = "module app\n\ngo 1.27\n"
      to      = "/src/go.mod"
    }
    copy {
      source = "app/*.go"
      to     = "/src/"
    }

    # TARGETOS and TARGETARCH name the platform of the image. -trimpath and -buildid=
    # keep paths out of the binary, so every builder produces the same bytes.
    run {
      command = "GOOS=$TARGETOS GOARCH=$TARGETARCH go build -trimpath -ldflags='-s -w -buildid=' -o /app ."
      env     = { CGO_ENABLED = "0" }
      network = "none"
      cache "/root/.cache/go-build" {}
    }
  }

  from = "scratch"
  take {
    from     = "build"
    programs = ["/app"]
    with     = ["certificates", "user"]
  }
  expose     = [8080]
  entrypoint = ["/app"]
  max_size   = "10MB"

  test {
    url       = "http://localhost:8080/"
    contains  = "hello from Go"
    user      = "12345"
    read_only = true
  }

  output "oci" {
    path = "image"
    name = "app:1.0"
  }
}

output "digest" {
  value = image.app.digest
}
