# Diamond asks the daemons of its host and sends what they say to Graphite.

variable "graphite_host" {
  description = "host that Graphite's carbon listens on; needed for the methods carbon and graphite"
  type        = string
  default     = ""
}

variable "graphite_port" {
  description = "port of carbon's line receiver"
  type        = number
  default     = 2003
}

variable "path_prefix" {
  description = "first part of the names in Graphite; the host's name and mesos come after it"
  type        = string
  default     = "servers"
}

variable "diamond_package" {
  description = "package that Diamond comes from, with a service diamond"
  type        = string
  default     = "diamond"
}

variable "diamond_archive" {
  description = "an archive with Diamond instead of the package, with bin/diamond and share/diamond/collectors in it"
  type        = object({ url = string, sha256 = string })
  default     = null
}

locals {
  to_graphite     = { for name, h in local.hosts : name => h if var.method == "graphite" }
  diamond_prefix  = var.diamond_archive == null ? "/usr" : "/opt/diamond"
  from_archive    = { for name, h in local.to_graphite : name => h if var.diamond_archive != null }
  from_package    = { for name, h in local.to_graphite : name => h if var.diamond_archive == null }
  diamond_daemons = { for k, d in local.daemons : k => d if var.method == "graphite" }
}

check "graphite" {
  assert {
    condition     = var.method == "textfile" || var.graphite_host != ""
    error_message = "The method ${var.method} needs graphite_host."
  }
  assert {
    condition     = var.method != "graphite" || (var.ca == "" && !local.secured)
    error_message = "Diamond's collector speaks plain HTTP without a credential. Use the method carbon, or leave ca and credential out."
  }
  assert {
    condition     = var.method != "graphite" || length(local.daemons) == length(local.hosts)
    error_message = "Diamond's collector monitors one daemon per host, but a host is both a master and an agent. Use the method carbon."
  }
}

package "diamond" {
  for_each = local.from_package
  on       = each.value
  name     = var.diamond_package
  no_start = true
}

archive "diamond" {
  for_each  = local.from_archive
  on        = each.value
  url       = var.diamond_archive.url
  sha256    = var.diamond_archive.sha256
  path      = "/opt/diamond"
  exclusive = true
}

file "diamond_unit" {
  for_each = local.from_archive
  on       = each.value
  path     = "/etc/systemd/system/diamond.service"
  content  = <<-EOT
    [Unit]
    Description=Diamond
    After=network-online.target

    [Service]
    ExecStart=/opt/diamond/bin/diamond --foreground --configfile=/etc/diamond/diamond.conf
    Restart=always

    [Install]
    WantedBy=multi-user.target
  EOT
}

# The first that comes and the last that goes, with the directory.
file "diamond" {
  for_each   = local.to_graphite
  on         = each.value
  path       = "/etc/diamond/diamond.conf"
  parents    = true
  content    = <<-EOT
    [server]
    handlers = diamond.handler.graphite.GraphiteHandler
    user =
    group =
    pid_file = /run/diamond.pid
    collectors_path = ${local.diamond_prefix}/share/diamond/collectors/
    collectors_config_path = /etc/diamond/collectors/
    handlers_config_path = /etc/diamond/handlers/
    handlers_path = ${local.diamond_prefix}/share/diamond/handlers/
    collectors_reload_interval = 3600

    [handlers]
    keys = rotated_file
    [[default]]

    [collectors]
    [[default]]
    path_prefix = ${var.path_prefix}
    interval = ${var.interval}

    [loggers]
    keys = root
    [formatters]
    keys = default
    [logger_root]
    level = INFO
    handlers = rotated_file
    propagate = 1
    [handler_rotated_file]
    class = handlers.RotatingFileHandler
    level = INFO
    formatter = default
    args = ('/var/log/diamond.log', 'a', 10485760, 3)
    [formatter_default]
    format = [%(asctime)s] [%(threadName)s] %(message)s
    datefmt =
  EOT
  depends_on = [package.diamond, archive.diamond]
}

# Batches are sent when they are full: with more than one, metrics of a quiet
# host would arrive late.
file "diamond_handler" {
  for_each   = local.to_graphite
  on         = each.value
  path       = "/etc/diamond/handlers/GraphiteHandler.conf"
  parents    = true
  content    = "host = ${var.graphite_host}\nport = ${var.graphite_port}\nproto = tcp\ntimeout = 15\nbatch = 1\n"
  depends_on = [file.diamond]
}

# With master = False the collector also asks for documents that agents from
# Mesos 1.8.0 on do not have any more (state.json, statistics.json); with True it
# takes the snapshot alone, which agents have as well.
file "diamond_collector" {
  for_each   = local.diamond_daemons
  on         = each.value.host
  path       = "/etc/diamond/collectors/MesosCollector.conf"
  parents    = true
  content    = "enabled = True\nhost = ${each.value.address}\nport = ${each.value.port}\nmaster = True\npath = mesos\n"
  depends_on = [file.diamond]
}

service "diamond" {
  for_each   = local.to_graphite
  on         = each.value
  name       = "diamond"
  restart_on = [file.diamond, file.diamond_handler, file.diamond_collector, file.diamond_unit, archive.diamond, package.diamond]
}
