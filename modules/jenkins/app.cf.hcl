# Jenkins as an app. Two tasks must never share its home, so the old one ends before the new one starts.

variable "platform" {
  description = "instead of host: the platform that runs Jenkins as an app. A proxy block must serve it under the host of url, and on agent_port. On Kubernetes it gets an Ingress, and you pass agent_port on to its Service"
  type        = any
  default     = null
}

variable "image" {
  description = "with platform: an image like jenkins/jenkins, with curl, /usr/local/bin/jenkins.sh and the plugins"
  type        = any
  default     = null
}

variable "name" {
  description = "with platform: name of the app"
  type        = string
  default     = "jenkins"
}

variable "resources" {
  description = "with platform: `cpus`, `memory`, and the size of the persistent `volume`; default: 1, 2GiB and 10GiB"
  type        = object({ cpus = optional(number, 1), memory = optional(string, "2GiB"), volume = optional(string, "10GiB") })
  default     = {}
}

variable "node" {
  description = "on a swarm: host name of the node that runs Jenkins. Its volume NAME-home stays there when the module is removed"
  type        = string
  default     = ""
}

locals {
  kind  = try(reverse(regexall("(?:^|\\.)(marathon|swarm|kubernetes)\\.", var.platform.id))[0][0], "")
  grace = var.wait_for_builds + 60

  # A persistent volume of Marathon is a directory in the sandbox.
  volume = local.kind == "marathon" ? "home" : "/var/jenkins_home"
  home   = local.kind == "marathon" ? "$MESOS_SANDBOX/home" : local.volume

  variables = { for name in ["control", "jenkins.yaml", "security.yaml", "more.yaml", "login"] : name => "FILE_${upper(replace(name, ".", "_"))}" }

  start = <<-EOT
    set -e
    mkdir -p -m 0700 /tmp/jenkins
    ${join("\n", [for name, variable in local.variables : "printenv ${variable} >/tmp/jenkins/${name}; unset ${variable}"])}
    JENKINS_HOME=${local.home} sh /tmp/jenkins/control start /usr/local/bin/jenkins.sh &
    jenkins=$!
    trap 'sh /tmp/jenkins/control drain; kill $jenkins; wait $jenkins' TERM
    wait $jenkins
  EOT
}

check "app" {
  assert {
    condition     = local.as_app == 0 || var.image != null && length(local.archives) == 0
    error_message = "An app gets Jenkins and its plugins from an image. Set image, and neither war nor plugins."
  }
  assert {
    condition     = local.kind != "swarm" || var.node != ""
    error_message = "Each node of a swarm has its own volumes, so Jenkins would lose its jobs on another one. Set node."
  }
}

app "jenkins" {
  count     = var.image != null && (local.kind != "swarm" || var.node != "") ? local.as_app : 0
  platform  = var.platform
  name      = var.name
  image     = var.image
  command   = local.start
  instances = 1
  overlap   = false
  cpus      = var.resources.cpus
  memory    = var.resources.memory
  timeout   = "${local.grace + var.start_timeout}s"

  env = merge(
    { for name, variable in local.variables : variable => local.files[name] },
    { JAVA_OPTS = join(" ", local.java_options), JENKINS_OPTS = "--httpPort=${var.port}" },
  )

  port "http" {
    container = var.port
    route { host = regex("^https?://([^/:]+)", var.url)[0] }
  }

  port "agents" {
    container = var.agent_port

    dynamic "route" {
      for_each = local.kind == "kubernetes" ? [] : [var.agent_port]
      content { listen = route.value }
    }
  }

  health {
    command = "sh /tmp/jenkins/control healthy"
    grace   = "${var.start_timeout}s"
    timeout = "45s"
  }

  dynamic "volume" {
    for_each = local.kind == "swarm" ? [] : [local.volume]
    labels   = [volume.value]
    content { size = var.resources.volume }
  }

  dynamic "marathon" {
    for_each = local.kind == "marathon" ? [local.kind] : []
    content { taskKillGracePeriodSeconds = local.grace }
  }

  dynamic "kubernetes" {
    for_each = local.kind == "kubernetes" ? [local.kind] : []
    content {
      ingress    = true
      stop_grace = "${local.grace}s"
      pod_spec   = { securityContext = { fsGroup = 1000 } } # the group of jenkins/jenkins
    }
  }

  dynamic "swarm" {
    for_each = local.kind == "swarm" ? [local.kind] : []
    content {
      stop_grace  = "${local.grace}s"
      constraints = ["node.hostname==${var.node}"]
      volume "/var/jenkins_home" { name = "${replace(trim(var.name, "/"), "/[/.]/", "-")}-home" }
    }
  }
}
