# Runs LocalStack, which imitates the APIs of AWS, as an app on any platform. All APIs share one port and one route.
# It accepts any credentials, and loses its data when its task ends: use it for tests, in a network that you trust.
# Address buckets by path, since the route has no names below its host.

variable "platform" {
  description = "platform that runs it, such as swarm.main"
  type        = any
}

variable "image" {
  description = "image block or name of an image that starts LocalStack 2 or later; `clusterform init -from=image-localstack` writes one that builds it from PyPI"
  type        = any
}

variable "host" {
  description = "host name under which proxies serve it, or on Kubernetes an Ingress"
  type        = string
}

variable "proxy_port" {
  description = "port on which clients reach the proxies; it is part of the URLs of queues"
  type        = number
  default     = 80
}

variable "services" {
  description = "APIs that it serves, such as [\"s3\", \"sqs\"]; they start before the task counts as healthy. Default: s3"
  type        = list(string)
  default     = ["s3"]

  validation {
    condition     = length(var.services) > 0 && alltrue([for s in var.services : can(regex("^[a-z0-9-]+$", s))])
    error_message = "List at least one service, each by its name in lower case, such as s3."
  }
}

variable "region" {
  description = "region in the output environment"
  type        = string
  default     = "us-east-1"
}

variable "name" {
  description = "name of the app"
  type        = string
  default     = "localstack"
}

variable "cpus" {
  description = "CPUs of its task"
  type        = number
  default     = 0.5
}

variable "memory" {
  description = "memory of its task"
  type        = string
  default     = "1GiB"
}

variable "env" {
  description = "more settings of LocalStack; they override those of the module"
  type        = map(string)
  default     = {}
}

variable "ingress_kind" {
  description = "on Kubernetes, Ingress, or Route for OpenShift"
  type        = string
  default     = "Ingress"
}

variable "scc" {
  description = "on OpenShift, the SCC that an image needs to run as root, such as anyuid"
  type        = string
  default     = null
}

locals {
  endpoint = "http://${var.host}${var.proxy_port == 80 ? "" : ":${var.proxy_port}"}"
}

# Tasks share no state, so there is only one.
app "localstack" {
  platform  = var.platform
  name      = var.name
  image     = var.image
  instances = 1
  cpus      = var.cpus
  memory    = var.memory

  env = merge({
    SERVICES              = join(",", var.services)
    EAGER_SERVICE_LOADING = "1"
    GATEWAY_SERVER        = "hypercorn"
    GATEWAY_LISTEN        = "0.0.0.0:4566"
    LOCALSTACK_HOST       = "${var.host}:${var.proxy_port}"

    # Without these it sends telemetry, downloads a certificate, runs a name server, and probes its network.
    DISABLE_EVENTS            = "1"
    SKIP_SSL_CERT_DOWNLOAD    = "1"
    DNS_ADDRESS               = "0"
    DOCKER_BRIDGE_IP          = "127.0.0.1"
    AWS_EC2_METADATA_DISABLED = "true"
  }, var.env)

  port "http" {
    container = 4566
    route { host = var.host }
  }

  health {
    http  = "/_localstack/health"
    grace = "5m"
  }

  dynamic "kubernetes" {
    for_each = can(regex("(^|\\.)kubernetes\\.", var.platform.id)) ? [true] : []
    content {
      ingress      = true
      ingress_kind = var.ingress_kind
      scc          = var.scc
    }
  }
}

output "endpoint" {
  description = "URL of all APIs"
  value       = local.endpoint
}

output "environment" {
  description = "variables for the CLI and the SDKs of AWS, such as for env of another app"
  value = {
    AWS_ENDPOINT_URL      = local.endpoint
    AWS_ACCESS_KEY_ID     = "test"
    AWS_SECRET_ACCESS_KEY = "test"
    AWS_DEFAULT_REGION    = var.region
    AWS_REGION            = var.region
  }
}
