# A dynamically linked C program, built in Debian, in an image with only its libraries
# and their loader.
#
# For your own program, edit the stage build, programs, entrypoint and the test. Then:
#
#   clusterform image build
#   clusterform image inspect -files root    why each file is there

variable "images" {
  type        = string
  default     = "docker.io/library"
  description = "Registry and path of the base images."
}

image "root" {
  stage "build" {
    from    = "${var.images}/gcc:12"
    workdir = "/src"

    copy {
      source = "root.c"
      to     = "/src/"
    }
    run {
      command = "gcc -Os -s -Wl,--build-id=none -o /bin/root root.c -lm"
    }
  }

  from = "scratch"
  take {
    from     = "build"
    programs = ["/bin/root"]
    with     = ["user"]
  }
  expose     = [8080]
  entrypoint = ["/bin/root"]
  command    = ["--serve"]
  max_size   = "5MB"

  test {
    url       = "http://localhost:8080/2"
    contains  = "1.4142"
    user      = "12345"
    read_only = true
  }

  output "oci" {
    path = "image"
    name = "root:1.0"
  }
}
