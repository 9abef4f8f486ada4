# A Go program from scratch: the image holds one static file and the list of
# certificate authorities, and nothing that could be broken into.
#
#   clusterform image build          build it, and write ./image
#   clusterform image push app       push the last build to its tags
#   clusterform image inspect app    what is in it, and what it lacks
#
# The compiler runs where the builder runs and makes programs for every platform
# of the image, so that nothing is emulated:
#
#   clusterform image build -var 'platforms=["linux/amd64", "linux/arm64"]'

variable "images" {
  type        = string
  default     = "docker.io/library"
  description = "where the images come from that this one begins with"
}

variable "tags" {
  type        = list(string)
  default     = []
  description = "names to push it under, such as registry.example.com/team/app:1.0"
}

variable "platforms" {
  type        = list(string)
  default     = []
  description = "what it is built for; none is the platform of the builder"
}

image "app" {
  platforms = var.platforms
  tags      = var.tags

  stage "build" {
    from     = "${var.images}/golang:1.26"
    platform = "builder"
    workdir  = "/src"

    # Go wants a module, and this one has nothing else in it.
    copy {
      content = "module app\n\ngo 1.26\n"
      to      = "/src/go.mod"
    }
    copy {
      source = "app/*.go"
      to     = "/src/"
    }

    # TARGETOS and TARGETARCH are the platform of the image, this stage's is the
    # builder's. -trimpath and -buildid= keep the name of the directory and the cache
    # out of the file, so that it is the same bytes wherever it is built.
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
