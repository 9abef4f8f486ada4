# dnsmasq answers every name below a domain with the addresses of the proxies.

variable "dns_hosts" {
  description = "hosts that run dnsmasq: a host block, or a list of hosts"
  type        = any
  default     = []
}

variable "domain" {
  description = "domain whose names resolve to the proxies; needed for dns_hosts"
  type        = string
  default     = ""
}

variable "dns_any_subnet" {
  description = "whether dnsmasq answers clients outside the subnets of its host; it then resolves any name for everybody who can reach it"
  type        = bool
  default     = false
}

check "domain" {
  assert {
    condition     = length(var.dns_hosts) == 0 || var.domain != ""
    error_message = "dns_hosts needs domain."
  }
}

locals {
  dns_hosts = { for h in var.dns_hosts : h.name => h }
}

package "dnsmasq" {
  for_each = local.dns_hosts
  on       = each.value
  name     = "dnsmasq"
  no_start = true
}

# bind-dynamic leaves the address of systemd-resolved alone. With local, no other server is asked for
# what isn't here, such as IPv6 addresses. Naming interfaces cancels the option --local-service, which Debian's service passes.
file "dnsmasq" {
  for_each   = local.dns_hosts
  on         = each.value
  path       = "/etc/dnsmasq.d/discovery.conf"
  validate   = "dnsmasq --test -C %s"
  content    = join("\n", concat(["bind-dynamic", "local=/${var.domain}/"], var.dns_any_subnet ? ["interface=*"] : [], [for h in var.hosts : "address=/${var.domain}/${h.address}"], [""]))
  depends_on = [package.dnsmasq]
}

# It reads these files only when it starts.
service "dnsmasq" {
  for_each   = local.dns_hosts
  on         = each.value
  name       = "dnsmasq"
  restart_on = [file.dnsmasq]
}
