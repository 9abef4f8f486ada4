# TLS for masters, agents and executors (Mesos Cookbook, chapter 3, "Configuring
# SSL"). Traps:
#
# - switched on in one pass, TLS cuts a running cluster in two: apply puts a pass
#   before it in which all daemons take both kinds of connection;
# - the ciphers that daemons have by themselves need a key of RSA: others are written,
#   and before 1.4, where these do not work, such a key is asked for;
# - executors do not inherit the variables (from 1.0), and their tasks fail: they
#   are handed on in executor_environment_variables;
# - the variables have other names before 1.0 and from 1.10 on: those of the version
#   are written. A host-wide SSL_CERT_FILE would be taken for Mesos' certificate;
# - a certificate and key that do not fit are found here, before a daemon stops;
# - daemons that check certificates look for the name that DNS has for an address:
#   one that names all addresses is checked by these in place of it;
# - executors read the key as the user of their task: key_group lets a group of such
#   users read it, and tasks of others than root end at once without.
#
# The files of tls/ are for show: their key is public.

host "m1" { address = "10.0.0.11" }
host "a1" { address = "10.0.0.21" }

zookeeper "main" { hosts = host.m1 }

mesos "dev" {
  version   = "1.11.0"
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
