# The method carbon: the timer sends the metrics to the line receiver of Graphite's carbon.

check "carbon" {
  assert {
    condition     = var.method != "carbon" || can(regex("^[\\w.:-]* [\\w.-]+$", "${var.graphite_host} ${var.path_prefix}"))
    error_message = "The method carbon needs a name or an address in graphite_host, and only letters, digits and . _ - in path_prefix."
  }
}

# The names are those that Diamond gives, so dashboards keep working. Bash opens the connection, because
# curl can't close one after sending.
locals {
  carbon_script = <<-EOT
    #!/bin/sh
    # mesos-carbon CONFIGURATION HOST PORT PREFIX: sends the metrics for every file
    # CONFIGURATION/daemons/ROLE, which holds an address.
    conf=$1 name=$(uname -n) now=$(date +%s)
    prefix=$4.$${name%%.*}.mesos
    ${chomp(local.fetch)}
    lines=$(
      status=0
      for f in "$conf"/daemons/*; do
        up=1
        body=$(fetch "$(cat "$f")") || up=0 status=1
        echo "$prefix.up.$${f##*/} $up $now"
        printf '%s\n' "$body" | tr -d '{} \t\r\n\\' | tr ',/' '\n.' |
          awk -F '"' -v prefix="$prefix" -v now="$now" '/^"[^"]*":[-+0-9.eE]+$/ {
            gsub(/[^A-Za-z0-9_.-]/, "_", $2)
            print prefix "." $2, substr($3, 2), now
          }'
      done
      exit $status
    )
    status=$?
    printf '%s\n' "$lines" | timeout 15 bash -c 'cat >"/dev/tcp/$1/$2"' mesos-carbon "$2" "$3" || {
      echo "The metrics weren't sent to carbon at $2:$3." >&2
      exit 1
    }
    exit $status
  EOT
}
