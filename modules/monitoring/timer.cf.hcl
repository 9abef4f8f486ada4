# A timer asks the daemons of its host, for the methods textfile and carbon.

variable "fetcher" {
  description = "package of the HTTP client: curl, or wget if there is no credential; null if one of them is already installed"
  type        = string
  default     = "curl"
}

locals {
  # Each method has its own files and units, so that a host can have both.
  timer = var.method == "carbon" ? {
    name      = "mesos-carbon"
    reader    = "Graphite"
    script    = local.carbon_script
    arguments = "${var.graphite_host} ${var.graphite_port} ${var.path_prefix}"
    } : {
    name      = "mesos-metrics"
    reader    = "node exporter"
    script    = local.textfile_script
    arguments = var.textfile_directory
  }

  timer_hosts   = { for name, h in local.hosts : name => h if var.method != "graphite" }
  timer_daemons = { for k, d in local.daemons : k => d if var.method != "graphite" }
}

check "fetcher" {
  assert {
    condition     = !local.secured || var.fetcher != "wget"
    error_message = "wget accepts a credential only on its command line, where all users can see it. Use curl."
  }
}

package "mesos_metrics" {
  for_each = { for name, h in local.timer_hosts : name => h if var.fetcher != null }
  on       = each.value
  name     = var.fetcher
}

locals {
  asks_with = local.secured ? "command -v curl" : "command -v curl || command -v wget"
}

# Fails, before anything is started, where there is nothing to ask with.
command "mesos_metrics" {
  for_each   = local.timer_hosts
  on         = each.value
  label      = "look for curl or wget"
  unless     = local.asks_with
  command    = "${local.asks_with} || { echo 'there is nothing on this host to ask with: curl, or wget where there is no credential' >&2; exit 1; }"
  depends_on = [package.mesos_metrics]
}

directory "mesos_metrics" {
  for_each = local.timer_hosts
  on       = each.value
  path     = "/etc/${local.timer.name}"
}

directory "mesos_metrics_daemons" {
  for_each   = local.timer_hosts
  on         = each.value
  path       = "/etc/${local.timer.name}/daemons"
  depends_on = [directory.mesos_metrics]
}

file "mesos_metrics_daemon" {
  for_each   = local.timer_daemons
  on         = each.value.host
  path       = "/etc/${local.timer.name}/daemons/${each.value.role}"
  content    = "${local.scheme}://${each.value.address}:${each.value.port}/metrics/snapshot\n"
  depends_on = [directory.mesos_metrics_daemons]
}

file "mesos_metrics_ca" {
  for_each   = { for name, h in local.timer_hosts : name => h if var.ca != "" }
  on         = each.value
  path       = "/etc/${local.timer.name}/ca.pem"
  content    = var.ca
  depends_on = [directory.mesos_metrics]
}

# Read by curl from a file, so that it is in no list of processes.
file "mesos_metrics_credential" {
  for_each   = { for name, h in local.timer_hosts : name => h if local.secured }
  on         = each.value
  path       = "/etc/${local.timer.name}/curlrc"
  content    = "user = \"${var.credential.principal}:${replace(replace(var.credential.secret, "\\", "\\\\"), "\"", "\\\"")}\"\n"
  mode       = "0600"
  depends_on = [directory.mesos_metrics]
}

locals {
  # A shell function of both scripts. It needs the directory of the settings in $conf.
  fetch = <<-EOT
    fetch() {
      if command -v curl >/dev/null; then
        set -- "$1" -q -fsS --max-time 10
        [ ! -r "$conf/curlrc" ] || set -- "$@" -K "$conf/curlrc"
        [ ! -r "$conf/ca.pem" ] || set -- "$@" --cacert "$conf/ca.pem"
        url=$1
        shift
        curl "$@" "$url"
      elif command -v wget >/dev/null; then
        if [ -r "$conf/ca.pem" ]; then wget -q -T 10 -O - --ca-certificate="$conf/ca.pem" "$1"
        else wget -q -T 10 -O - "$1"
        fi
      else
        echo "there is neither curl nor wget on this host" >&2
        return 1
      fi
    }
  EOT
}

file "mesos_metrics" {
  for_each = local.timer_hosts
  on       = each.value
  path     = "/usr/local/libexec/${local.timer.name}"
  mode     = "0755"
  parents  = true
  content  = local.timer.script
}

file "mesos_metrics_unit" {
  for_each = local.timer_hosts
  on       = each.value
  path     = "/etc/systemd/system/${local.timer.name}.service"
  content  = <<-EOT
    [Unit]
    Description=Metrics of Mesos for ${local.timer.reader}

    [Service]
    Type=oneshot
    ExecStart=/usr/local/libexec/${local.timer.name} /etc/${local.timer.name} ${local.timer.arguments}
  EOT
}

file "mesos_metrics_timer" {
  for_each = local.timer_hosts
  on       = each.value
  path     = "/etc/systemd/system/${local.timer.name}.timer"
  content  = <<-EOT
    [Unit]
    Description=Metrics of Mesos for ${local.timer.reader}

    [Timer]
    OnBootSec=15
    AccuracySec=1

    [Install]
    WantedBy=timers.target
  EOT
}

# The interval is a drop-in, since the service manager reads units again for those.
service "mesos_metrics" {
  for_each   = local.timer_hosts
  on         = each.value
  name       = "${local.timer.name}.timer"
  restart_on = [file.mesos_metrics_timer, file.mesos_metrics_unit]
  depends_on = [command.mesos_metrics, file.mesos_metrics, file.mesos_metrics_daemon, file.mesos_metrics_ca, file.mesos_metrics_credential]

  drop_in "interval" {
    content = "[Timer]\nOnActiveSec=1\nOnUnitActiveSec=${var.interval}\n"
  }
}
