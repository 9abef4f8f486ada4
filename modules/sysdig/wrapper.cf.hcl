# The commands that tell Sysdig where Mesos and Marathon are.

variable "masters" {
  description = "URLs of the masters: mesos.prod.masters"
  type        = list(string)
  default     = []

  validation {
    condition     = alltrue([for url in var.masters : can(regex("^https?://[A-Za-z0-9._-]+(:\\d+)?/?$", url))])
    error_message = "Each master must be a URL without a login or a path, such as http://10.0.0.11:5050."
  }
}

variable "marathon" {
  description = "URLs of Marathon: marathon.main.urls; default: the address that Marathon gave the master"
  type        = list(string)
  default     = []

  validation {
    condition     = alltrue([for url in var.marathon : can(regex("^https?://[A-Za-z0-9._-]+(:\\d+)?/?$", url))])
    error_message = "Each Marathon must be a URL without a login or a path, such as http://10.0.0.11:8080."
  }
}

variable "credential" {
  description = "`principal` and `secret` for reading from the masters. Sysdig gets them in its environment, which `-w` writes into capture files"
  type        = object({ principal = string, secret = string })
  default     = null
  sensitive   = true
}

variable "marathon_credential" {
  description = "`principal` and `secret` for reading from Marathon"
  type        = object({ principal = string, secret = string })
  default     = null
  sensitive   = true
}

variable "ca" {
  description = "PEM text of the CAs of masters and Marathon with TLS. The commands verify the certificates before Sysdig starts; Sysdig itself doesn't"
  type        = string
  default     = ""
}

locals {
  urls = { masters = var.masters, marathon = var.marathon }
  logins = {
    for name, c in { masters = var.credential, marathon = var.marathon_credential } :
    name => nonsensitive(c == null) ? "" : "${c.principal}:${c.secret}@"
  }
}

# Sysdig splits its setting at a comma, and doesn't decode percent signs in the requests that it repeats.
check "credentials" {
  assert {
    condition     = nonsensitive(alltrue([for login in values(local.logins) : can(regex("^([\\w.~-]+:[\\w.~!$&'()*+:;=-]+@)?$", login))]))
    error_message = "Sysdig can't send this credential. Use letters, digits and . _ ~ - in the principal, and also ! $ & ' ( ) * + : ; = in the secret."
  }
  assert {
    condition     = length(var.marathon) > 0 ? length(var.masters) > 0 : nonsensitive(var.marathon_credential == null)
    error_message = "The variable marathon_credential needs marathon, and marathon needs masters."
  }
}

directory "settings" {
  on   = local.hosts
  path = "/etc/mesos-sysdig"
}

file "servers" {
  for_each   = local.urls
  on         = local.hosts
  path       = "/etc/mesos-sysdig/${each.key}"
  content    = join("", [for url in each.value : "${split("//", url)[0]}//${local.logins[each.key]}${split("/", url)[2]}\n"])
  mode       = "0600"
  depends_on = [directory.settings]
}

file "ca" {
  count      = var.ca == "" ? 0 : 1
  on         = local.hosts
  path       = "/etc/mesos-sysdig/ca.pem"
  content    = var.ca
  depends_on = [directory.settings]
}

file "wrapper" {
  for_each   = toset(["sysdig", "csysdig"])
  on         = local.hosts
  path       = "/usr/local/bin/mesos-${each.key}"
  mode       = "0755"
  parents    = true
  depends_on = [package.sysdig, file.servers, file.ca]
  content    = <<-EOT
    #!/bin/sh
    # Runs ${each.key} with the leading Mesos master and a Marathon. Their URLs can contain passwords,
    # so they must never be an argument of a program.
    conf=/etc/mesos-sysdig
    [ -r "$conf/masters" ] || { echo "mesos-${each.key}: run this command as root." >&2; exit 1; }
    warn() { echo "mesos-${each.key}: $*" >&2; }

    # first FILE PATH TEXT prints the first URL in the file whose answer for the path contains the text.
    first() {
      while read -r url; do
        answer=$({
          printf 'url = "%s%s"\n' "$url" "$2"
          [ ! -r "$conf/ca.pem" ] || printf 'cacert = "%s"\n' "$conf/ca.pem"
        } | curl -q -fsS -m 10 --noproxy '*' -K - 2>&1) || {
          warn "$${url##*[@/]}: $(printf '%s\n' "$answer" | grep -o 'curl: .*')"
          continue
        }
        case $answer in *"$3"*) printf '%s\n' "$url" && return ;; esac
      done <"$conf/$1"
      return 1
    }

    version=$(${local.installed})
    if [ ! -s "$conf/masters" ]; then
      :
    elif [ "$version" -lt ${local.first_client} ] || [ "$version" -gt ${local.last_client} ]; then
      warn "only Sysdig 0.9 to 0.34 has the Mesos client. The fields mesos.* and marathon.* are empty."
    # A standby master redirects. Sysdig exits if the leader has no frameworks.
    elif master=$(first masters /master/state '"frameworks":[{'); then
      # Sysdig appends /master/state.json, which Mesos 1.8 removed. In a query, the master ignores it.
      export SYSDIG_MESOS_API="$master/master/state?sysdig="
      if marathon=$(first marathon /ping pong); then
        SYSDIG_MESOS_API=$SYSDIG_MESOS_API,$marathon
      fi
    else
      warn "no master lists a framework. The fields mesos.* and marathon.* are empty."
    fi
    exec ${each.key} "$@"
  EOT
}
