# Legacy: runs the manager of Docker's classic Swarm as a Mesos framework, so that `docker run -m 64m IMAGE`
# starts a task. Its development ended in 2020, and it was only [tested against a double](support.md).
# For new work, use a [swarm](swarm.md): declare the containers as apps, and [move the hosts](tutorials/reusing-hosts.md).
# The manager also talks to the Docker engines of the agents. The module puts a relay on port 2376 before them, so that
# they don't restart. Every certificate of the module's CA gives root on all agents.

variable "host" {
  description = "host of the manager"
  type        = any
}

variable "engine" {
  description = "docker block whose engine runs the manager there"
  type        = any
}

variable "agents" {
  description = "hosts of all Mesos agents that offer it resources, with the containerizer docker: a host block, or a list of hosts"
  type        = any
}

variable "masters" {
  description = "address of the Mesos masters: mesos.prod.zk. They must not require authentication of frameworks"
  type        = string

  validation {
    condition     = startswith(var.masters, "zk://")
    error_message = "The address must start with zk://. The manager would ask a single master for /state.json, which Mesos 1.8 removed."
  }
}

variable "image" {
  description = "image of the manager; 1.2.8 is the last version that supports Mesos"
  type        = string
  default     = "swarm:1.2.8"
}

variable "address" {
  description = "IP address at which the masters reach the manager, on port 3375; default: that of host"
  type        = string
  default     = null
}

variable "port" {
  description = "port for Docker clients"
  type        = number
  default     = 3376
}

variable "user" {
  description = "user of the tasks on the agents"
  type        = string
  default     = "root"
}

variable "task_timeout" {
  description = "how long a container may wait for an offer and its start, such as 90s"
  type        = string
  default     = "5m"
}

variable "tls" {
  description = "false serves without TLS, with the agents on port 2375: everybody who reaches the ports has root on the agents"
  type        = bool
  default     = true
}

locals {
  dir     = "/etc/classic-swarm"
  address = coalesce(var.address, var.host.address)
  agents  = { for h in var.agents : h.name => h }
  secured = var.tls ? 1 : 0

  # The names of the files are those that Docker's client expects in DOCKER_CERT_PATH.
  peers = merge(
    { manager = { on = var.host, dir = "manager" }, client = { on = var.host, dir = "client" } },
    { for name, h in local.agents : "agent-${name}" => { on = h, dir = "agent" } },
  )
  flags = { for name in ["manager", "client"] : name => var.tls ? [
    "--tlsverify", "--tlscacert=${local.dir}/${name}/ca.pem", "--tlscert=${local.dir}/${name}/cert.pem", "--tlskey=${local.dir}/${name}/key.pem",
  ] : [] }

  listener = var.tls ? "OPENSSL-LISTEN:2376,verify=1,cafile=${local.dir}/agent/ca.pem,cert=${local.dir}/agent/cert.pem,key=${local.dir}/agent/key.pem" : "TCP-LISTEN:2375"
}

check "address" {
  assert {
    condition     = can(cidrhost("${local.address}/32", 0))
    error_message = "The manager needs an IP address for the masters, and ${local.address} isn't one. Set address."
  }
}

check "tls" {
  severity = "warning"

  assert {
    condition     = var.tls
    error_message = "Without TLS, everybody who reaches the manager or port 2375 of an agent has root on the agents."
  }
}

directory "settings" {
  for_each = var.tls ? merge(local.agents, { (var.host.name) = var.host }) : {}
  on       = each.value
  path     = local.dir
}

directory "peer" {
  for_each   = { for name, p in local.peers : name => p if var.tls }
  on         = each.value.on
  path       = "${local.dir}/${each.value.dir}"
  depends_on = [directory.settings]
}

certificate "authority" {
  count        = local.secured
  on           = var.host
  is_ca        = true
  common_name  = "classic Swarm"
  path         = "${local.dir}/ca.pem"
  key_path     = "${local.dir}/ca.key"
  validity     = "87600h"
  renew_before = "2160h"
  depends_on   = [directory.settings]
}

certificate "peer" {
  for_each   = { for name, p in local.peers : name => p if var.tls && name != "client" }
  on         = each.value.on
  signed_by  = certificate.authority[0]
  path       = "${local.dir}/${each.value.dir}/cert.pem"
  key_path   = "${local.dir}/${each.value.dir}/key.pem"
  ca_path    = "${local.dir}/${each.value.dir}/ca.pem"
  depends_on = [directory.peer]
}

certificate "client" {
  count      = local.secured
  on         = var.host
  signed_by  = certificate.authority[0]
  path       = "${local.dir}/client/cert.pem"
  key_path   = "${local.dir}/client/key.pem"
  ca_path    = "${local.dir}/client/ca.pem"
  depends_on = [directory.peer]
}

package "socat" {
  on = values(local.agents)
}

# A client that has sent all its input still waits for the output of its container, hence -t.
file "relay" {
  on      = values(local.agents)
  path    = "/etc/systemd/system/classic-swarm-relay.service"
  content = <<-EOT
    [Unit]
    Description=Docker engine for the manager of classic Swarm

    [Service]
    ExecStart=/usr/bin/socat -t 86400 ${local.listener},reuseaddr,fork,keepalive UNIX-CONNECT:/run/docker.sock
    SuccessExitStatus=143
    Restart=always

    [Install]
    WantedBy=multi-user.target
  EOT
}

service "relay" {
  for_each   = local.agents
  on         = each.value
  name       = "classic-swarm-relay"
  restart_on = concat([package.socat, file.relay], var.tls ? [certificate.peer["agent-${each.key}"]] : [])
}

# The masters call the manager back, so it uses the network of its host.
container "manager" {
  on         = var.host
  engine     = var.engine
  name       = "classic-swarm"
  image      = var.image
  options    = ["--network=host"]
  volumes    = var.tls ? ["${local.dir}/manager:${local.dir}/manager:ro"] : []
  env        = { SWARM_DISCOVERY = var.masters }
  restart_on = var.tls ? [certificate.peer["manager"]] : []
  depends_on = [certificate.client, service.relay]

  command = concat(["manage", "--host=tcp://0.0.0.0:${var.port}", "--cluster-driver=mesos-experimental"], local.flags.manager, [
    for option in ["address=${local.address}", "port=3375", "user=${var.user}", "tasktimeout=${var.task_timeout}"] : "--cluster-opt=mesos.${option}"
  ])

  health {
    command = "docker --host=tcp://${var.host.address}:${var.port} ${join(" ", local.flags.client)} info"
  }
}

output "environment" {
  description = "variables for Docker's client on the manager's host, as root. Copy the directory for clients elsewhere, and again after each renewal"
  value = merge(
    { DOCKER_HOST = "tcp://${var.host.address}:${var.port}" },
    var.tls ? { DOCKER_TLS_VERIFY = "1", DOCKER_CERT_PATH = "${local.dir}/client" } : {},
  )
}
