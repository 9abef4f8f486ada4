# TLS for masters, agents and executors, with your own certificate instead of the secret's.
#
# Edit the addresses, and put a certificate that names all of them into tls/.
# clusterform init writes a new key there; the one in the repository is public.
# Mesos before 1.4 needs an RSA key.
# The hosts' repositories must offer Mesos; otherwise set mesos_deb.
#
# On a running cluster, apply switches TLS on in two passes.

clusterform { secret = var.secret } # clusterform init makes one
variable "secret" { sensitive = true }

variable "mesos_deb" {
  description = "File with a Debian package of Mesos, unless the hosts' repositories offer it."
  type        = string
  default     = null
}

package_source "mesos" {
  count = var.mesos_deb == null ? 0 : 1
  deb { file = var.mesos_deb }
}

host "m1" { address = "10.0.0.11" }
host "a1" { address = "10.0.0.21" }

zookeeper "main" { hosts = host.m1 }

mesos "dev" {
  version   = "1.11.0"
  source    = one(package_source.mesos)
  zookeeper = zookeeper.main

  masters { hosts = host.m1 }
  agents "default" { hosts = host.a1 }

  tls {
    certificate   = file("tls/cert.pem")
    key           = sensitive(file("tls/key.pem"))
    ca            = file("tls/cert.pem")
    verify_server = true
  }
}
