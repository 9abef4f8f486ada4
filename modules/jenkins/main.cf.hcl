# Runs a Jenkins controller on a host or as an app, with agents on Mesos (the plugin mesos 2.0).
# Only the user admin has access, from the first start on, even if a plugin fails to load.
# A restart waits for running builds. It was only [tested against a double](support.md).

variable "url" {
  description = "URL under which users and agents reach Jenkins"
  type        = string

  validation {
    condition     = can(regex("^https?://[^/]+/$", var.url))
    error_message = "The URL must end with a slash and have no path, such as http://ci.example.com:8080/."
  }
}

variable "admin_password" {
  description = "password of the user admin"
  type        = string
  sensitive   = true

  validation {
    condition     = can(regex("^[^\\r\\n]{8,}$", var.admin_password)) && !startswith(var.admin_password, "#jbcrypt:")
    error_message = "The password must be one line of at least 8 characters, and not a hash: the health check logs in with it."
  }
}

variable "port" {
  description = "port for HTTP; choose another on a host with Marathon"
  type        = number
  default     = 8080
}

variable "agent_port" {
  description = "port that agents connect to"
  type        = number
  default     = 50000
}

variable "executors" {
  description = "builds that may run on the controller itself"
  type        = number
  default     = 0
}

variable "java_options" {
  description = "options of the JVM, such as [\"-Xmx2g\"]"
  type        = list(string)
  default     = []

  validation {
    condition     = alltrue([for o in var.java_options : can(regex("^-\\S+$", o))])
    error_message = "Each option must start with a hyphen and have no spaces."
  }
}

variable "wait_for_builds" {
  description = "seconds that a stop or restart waits for a moment without builds; builds that still run then are lost"
  type        = number
  default     = 1800

  validation {
    condition     = can(regex("^[0-9]+$", tostring(var.wait_for_builds)))
    error_message = "The time must be a whole number of seconds."
  }
}

variable "configuration" {
  description = "more YAML for configuration as code; Jenkins doesn't start if it sets something that the module sets"
  type        = string
  default     = ""
}

variable "masters" {
  description = "address of the Mesos masters: mesos.prod.zk. They must not require authentication of HTTP frameworks"
  type        = string
  default     = ""
}

variable "framework" {
  description = "its `name`, `id`, `role`, and the `user` of its tasks, who must exist on all agents; default: jenkins, with the role *. Choose a new id after a teardown, or 7 days without Jenkins"
  type = object({
    name = optional(string, "jenkins")
    id   = optional(string, "jenkins")
    role = optional(string, "*")
    user = optional(string, "jenkins")
  })
  default = {}
}

variable "agents" {
  description = "kinds of agents on Mesos, by the label that jobs ask for: `cpus`, `memory` and `disk` in MB, `attributes`, `idle_minutes`, and an `image` with Java and the entrypoint /bin/sh -c. Without an image, Mesos agents need Java"
  type = map(object({
    cpus         = optional(number, 1)
    memory       = optional(number, 1024)
    disk         = optional(number, 0)
    attributes   = optional(map(string), {})
    idle_minutes = optional(number, 3)
    image        = optional(string)
  }))
  default = {}
}

check "place" {
  assert {
    condition     = local.on_host + local.as_app == 1
    error_message = "Set either host or platform."
  }
}

check "masters" {
  assert {
    condition     = length(var.agents) == 0 || var.masters != ""
    error_message = "Agents need masters, such as masters = mesos.prod.zk."
  }
}

locals {
  on_host      = var.host == null ? 0 : 1
  as_app       = can(var.platform.id) ? 1 : 0
  needed       = concat(["configuration-as-code"], length(var.agents) > 0 ? ["mesos"] : [])
  java_options = concat(["-Djenkins.install.runSetupWizard=false"], var.java_options)

  templates = [for label, a in var.agents : merge(
    {
      label                  = label
      mode                   = "EXCLUSIVE"
      cpus                   = tostring(a.cpus)
      mem                    = tostring(a.memory)
      disk                   = tostring(a.disk)
      minExecutors           = 1
      maxExecutors           = 1
      idleTerminationMinutes = a.idle_minutes
      jnlpArgs               = "-noReconnect"
      agentAttributes        = join(",", [for name, value in a.attributes : "${name}:${value}"])
    },
    a.image == null ? {} : { containerInfo = { type = "DOCKER", dockerImage = a.image, networking = "BRIDGE" } },
  )]

  cloud = {
    mesosMasterUrl          = var.masters
    frameworkName           = var.framework.name
    frameworkId             = var.framework.id
    role                    = var.framework.role
    agentUser               = var.framework.user
    jenkinsURL              = var.url
    mesosAgentSpecTemplates = local.templates
  }

  settings = {
    jenkins = merge(
      { numExecutors = var.executors, slaveAgentPort = var.agent_port },
      length(var.agents) == 0 ? {} : { clouds = [{ mesos = local.cloud }] },
    )
    unclassified = { location = { url = var.url } }
  }

  security = {
    jenkins = {
      securityRealm         = { local = { allowsSignup = false, users = [{ id = "admin", password = var.admin_password }] } }
      authorizationStrategy = { loggedInUsersCanDoAnything = { allowAnonymousRead = false } }
    }
  }

  # The files of the directory that the script control is in. Configuration as code would replace
  # ${NAME} in the values, unless a caret comes before it. curl reads login, so that the password is
  # on no command line. The secret files have one line each, because clusterform hides every line of a
  # secret wherever it appears.
  files = {
    "control"       = local.control
    "jenkins.yaml"  = replace(yamlencode(local.settings), "$${", "^$${")
    "security.yaml" = replace(jsonencode(local.security), "$${", "^$${")
    "more.yaml"     = var.configuration == "" ? "jenkins: {}\n" : var.configuration
    "login"         = "user = \"admin:${replace(replace(var.admin_password, "\\", "\\\\"), "\"", "\\\"")}\"\n"
  }
}

output "url" {
  description = "URL of Jenkins"
  value       = var.url
}
