# Every agent is a server of every route. The health check finds those on which a task answers, so that no
# daemon has to follow the platform.

variable "agents" {
  description = "hosts on which tasks run; needed for haproxy"
  type        = any
  default     = []
}

variable "routes" {
  description = "routes of apps: concat(app.web.routes, app.shop.routes); needed for haproxy. Their ports need a fixed host port"
  type        = list(object({ name = string, host = string, path = string, port = number, health = string }))
  default     = []
}

variable "keepalive" {
  description = "whether HAProxy, not the kernel, decides how soon to probe the hosts of running requests; set false if HAProxy is older than 2.3"
  type        = bool
  default     = true
}

locals {
  # The longest path decides where several routes match.
  ordered = [for key in reverse(sort([for i, r in var.routes : "${format("%05d", length(r.path))} ${format("%05d", i)}"])) : var.routes[tonumber(split(" ", key)[1])]]
}

locals {
  keepalive = !var.keepalive ? [] : ["srvtcpka-idle 2s", "srvtcpka-intvl 1s", "srvtcpka-cnt 4"]

  https = !local.secured ? [] : ["bind :443 ssl crt /etc/haproxy/certificate.pem"]

  # Apps trust X-Forwarded-Proto, so the value of a client never reaches them.
  requests = [
    "http-request set-header X-Forwarded-Proto https if { ssl_fc }",
    "http-request set-header X-Forwarded-Proto http unless { ssl_fc }",
    "http-request disable-l7-retry unless { method GET HEAD OPTIONS }",
  ]

  # Quotes, spaces and # are syntax in HAProxy's file; a backslash makes them text.
  syntax = "/(['\"#\\\\ ])/"

  # A name with a final dot is the same name (RFC 3986, 3.2.2).
  choices = [for r in local.ordered : "use_backend ${r.name} if { req.hdr(host),field(1,:),lower -m str ${lower(r.host)} ${lower(r.host)}. } { path_beg ${replace(r.path, local.syntax, "\\$1")} }"]

  # Where no task passes the health check, requests go to those that accept connections: while an app moves to
  # another path for its check, the proxy still asks for the old one.
  backends = flatten([for r in var.routes : concat(
    [join("\n  ", concat(
      ["backend ${r.name}"],
      r.health == "" ? [] : ["option httpchk GET ${replace(replace(r.health, " ", "%20"), local.syntax, "\\$1")}", "option allbackups"],
      [for a in var.agents : "server ${a.name} ${a.address}:${coalesce(r.port, 0)}"],
      r.health == "" ? [] : [for a in var.agents : "server ${a.name}-open ${a.address}:${coalesce(r.port, 0)} backup no-check track ${r.name}-open/${a.name}"],
    ))],
    r.health == "" ? [] : [join("\n  ", concat(["backend ${r.name}-open"], [for a in var.agents : "server ${a.name} ${a.address}:${coalesce(r.port, 0)}"]))],
  )])
}

check "routes" {
  assert {
    condition     = var.engine != "haproxy" || alltrue([for r in var.routes : r.port != null])
    error_message = "HAProxy finds tasks on fixed ports. Set host in the port of: ${join(", ", [for r in var.routes : r.name if r.port == null])}."
  }
  assert {
    condition     = var.engine != "haproxy" || length(var.agents) > 0
    error_message = "The engine haproxy needs agents."
  }
}

package "haproxy" {
  for_each = local.haproxy
  on       = each.value
  name     = "haproxy"
  no_start = true
}

file "haproxy_certificate" {
  for_each   = { for name, h in local.haproxy : name => h if local.given }
  on         = each.value
  path       = "/etc/haproxy/certificate.pem"
  content    = var.certificate
  depends_on = [package.haproxy]
}

# This needs HAProxy 2.0. When a task or its host ends, another task answers, except if the task may have begun to
# handle a request that changes something. So that no client waits for "timeout server" then:
# - Each request gets a new connection to its task. A host that is gone doesn't answer, and the proxy tries another
#   one after a second, whatever the method. On a kept connection, it would only notice that no response comes.
# - TCP keepalive probes notice within 6 s that the host of a running request is gone.
# Two settings aren't used because they also cut off requests that would succeed: on-marked-down, as a task that
# fails its health check may still answer, and tcp-ut, as a task may stop reading an upload for a while.
file "haproxy" {
  for_each   = local.haproxy
  on         = each.value
  path       = "/etc/haproxy/haproxy.cfg"
  validate   = "haproxy -c -q -f %s || { haproxy -v | grep -q 'version 2[.][0-2][.]' && echo 'HAProxy is older than 2.3. Set keepalive = false in the module discovery.' >&2; false; }"
  content    = <<-EOT
    global
      log /dev/log local0
      user haproxy
      group haproxy
      stats socket /run/haproxy/admin.sock mode 660 level admin expose-fd listeners
      hard-stop-after 10m

    defaults
      log global
      mode http
      option httplog
      option dontlognull
      option forwardfor
      timeout connect 1s
      timeout client 60s
      timeout server 60s
      timeout tunnel 1h
      retries 5
      option redispatch 1
      retry-on conn-failure empty-response
      option http-server-close
      option srvtcpka${join("", [for line in local.keepalive : "\n  ${line}"])}
      default-server check inter 1s fastinter 500ms rise 1 fall 2

    frontend routes
      bind :${var.port}
      ${indent(2, join("\n", concat(local.https, local.requests, local.choices)))}
      default_backend none

    backend none
      http-request deny deny_status 404

    ${join("\n\n", local.backends)}
  EOT
  depends_on = [package.haproxy, file.haproxy_certificate, certificate.proxy]
}

service "haproxy" {
  for_each  = local.haproxy
  on        = each.value
  name      = "haproxy"
  reload_on = [file.haproxy, file.haproxy_certificate, certificate.proxy]
}

probe "route" {
  for_each = { for name, same in { for r in var.routes : r.name => r... } : name => same[0] if var.engine == "haproxy" }
  on       = values(local.hosts)
  url      = "http://127.0.0.1:${var.port}${replace(startswith(each.value.health, each.value.path) ? each.value.health : each.value.path, " ", "%20")}"
  host     = each.value.host
  wait_on  = [service.haproxy, file.haproxy]
}
