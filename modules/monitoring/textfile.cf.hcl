# A timer asks the daemons of its host and writes what they say into a file that
# Prometheus' node exporter reads (its textfile collector).

variable "textfile_directory" {
  description = "the directory that node exporter was started with (--collector.textfile.directory)"
  type        = string
  default     = "/var/lib/prometheus/node-exporter"
}

variable "fetcher" {
  description = "package of the HTTP client: curl, or wget if there is no credential; null if one of them is already installed"
  type        = string
  default     = "curl"
}

locals {
  to_file         = { for name, h in local.hosts : name => h if var.method == "textfile" }
  to_file_daemons = { for k, d in local.daemons : k => d if var.method == "textfile" }
}

check "fetcher" {
  assert {
    condition     = !local.secured || var.fetcher != "wget"
    error_message = "wget accepts a credential only on its command line, where all users can see it. Use curl."
  }
}

package "mesos_metrics" {
  for_each = { for name, h in local.to_file : name => h if var.fetcher != null }
  on       = each.value
  name     = var.fetcher
}

locals {
  asks_with = local.secured ? "command -v curl" : "command -v curl || command -v wget"
}

# Fails, before anything is started, where there is nothing to ask with.
command "mesos_metrics" {
  for_each   = local.to_file
  on         = each.value
  label      = "look for curl or wget"
  unless     = local.asks_with
  command    = "${local.asks_with} || { echo 'there is nothing on this host to ask with: curl, or wget where there is no credential' >&2; exit 1; }"
  depends_on = [package.mesos_metrics]
}

directory "mesos_metrics" {
  for_each = local.to_file
  on       = each.value
  path     = "/etc/mesos-metrics"
}

directory "mesos_metrics_daemons" {
  for_each   = local.to_file
  on         = each.value
  path       = "/etc/mesos-metrics/daemons"
  depends_on = [directory.mesos_metrics]
}

file "mesos_metrics_daemon" {
  for_each   = local.to_file_daemons
  on         = each.value.host
  path       = "/etc/mesos-metrics/daemons/${each.value.role}"
  content    = "${local.scheme}://${each.value.address}:${each.value.port}/metrics/snapshot\n"
  depends_on = [directory.mesos_metrics_daemons]
}

file "mesos_metrics_ca" {
  for_each   = { for name, h in local.to_file : name => h if var.ca != "" }
  on         = each.value
  path       = "/etc/mesos-metrics/ca.pem"
  content    = var.ca
  depends_on = [directory.mesos_metrics]
}

# Read by curl from a file, so that it is in no list of processes.
file "mesos_metrics_credential" {
  for_each   = { for name, h in local.to_file : name => h if local.secured }
  on         = each.value
  path       = "/etc/mesos-metrics/curlrc"
  content    = "user = \"${var.credential.principal}:${replace(replace(var.credential.secret, "\\", "\\\\"), "\"", "\\\"")}\"\n"
  mode       = "0600"
  depends_on = [directory.mesos_metrics]
}

# Names of metrics have slashes, which Prometheus does not take; a name twice
# would make node exporter refuse the whole file. The old file stays until the
# new one is complete.
file "mesos_metrics" {
  for_each = local.to_file
  on       = each.value
  path     = "/usr/local/libexec/mesos-metrics"
  mode     = "0755"
  parents  = true
  content  = <<-EOT
    #!/bin/sh
    # mesos-metrics CONFIGURATION DIRECTORY: writes DIRECTORY/mesos_ROLE.prom for
    # every file CONFIGURATION/daemons/ROLE, which holds an address.
    conf=$1 dir=$2
    mkdir -p "$dir" || exit 1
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
    status=0
    for f in "$conf"/daemons/*; do
      [ -f "$f" ] || continue
      role=$${f##*/}
      out=$dir/mesos_$role.prom
      up=1
      body=$(fetch "$(cat "$f")") || up=0 status=1
      {
        echo "mesos_up{daemon=\"$role\"} $up"
        printf '%s\n' "$body" | tr -d '{} \t\r\n\\' | tr ',' '\n' | sed -n '
          /^"[^"]*":[-+0-9.eE][-+0-9.eE]*$/!d
          s/^"\([^"]*\)":/\1 /
          h
          s/ .*//
          s/[^A-Za-z0-9_]/_/g
          G
          s/\n[^ ]*//
          s/^\([^ ]*\) /mesos_\1{daemon="'"$role"'"} /
          p' | LC_ALL=C sort -u -k1,1
      } >"$out.$$" && chmod 0644 "$out.$$" && mv "$out.$$" "$out" || status=1
    done
    exit $status
  EOT
}

file "mesos_metrics_unit" {
  for_each = local.to_file
  on       = each.value
  path     = "/etc/systemd/system/mesos-metrics.service"
  content  = <<-EOT
    [Unit]
    Description=Metrics of Mesos for node exporter

    [Service]
    Type=oneshot
    ExecStart=/usr/local/libexec/mesos-metrics /etc/mesos-metrics ${var.textfile_directory}
  EOT
}

file "mesos_metrics_timer" {
  for_each = local.to_file
  on       = each.value
  path     = "/etc/systemd/system/mesos-metrics.timer"
  content  = <<-EOT
    [Unit]
    Description=Metrics of Mesos for node exporter

    [Timer]
    OnBootSec=15
    AccuracySec=1

    [Install]
    WantedBy=timers.target
  EOT
}

# The interval is a drop-in, since the service manager reads units again for those.
service "mesos_metrics" {
  for_each   = local.to_file
  on         = each.value
  name       = "mesos-metrics.timer"
  restart_on = [file.mesos_metrics_timer, file.mesos_metrics_unit]
  depends_on = [command.mesos_metrics, file.mesos_metrics, file.mesos_metrics_daemon, file.mesos_metrics_ca, file.mesos_metrics_credential]

  drop_in "interval" {
    content = "[Timer]\nOnActiveSec=1\nOnUnitActiveSec=${var.interval}\n"
  }
}
