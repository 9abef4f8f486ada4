# Installs Sysdig on agents, and keeps its kernel module loaded. As root on an agent, `mesos-sysdig` and
# `mesos-csysdig` run Sysdig with the leading master and a Marathon, so that filters such as `mesos.task.name=web`
# work. They need Sysdig 0.9 to 0.34, because 0.35 dropped the Mesos client; Debian 12 has 0.29. With another version,
# or if no master answers, they warn and capture without these fields. Sysdig recognizes tasks by their Docker
# container or control group, and those of the Mesos containerizer only if their id contains `.` or `_`.
# After a removal, apt keeps the headers of the running kernel, and DKMS its signing key.

variable "agents" {
  description = "hosts of agents, with systemd: a host block, or a list of hosts"
  type        = any
}

variable "headers" {
  description = "packages with the headers of the running kernel, such as linux-headers-amd64, linux-headers-cloud-amd64 or linux-headers-generic. With these three, later kernels also get the module"
  type        = list(string)
}

variable "packages" {
  description = "packages of the driver and curl; default: falcosecurity-scap-dkms and curl. The vendor's package sysdig contains its driver"
  type        = list(string)
  default     = ["falcosecurity-scap-dkms", "curl"]
}

variable "sysdig_version" {
  description = "exact version of the package sysdig; default: what the host's repositories offer"
  type        = string
  default     = null

  validation {
    condition     = var.sysdig_version == null || can(regex("^\\d+\\.\\d+\\.", var.sysdig_version))
    error_message = "The version must be exact, such as 0.29.3."
  }
}

locals {
  hosts = [for h in var.agents : h]

  # Versions count as 1000 * major + minor. The Mesos client works from 0.9.0 to 0.34.1; later versions exit
  # when they are given a master. Version 0.28 renamed the kernel module from sysdig-probe to scap.
  first_client = 9
  last_client  = 34
  first_scap   = 28

  # Scripts ask the installed program, because the host's own upgrades can replace it.
  installed = "sysdig --version | awk '{ split($3, v, \".\"); print 1000 * v[1] + v[2]; exit }'"
  declared  = try(sum([for i, n in regex("^(\\d+)\\.(\\d+)", var.sysdig_version) : n * [1000, 1][i]]), local.last_client)
}

check "client" {
  severity = "warning"

  assert {
    condition     = length(var.masters) == 0 || (local.declared >= local.first_client && local.declared <= local.last_client)
    error_message = "Only Sysdig 0.9 to 0.34 has the Mesos client, so the fields mesos.* and marathon.* will be empty. Change sysdig_version, or remove masters."
  }
}

# DKMS builds the module when its package is installed, and silently skips kernels without headers.
package "headers" {
  count = length(var.headers) > 0 ? 1 : 0
  on    = local.hosts
  names = var.headers
}

package "driver" {
  count      = length(var.packages) > 0 ? 1 : 0
  on         = local.hosts
  names      = var.packages
  depends_on = [package.headers]
}

package "sysdig" {
  on         = local.hosts
  version    = var.sysdig_version
  depends_on = [package.headers, package.driver]
}

file "loader" {
  on      = local.hosts
  path    = "/usr/local/libexec/sysdig-driver"
  mode    = "0755"
  parents = true
  content = <<-EOT
    #!/bin/sh
    # sysdig-driver load | unload
    case $1 in
    load)
      module=scap
      [ "$(${local.installed})" -ge ${local.first_scap} ] || module=sysdig-probe
      if ! modinfo "$module" >/dev/null 2>&1; then
        echo "The module $module isn't built for the running kernel $(uname -r)." \
          "Add its headers to the variable headers, or reboot into the kernel whose headers are installed." >&2
        exit 1
      fi
      modprobe "$module" && sysdig -n 1 >/dev/null
      ;;
    unload)
      for module in scap sysdig_probe; do
        [ ! -d "/sys/module/$module" ] || rmmod "$module" || echo "A capture still uses $module." >&2
      done
      ;;
    esac
  EOT
}

file "unit" {
  on      = local.hosts
  path    = "/etc/systemd/system/sysdig-driver.service"
  content = <<-EOT
    [Unit]
    Description=Kernel module of Sysdig

    [Service]
    Type=oneshot
    RemainAfterExit=yes
    ExecStart=/usr/local/libexec/sysdig-driver load
    ExecStopPost=/usr/local/libexec/sysdig-driver unload

    [Install]
    WantedBy=multi-user.target
  EOT
}

service "driver" {
  on         = local.hosts
  name       = "sysdig-driver"
  restart_on = [package.driver, package.sysdig, file.loader, file.unit]

  health {
    command = "test -d /sys/module/scap || test -d /sys/module/sysdig_probe"
  }
}
