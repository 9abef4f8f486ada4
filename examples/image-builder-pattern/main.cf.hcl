# One image block that replaces the builder pattern: two Dockerfiles, and a script that
# carries the program from one to the other. Dockerfile.build, Dockerfile and build.sh
# are here only for comparison, and README.md has the sizes.
#
# For your own program, edit the source and the command in the stage build. Then:
#
#   clusterform image build

variable "images" {
  type        = string
  default     = "docker.io/library"
  description = "Registry and path of the base images."
}

image "hello" {
  from = "scratch"

  # What Dockerfile.build does. It needs no tag, no container and no script.
  stage "build" {
    from    = "${var.images}/gcc:12"
    workdir = "/src"

    copy {
      source = "hello.c"
      to     = "/src/"
    }
    run {
      command = "gcc -static -Os -s -Wl,--build-id=none -o hello hello.c"
    }
  }

  # What Dockerfile does. A static program needs no Debian around it.
  copy {
    from   = "build"
    source = "/src/hello"
    to     = "/hello"
  }

  user       = "65532"
  entrypoint = ["/hello"]
  init       = false # it only prints a line
  max_size   = "1MB"

  output "oci" {
    path = "image"
    name = "hello:1.0"
  }
}
