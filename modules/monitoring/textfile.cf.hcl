# The method textfile: the timer writes a file that Prometheus' node exporter reads (its textfile collector).

variable "textfile_directory" {
  description = "the directory that node exporter was started with (--collector.textfile.directory)"
  type        = string
  default     = "/var/lib/prometheus/node-exporter"
}

variable "exporter_port" {
  description = "port of node exporter, for the output targets"
  type        = number
  default     = 9100
}

# Names of metrics have slashes, which Prometheus does not take; a name twice
# would make node exporter refuse the whole file. The old file stays until the
# new one is complete.
locals {
  textfile_script = <<-EOT
    #!/bin/sh
    # mesos-metrics CONFIGURATION DIRECTORY: writes DIRECTORY/mesos_ROLE.prom for
    # every file CONFIGURATION/daemons/ROLE, which holds an address.
    conf=$1 dir=$2
    mkdir -p "$dir" || exit 1
    ${chomp(local.fetch)}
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

output "targets" {
  description = "with the method textfile: the node exporters, as `targets` for Prometheus' `static_configs`"
  value       = [for name, h in local.hosts : "${lookup(var.addresses, name, h.address)}:${var.exporter_port}" if var.method == "textfile"]
}
