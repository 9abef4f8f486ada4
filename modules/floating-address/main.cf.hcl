# Gives the hosts of a [proxy](../apps/routes.md#one-address-for-two-proxies) one IPv4 address. keepalived keeps it on a
# host that passes the proxy's health check, and moves it only if that host fails or is drained.

variable "hosts" {
  description = "the hosts of the proxy, in one subnet and with IP addresses: a host block, or a list of hosts"
  type        = any
}

variable "address" {
  description = "an unused IPv4 address in their subnet"
  type        = string
}

variable "interface" {
  description = "network interface of the hosts in that subnet"
  type        = string
}

variable "health_port" {
  description = "health_port of the proxy"
  type        = number
}

variable "router_id" {
  description = "number of the group for VRRP, from 1 to 255; no other group in the subnet may have it"
  type        = number
  default     = 51
}

locals {
  hosts = { for h in var.hosts : h.name => h }
  ipv4  = "^\\d{1,3}(\\.\\d{1,3}){3}$"
  check = "/etc/keepalived/check-proxy"
}

check "settings" {
  assert {
    condition     = length(local.hosts) > 1
    error_message = "The address needs at least two hosts."
  }
  assert {
    condition     = alltrue([for a in concat([var.address], [for h in local.hosts : h.address]) : can(regex(local.ipv4, a))])
    error_message = "address, and the address of each host, must be an IPv4 address such as 10.0.0.100."
  }
  assert {
    condition     = !contains([for h in local.hosts : h.address], var.address)
    error_message = "address belongs to one of the hosts. Use an unused one."
  }
  assert {
    condition     = can(regex("^[\\w.-]{1,15}$", var.interface))
    error_message = "interface must be a name such as eth0."
  }
  assert {
    condition     = contains(range(1, 256), var.router_id)
    error_message = "router_id must be from 1 to 255."
  }
}

package "keepalived" {
  for_each = local.hosts
  on       = each.value
  name     = "keepalived"
  no_start = true
}

package "nftables" {
  for_each = local.hosts
  on       = each.value
  name     = "nftables"
  no_start = true
}

# A move of the address breaks its connections. So a drained proxy first ignores new ones, whose clients try again
# after a second, and lets the others end.
file "check" {
  for_each   = local.hosts
  on         = each.value
  path       = local.check
  mode       = "0755"
  depends_on = [package.keepalived, package.nftables]
  content    = <<-EOT
    #!/bin/bash
    # Made by clusterform. Fails unless this host may have the address ${var.address}.
    exec 3<>/dev/tcp/127.0.0.1/${var.health_port} || exit 1
    printf 'GET /_haproxy_health_check HTTP/1.0\r\n\r\n' >&3
    read -r -t 2 _ status _ <&3
    if [ "$status" = 200 ]; then
      nft delete table ip clusterform_leaving 2>/dev/null
      exit 0
    fi
    if [ "$status" = 503 ] && [ -n "$(ip -o address show to ${var.address}/32)" ]; then
      nft 'add table ip clusterform_leaving
        add chain ip clusterform_leaving input { type filter hook input priority -10; }
        add rule ip clusterform_leaving input ip daddr ${var.address} tcp flags & (syn | ack) == syn drop'
      for _ in {1..20}; do
        [ -n "$(ss -Htn state established state syn-recv src ${var.address})" ] || break
        sleep 0.1
      done
    fi
    exit 1
  EOT
}

# With nopreempt, a host that comes back doesn't take the address again.
file "settings" {
  for_each   = local.hosts
  on         = each.value
  path       = "/etc/keepalived/keepalived.conf"
  depends_on = [file.check]
  content    = <<-EOT
    # Made by clusterform.
    global_defs {
      enable_script_security
      script_user root
    }

    vrrp_script proxy {
      script "${local.check}"
      interval 1
      timeout 10
      init_fail
    }

    vrrp_instance proxy {
      state BACKUP
      nopreempt
      interface ${var.interface}
      virtual_router_id ${var.router_id}
      advert_int 1
      unicast_peer {
        ${join("\n    ", [for name, h in local.hosts : h.address if name != each.key])}
      }
      virtual_ipaddress {
        ${var.address}/32
      }
      track_script {
        proxy
      }
    }
  EOT
}

service "keepalived" {
  for_each  = local.hosts
  on        = each.value
  name      = "keepalived"
  reload_on = [file.settings]
  health { command = "ip link show dev ${var.interface}" }
  rollout { max_unavailable = 1 }
}
