# A Java app from scratch. jlink makes a runtime of the modules that the app uses, and
# take adds the system's libraries that this JVM loads. Where the build runs Maven in
# place of javac, the stage begins with maven:3 and gives the step a cache:
#
#   run {
#     command = "mvn -B package"
#     cache "/root/.m2" {}
#   }
#
# server.properties is filled in when a container starts: PORT and SHOP may be left out,
# BIND_ADDRESS must be set, and ${price} in it is none of our business.

variable "images" {
  type        = string
  default     = "docker.io/library"
  description = "where the images come from that this one begins with"
}

image "app" {
  stage "build" {
    from    = "${var.images}/eclipse-temurin:17-jdk"
    workdir = "/src"

    copy {
      source = "src"
      to     = "/src/"
    }
    # A jar carries times; with a date of its own it is the same bytes every time.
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
