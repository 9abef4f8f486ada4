# A Java app with its own runtime. jlink makes the runtime from the modules that the app
# uses, and take adds the system's libraries that it loads.
#
# Put your sources into src/, edit the main class and the test, and run
# clusterform image build. For Maven, start the stage from maven:3, and use a cache:
#
#   run {
#     command = "mvn -B package"
#     cache "/root/.m2" {}
#   }
#
# server.properties is filled in when a container starts. BIND_ADDRESS must be set, and
# PORT and SHOP have defaults. Names that the template doesn't list, such as ${price}, stay.

variable "images" {
  type        = string
  default     = "docker.io/library"
  description = "Registry and path of the base images."
}

image "app" {
  stage "build" {
    from    = "${var.images}/eclipse-temurin:17-jdk"
    workdir = "/src"

    copy {
      source = "src"
      to     = "/src/"
    }
    # A jar contains file times. With a fixed date, every build gives the same bytes.
    run {
      command = <<-EOT
        mkdir classes /app
        javac -d classes *.java
        jar --create --file /app/app.jar --main-class App --date 1980-01-01T00:00:02Z -C classes .
        jlink --add-modules "$(jdeps --print-module-deps /app/app.jar)" --output /opt/jre
      EOT
      network = "none"
    }
  }

  from = "scratch"
  take {
    from     = "build"
    programs = ["/opt/jre/bin/java"]
    paths    = ["/app"]
    with     = ["user", "tmp"]
  }
  expose     = [8080]
  entrypoint = ["/opt/jre/bin/java", "-XX:+UseSerialGC", "-jar", "/app/app.jar", "/run/app/server.properties"]

  template "server.properties" {
    source  = "server.properties"
    to      = "/run/app/server.properties"
    quoting = "properties"
    variables = {
      PORT         = { default = "8080" }
      SHOP         = { default = "Java" }
      BIND_ADDRESS = {}
    }
  }

  test {
    env       = { BIND_ADDRESS = "0.0.0.0", SHOP = "Müller" }
    url       = "http://localhost:8080/"
    contains  = "hello from Müller"
    tmpfs     = ["/run/app"]
    user      = "12345"
    read_only = true
  }

  output "oci" {
    path = "image"
    name = "app:1.0"
  }
}
