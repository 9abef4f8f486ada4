# Traefik follows Marathon's events, so that tasks can use any port. The 2.11 series is the last one that can.

variable "marathon" {
  description = "URLs of Marathon: marathon.main.urls; needed for traefik"
  type        = list(string)
  default     = []
}

variable "marathon_login" {
  description = "user and password of Marathon's API, if it needs them"
  type        = object({ user = string, password = string })
  default     = null
  sensitive   = true
}

variable "marathon_ca" {
  description = "PEM text of the CA that signed Marathon's certificate, if the hosts don't trust it; for traefik"
  type        = string
  default     = ""
}

variable "traefik" {
  description = "archive of a release from 2.4 to 2.11, with the program traefik; needed for traefik"
  type        = object({ url = string, sha256 = string })
  default     = null
}

locals {
  traefik   = { for name, h in local.hosts : name => h if var.engine == "traefik" }
  logged_in = nonsensitive(var.marathon_login != null)
}

check "traefik" {
  assert {
    condition     = var.engine != "traefik" || (var.traefik != null && length(var.marathon) > 0)
    error_message = "The engine traefik needs traefik and marathon."
  }
}

# Hosts download the archive themselves.
package "traefik_download" {
  for_each = local.traefik
  on       = each.value
  name     = "curl"
}

archive "traefik" {
  for_each  = local.traefik
  on        = each.value
  url       = var.traefik.url
  sha256    = var.traefik.sha256
  path      = "/opt/traefik"
  exclusive = true
}

directory "traefik" {
  for_each = local.traefik
  on       = each.value
  path     = "/etc/traefik"
}

file "traefik_certificate" {
  for_each   = { for name, h in local.traefik : name => h if local.given }
  on         = each.value
  path       = "/etc/traefik/certificate.pem"
  content    = var.certificate
  depends_on = [directory.traefik]
}

file "traefik_tls" {
  for_each   = { for name, h in local.traefik : name => h if local.secured }
  on         = each.value
  path       = "/etc/traefik/tls.yml"
  content    = yamlencode({ tls = { certificates = [{ certFile = "/etc/traefik/certificate.pem", keyFile = "/etc/traefik/certificate.pem${local.signed ? ".key" : ""}" }] } })
  depends_on = [directory.traefik]
}

file "traefik" {
  for_each = local.traefik
  on       = each.value
  path     = "/etc/traefik/traefik.yml"
  content = yamlencode({
    entryPoints = merge(
      { web = { address = ":${var.port}" }, traefik = { address = "127.0.0.1:8088" } },
      local.secured ? { websecure = { address = ":443", http = { tls = {} } } } : {},
    )
    api  = { insecure = true }
    ping = {}
    providers = merge(
      { marathon = merge(
        { endpoint = join(",", var.marathon), exposedByDefault = false, respectReadinessChecks = true },
        var.marathon_ca == "" ? {} : { tls = { ca = var.marathon_ca } },
        !local.logged_in ? {} : { basic = { httpBasicAuthUser = var.marathon_login.user, httpBasicPassword = var.marathon_login.password } },
      ) },
      local.secured ? { file = { filename = "/etc/traefik/tls.yml" } } : {},
    )
  })
  depends_on = [directory.traefik]
}

file "traefik_unit" {
  for_each = local.traefik
  on       = each.value
  path     = "/etc/systemd/system/traefik.service"
  content  = <<-EOT
    [Unit]
    Description=Traefik
    After=network-online.target
    Wants=network-online.target

    [Service]
    Type=notify
    ExecStart=/opt/traefik/traefik --configFile=/etc/traefik/traefik.yml
    Restart=always
    WatchdogSec=10s
    LimitNOFILE=1048576

    [Install]
    WantedBy=multi-user.target
  EOT
}

service "traefik" {
  for_each   = local.traefik
  on         = each.value
  name       = "traefik"
  restart_on = [archive.traefik, file.traefik, file.traefik_unit, file.traefik_tls, file.traefik_certificate, certificate.proxy]
}

# It asks Marathon for apps only when an event tells it of one, so that a start during a change can miss some.
probe "traefik" {
  for_each = local.traefik
  on       = each.value
  url      = "http://127.0.0.1:8088/ping"
  wait_on  = [service.traefik]
}
