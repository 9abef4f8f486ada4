//go:build acceptance

package mesostest

import (
	"fmt"
	"testing"
)

// AppsClusterHCL declares ZooKeeper, Mesos and Marathon on the host m1.
const AppsClusterHCL = `
clusterform {
  name = "apps"
}
` + PackagesHCL + `
zookeeper "main" {
  open = true
  hosts = host.m1
  heap  = "128MB"
}

mesos "prod" {
  open = true
  version         = "1.11.0"
  source          = package_source.mesos
  zookeeper       = zookeeper.main
  allow_colocated = true

  masters {
    hosts = host.m1
  }

  agents "default" {
    hosts          = host.m1
    containerizers = ["mesos"]
    isolators      = ["posix/cpu", "posix/mem"]
    launcher       = "posix"
    resources      = { cpus = 2, mem = "512MB", disk = "1GB", ports = "31000-32000" }
    flags          = { systemd_enable_support = "false" }
  }
}

marathon "main" {
  open = true
  hosts   = host.m1
  version = "1.10.26"
  source  = package_source.marathon
  mesos   = mesos.prod
  heap    = "128MB"

  basic_auth {
    user     = "ops"
    password = "open-sesame-http"
  }
}
`

// AppHCL declares the app web, with a sensitive variable.
const AppHCL = `
app "web" {
  platform  = marathon.main
  command   = "echo one; sleep 1000"
  instances = 2
  cpus      = 0.1
  memory    = "32MiB"
  env       = { TOKEN = sensitive("open-sesame-app") }
  timeout   = "30s"
}
`

// LaterAppHCL declares a second app, which suites add after a backup.
const LaterAppHCL = `
app "later" {
  platform = marathon.main
  command  = "sleep 2000"
  cpus     = 0.1
  memory   = "32MiB"
}
`

// PackagesHCL are the sources of the doubles.
const PackagesHCL = `package_source "mesos" {
  deb {
    file = %q
  }
}

package_source "marathon" {
  deb {
    file = %q
  }
}
`

// ArchiveHCL is the source of a framework from its archive.
func ArchiveHCL(t *testing.T, name, version string) string {
	return fmt.Sprintf("package_source %[1]q {\n  archive {\n    file   = %[2]q\n    prefix = \"/opt/%[1]s\"\n    strip  = 1\n  }\n}\n", name, ReleaseOf(t, name, version))
}

// OneMetronomeHCL declares Metronome on the host m1.
const OneMetronomeHCL = `
metronome "main" {
  open = true
  hosts   = host.m1
  version = "0.6.48"
  source  = package_source.metronome
  mesos   = mesos.prod
  heap    = "256MB"
}
`

// QuickJavaHCL spares the processors when real frameworks start.
const QuickJavaHCL = `java_options = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]`

const (
	RuntimeSecret  = "sesame-open"
	RuntimeAuthHCL = `
  credential "ops" {
    secret = sensitive("` + RuntimeSecret + `")
  }

  authentication {
    http_readwrite = true
    operator       = "ops"
  }
`
	RuntimeRoleHCL = `
  role "db" {
    weight = 2.5
    quota {
      guarantees = { cpus = 0.5, mem = "256MB" }
      limits     = { cpus = 0.8 }
    }
  }
`
	RuntimeReservationHCL = `
  reservation "db" {
    role      = "db"
    hosts     = host.a
    resources = { cpus = 0.5, disk = "500MB", ports = "31000-31009" }
    labels    = { use = "db" }
    volume "data" {
      size = "200MB"
      path = "data"
    }
  }
`
)

const (
	SwitchedTLSHCL = `
  ssl {
    certificate   = file("tls/cert.pem")
    key           = sensitive(file("tls/key.pem"))
    ca            = file("tls/ca.pem")
    verify_server = true
  }
`
	SwitchedReservationHCL = `
  reservation "db" {
    hosts     = host.a["a1"]
    role      = "db"
    resources = { disk = "100MB" }
    volume "v" {
      path       = "v"
      size       = "20MB"
      on_removal = "destroy"
    }
  }
`
	SwitchedAuthHCL = `
  credential "ops" { secret = sensitive("sesame-ops") }
  credential "agent" { secret = sensitive("sesame-agent") }

  authentication {
    agents         = true
    http_readwrite = true
    operator       = "ops"
  }
`
)
