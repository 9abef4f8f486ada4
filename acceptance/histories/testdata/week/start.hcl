clusterform {
  name = "test"
}

variable "secrets" {
  type      = object({ marathon = string, api = string, db = string, admin_hash = string })
  sensitive = true
  default = {
    marathon   = "first-mesos-secret"
    api        = "first-api-secret"
    db         = "first-db-secret"
    admin_hash = "$5$history$2ug/HS/NYKcEH3j7c2uTXdXpu3bbJ4bkBivzPMhdABA"
  }
}

host "m" {
  for_each = { m1 = "10.0.0.11" }
  address  = each.value
}

host "a" {
  for_each = { a1 = "10.0.0.13", a2 = "10.0.0.14" }
  address  = each.value
}

package_source "mesos" {
  deb {
    url    = "https://mirror.example.com/mesos_1.10.0-2.0.1_amd64.deb"
    sha256 = "0000000000000000000000000000000000000000000000000000000000000004"
  }
}

package_source "marathon" {
  deb {
    url    = "https://mirror.example.com/marathon_1.10.26-1_all.deb"
    sha256 = "0000000000000000000000000000000000000000000000000000000000000002"
  }
}

package_source "metronome" {
  archive {
    url    = "https://mirror.example.com/metronome-0.6.48.tgz"
    sha256 = "0000000000000000000000000000000000000000000000000000000000000003"
    prefix = "/opt/metronome"
  }
}

file "page" {
  on      = host.a
  path    = "/etc/index.html"
  content = "ok\n"
}

package "curl" {
  on = host.a
}

zookeeper "main" {
  open = true
  hosts = host.m
  heap  = "128MB"
}

mesos "prod" {
  open = true
  version   = "1.10.0"
  source    = package_source.mesos
  zookeeper = zookeeper.main

  masters {
    hosts = host.m
  }

  agents "default" {
    hosts      = host.a
    isolators  = ["posix/cpu", "posix/mem"]
    launcher   = "posix"
    attributes = { rack = "r1" }
    resources  = { cpus = 2, mem = "1GB", disk = "2GB", ports = "31000-32000" }
    flags      = { systemd_enable_support = "false" }
  }

  credential "marathon" {
    secret = var.secrets.marathon
  }
}

marathon "main" {
  open = true
  hosts      = host.m
  version    = "1.10.26"
  source     = package_source.marathon
  mesos      = mesos.prod
  credential = "marathon"
  heap       = "256MB"
  flags      = { enable_features = "task_killing" }

  login {
    user     = "ops"
    password = var.secrets.api
  }
}

metronome "main" {
  open = true
  hosts   = [host.m["m1"]]
  version = "0.6.48"
  source  = package_source.metronome
  mesos   = mesos.prod
}

proxy "edge" {
  on        = host.m["m1"]
  platforms = [marathon.main]

  tls {
    certificates = { site = sensitive(file("site.pem")) }
  }
}

app "web" {
  platform  = marathon.main
  command   = "serve site:1.0"
  instances = 2
  cpus      = 0.1
  memory    = "32MB"

  port "http" {
    route { host = "www.example.com" }
  }

  health {
    http     = "/"
    interval = "2s"
  }
}

app "api" {
  platform  = marathon.main
  command   = "serve site:1.0"
  instances = 2
  cpus      = 0.1
  memory    = "48MB"
  env       = { LOG_LEVEL = "info", DB_PASSWORD = var.secrets.db }

  port "http" {
    route { host = "api.example.com" }
  }

  health {
    http     = "/index.html"
    interval = "2s"
  }
}

app "admin" {
  platform  = marathon.main
  command   = "serve site:1.0"
  instances = 1
  cpus      = 0.1
  memory    = "32MB"

  port "http" {
    route {
      host     = "admin.example.com"
      networks = ["10.0.0.0/24"]
      login {
        user          = "staff"
        password_hash = var.secrets.admin_hash
      }
    }
  }

  health {
    http     = "/"
    interval = "2s"
  }
}

app "blog" {
  platform  = marathon.main
  command   = "serve site:1.0"
  instances = 1
  cpus      = 0.1
  memory    = "32MB"

  port "http" {
    route { host = "blog.example.com" }
  }

  health {
    http     = "/"
    interval = "2s"
  }
}
