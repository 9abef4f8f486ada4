# The images of clusterform. .ci/release builds them, in a directory with ca-certificates.crt,
# linux-ARCHITECTURE/clusterform, buildkit/linux-ARCHITECTURE/buildkitd and buildkit/NOTICES.

clusterform { name = "clusterform" }

variable "version" { type = string }

variable "architectures" { type = list(string) }

# The program and certificate authorities, nothing else.
image "clusterform" {
  for_each  = toset(var.architectures)
  from      = "scratch"
  platforms = ["linux/${each.key}"]

  copy {
    source = "linux-${each.key}/clusterform"
    to     = "/usr/bin/clusterform"
  }
  copy {
    source = "ca-certificates.crt"
    to     = "/etc/ssl/certs/ca-certificates.crt"
  }
  directory "/tmp" { mode = "1777" }

  # Keys and known hosts are mounted at /root/.ssh, the configuration at /work.
  env        = { HOME = "/root", USER = "root" }
  workdir    = "/work"
  entrypoint = ["/usr/bin/clusterform"]

  output "docker-archive" {
    path = "clusterform-${var.version}-image-${each.key}.tar"
    name = "clusterform:${var.version}"
  }
}

variable "debian" { default = "debian:12-slim" }

# For pipelines: clusterform starts this BuildKit without root. Runners need a shell, and labels need git.
image "builder" {
  for_each  = toset(var.architectures)
  from      = var.debian
  platforms = ["linux/${each.key}"]

  # With setuid, newuidmap would need CAP_SYS_ADMIN, which containers lack. A checkout belongs to another user.
  run {
    command = <<-END
      apt-get update
      apt-get upgrade -y
      apt-get install -y --no-install-recommends ca-certificates git libcap2-bin openssh-client rootlesskit runc uidmap
      rm -rf /var/lib/apt/lists/* /var/cache/apt/* /var/cache/debconf/*-old /var/lib/dpkg/*-old
      find /var/log -type f -delete
      chmod u-s /usr/bin/newuidmap /usr/bin/newgidmap
      setcap cap_setuid=ep /usr/bin/newuidmap cap_setgid=ep /usr/bin/newgidmap
      echo builder:100000:65536 | tee /etc/subuid >/etc/subgid
      git config --system safe.directory '*'
    END
    env     = { DEBIAN_FRONTEND = "noninteractive" }
  }
  account "builder" {
    uid  = 1000
    home = "/home/builder"
  }
  directory "/home/builder/.cache" { owner = "builder" }
  copy {
    source = ["linux-${each.key}/clusterform", "buildkit/linux-${each.key}/buildkitd"]
    to     = "/usr/bin/"
  }
  copy {
    source = "buildkit/NOTICES"
    to     = "/usr/share/doc/buildkit/NOTICES"
  }

  user       = "1000"
  volumes    = ["/home/builder/.cache"] # BuildKit's overlays can't lie on the container's own
  workdir    = "/work"
  entrypoint = ["/usr/bin/clusterform"]
  allow      = ["setuid", "version-control"]

  output "docker-archive" {
    path = "clusterform-${var.version}-builder-${each.key}.tar"
    name = "clusterform:${var.version}-builder"
  }
}
