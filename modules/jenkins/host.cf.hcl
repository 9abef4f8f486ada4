# Jenkins as a service. A package and a war get the same unit.

variable "host" {
  description = "host of the controller, with systemd. Removing the module deletes /var/lib/jenkins with all jobs"
  type        = any
  default     = null
}

variable "packages" {
  description = "with host: the packages of Java and curl; default: default-jre-headless, fontconfig and curl"
  type        = list(string)
  default     = ["default-jre-headless", "fontconfig", "curl"]
}

variable "package" {
  description = "with host: the `file`, or `url` and `sha256`, or `version` of the package jenkins, 2.335 or later; default: what the host's repositories offer"
  type        = object({ file = optional(string), url = optional(string), sha256 = optional(string), version = optional(string) })
  default     = {}
}

variable "war" {
  description = "with host, instead of a package: the `file` or `url` of jenkins.war, and its `sha256`"
  type        = object({ file = optional(string), url = optional(string), sha256 = string })
  default     = null
}

variable "plugins" {
  description = "with host: the `file` or `url` and the `sha256` of each plugin, by its short name. List configuration-as-code, mesos for agents, and all that they depend on"
  type        = map(object({ file = optional(string), url = optional(string), sha256 = string }))
  default     = {}

  validation {
    condition     = alltrue([for name, p in var.plugins : can(regex("^[A-Za-z0-9][A-Za-z0-9_.-]*$", name))])
    error_message = "The keys must be short names of plugins, such as configuration-as-code."
  }
}

variable "start_timeout" {
  description = "seconds that Jenkins may take to start; after that, the previous version is restored"
  type        = number
  default     = 300
}

locals {
  programs = "/usr/local/share/jenkins"
  war      = var.war == null ? "/usr/share/java/jenkins.war" : "${local.programs}/jenkins.war"
  archives = merge({ for name, p in var.plugins : "${name}.jpi" => p }, var.war == null ? {} : { "jenkins.war" = var.war })

  # Paths start at the configuration, not at this module.
  uploads      = { for name, a in local.archives : name => startswith(a.file, "/") ? a.file : "${path.root}/${a.file}" if a.file != null }
  package_file = var.package.file == null ? null : startswith(var.package.file, "/") ? var.package.file : "${path.root}/${var.package.file}"

  ambiguous = [for name, a in local.archives : name if(a.file == null) == (a.url == null)]
  altered   = [for name, file in local.uploads : file if try(filesha256(file), "") != lower(local.archives[name].sha256)]
  missing   = [for name in local.needed : name if local.on_host == 1 && !contains(keys(var.plugins), name)]
}

check "archives" {
  assert {
    condition     = length(local.ambiguous) == 0
    error_message = "Set either file or url for ${join(", ", local.ambiguous)}."
  }
  assert {
    condition     = length(local.altered) == 0
    error_message = "These files are missing, or don't have their declared sha256: ${join(", ", local.altered)}."
  }
  assert {
    condition     = length(local.missing) == 0
    error_message = "Add to plugins: ${join(", ", local.missing)}."
  }
}

package "java" {
  count = length(var.packages) > 0 ? local.on_host : 0
  on    = var.host
  names = var.packages
}

user "jenkins" {
  count  = local.on_host
  on     = var.host
  system = true
  home   = "/var/lib/jenkins"
}

directory "home" {
  count      = local.on_host
  on         = var.host
  path       = "/var/lib/jenkins"
  owner      = "jenkins"
  group      = "jenkins"
  mode       = "0750"
  remove_all = true
  depends_on = [user.jenkins]
}

directory "own" {
  for_each = local.on_host == 1 ? { settings = "/etc/jenkins", programs = local.programs } : {}
  on       = var.host
  path     = each.value
}

file "settings" {
  for_each   = toset(local.on_host == 1 ? ["control", "jenkins.yaml", "security.yaml", "more.yaml", "login"] : [])
  on         = var.host
  path       = "/etc/jenkins/${each.key}"
  content    = local.files[each.key]
  group      = "jenkins"
  mode       = issensitive(local.files[each.key]) ? "0640" : "0644"
  depends_on = [directory.own, user.jenkins]
}

file "archive" {
  for_each   = { for name, file in local.uploads : name => file if local.on_host == 1 && length(local.altered) == 0 }
  on         = var.host
  path       = "${local.programs}/${each.key}"
  source     = each.value
  depends_on = [directory.own]
}

download "archive" {
  for_each   = { for name, a in local.archives : name => a if local.on_host == 1 && a.file == null && a.url != null }
  on         = var.host
  path       = "${local.programs}/${each.key}"
  url        = each.value.url
  sha256     = each.value.sha256
  depends_on = [directory.own]
}

file "unit" {
  count   = local.on_host
  on      = var.host
  path    = "/etc/systemd/system/jenkins.service"
  content = <<-EOT
    [Unit]
    Description=Jenkins
    After=network-online.target
    Wants=network-online.target

    [Service]
    User=jenkins
    WorkingDirectory=/var/lib/jenkins
    RuntimeDirectory=jenkins
    RuntimeDirectoryMode=0700
    Environment=JENKINS_HOME=/var/lib/jenkins RUNTIME_DIRECTORY=/run/jenkins
    ExecStart=/bin/sh /etc/jenkins/control start java -Djava.awt.headless=true -Dhudson.lifecycle=hudson.lifecycle.ExitLifecycle ${local.unit_options} -jar ${local.war} --httpPort=${var.port}
    ExecStop=/bin/sh /etc/jenkins/control drain
    TimeoutStopSec=${var.wait_for_builds + 120}
    SuccessExitStatus=143
    Restart=always
    RestartSec=5
    LimitNOFILE=16384

    [Install]
    WantedBy=multi-user.target
  EOT
}

locals {
  unit_options = join(" ", [for o in local.java_options : replace(replace(replace(o, "/([\\\\\"'])/", "\\$1"), "%", "%%"), "$", "$$")])
}

# The package would start Jenkins with its own unit and the wizard.
package "jenkins" {
  count      = var.war == null ? local.on_host : 0
  on         = var.host
  file       = local.package_file
  url        = var.package.url
  sha256     = var.package.sha256
  version    = var.package.version
  no_start   = true
  depends_on = [package.java, directory.home, file.unit]
}

service "jenkins" {
  count      = local.on_host
  on         = var.host
  restart_on = [package.jenkins, file.unit, file.settings, file.archive, download.archive]
  depends_on = [package.java, directory.home]

  health {
    command = "sh /etc/jenkins/control healthy"
    timeout = "${var.start_timeout}s"
  }
}
