# Metronome on the masters of a Mesos cluster, and a job that runs every weekday night.
#
# Edit the addresses and the job. Metronome has no packages, so set url and sha256 to your
# archive of it. Avoid 0.6.41 to 0.6.47, which don't find the jobs of earlier releases.
# The hosts' repositories must offer Mesos; otherwise add a package_source, as in
# the example packages-ubuntu.
#
# Unlike a crontab, a schedule with a day of the month and a day of the week runs only when
# both match.
#
#   clusterform job run report -wait=30m    runs it now, and fails if the run does

clusterform { secret = var.secret } # clusterform init makes one
variable "secret" { sensitive = true }

host "m" {
  for_each = { m1 = "10.0.0.11", m2 = "10.0.0.12", m3 = "10.0.0.13" }
  address  = each.value
}

host "a" {
  for_each = { a1 = "10.0.0.21", a2 = "10.0.0.22" }
  address  = each.value
}

zookeeper "main" {
  hosts = host.m
}

mesos "prod" {
  version   = "1.11.0"
  zookeeper = zookeeper.main

  masters {
    hosts = host.m
  }

  agents "default" {
    hosts = host.a
  }
}

# Metronome can't check jobs on Java 15 or later.
package "java" {
  on   = host.m
  name = "openjdk-11-jre-headless"
}

package_source "metronome" {
  archive {
    url    = "https://mirror.example.com/metronome-0.6.48.tgz"
    sha256 = "0000000000000000000000000000000000000000000000000000000000000000"
    prefix = "/opt/metronome"
    strip  = 1
  }
}

metronome "main" {
  hosts   = host.m
  version = "0.6.48"
  source  = package_source.metronome
  mesos   = mesos.prod

  # Metronome has no login: whoever reaches its port can run commands on the agents.
  open = true
}

job "report" {
  platform = metronome.main
  command  = "./report --day yesterday"
  cpus     = 0.5
  memory   = "256MiB"
  env      = { REPORT_LANGUAGE = "de" }

  schedule {
    cron       = "0 2 * * MON-FRI"
    timezone   = "Europe/Berlin"
    concurrent = false
  }

  # Any other field of a run, under its name in Metronome.
  metronome {
    artifacts = [{ uri = "https://mirror.example.com/report.tgz" }]
    restart   = { policy = "ON_FAILURE", activeDeadlineSeconds = 3600 }
  }
}
