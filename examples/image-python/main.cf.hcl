# A Python server with a C extension and TLS, in an image without a shell. take brings the
# standard library, the libraries of all extensions, and the certificate authorities.
#
# Replace the sources, edit the stage's command and the test, and run
# clusterform image build. Packages that pip installs in the stage also get into the image.
#
# app.ini is filled in when a container starts: GREETING must be set.

variable "images" {
  type        = string
  default     = "docker.io/library"
  description = "Registry and path of the base images."
}

image "app" {
  stage "build" {
    from    = "${var.images}/python:3.11"
    workdir = "/srv/app"

    copy {
      source = ["server.py", "roots.c"]
      to     = "./"
    }
    run {
      command = "gcc -shared -fPIC -Os -s $(python3-config --includes) -o roots.so roots.c -lm && rm roots.c"
      network = "none"
    }
  }

  from = "scratch"
  take {
    from     = "build"
    programs = ["python3"]
    paths    = ["/srv/app"]
    with     = ["certificates", "timezones", "user"]
  }
  expose     = [8000]
  entrypoint = ["python3", "-Bu", "/srv/app/server.py", "/run/app/app.ini"]

  template "app.ini" {
    source = "app.ini"
    to     = "/run/app/app.ini"
    variables = {
      BIND_ADDRESS = { default = "0.0.0.0" }
      PORT         = { default = "8000" }
      GREETING     = {}
    }
  }

  health {
    url      = "http://localhost:$${PORT}/status"
    interval = "10s"
    timeout  = "3s"
  }

  test {
    env       = { GREETING = "test" }
    url       = "http://localhost:8000/status"
    contains  = "cube root of 27 is 3"
    tmpfs     = ["/run/app"]
    user      = "12345"
    read_only = true
  }

  output "oci" {
    path = "image"
    name = "app:1.0"
  }
}
