# An image of LocalStack from PyPI, for the example localstack.
#
# Add tags with the name in your registry, and run clusterform image build. Keep the
# versions: 2026.3.0 is the last open release. It doesn't start with newer versions of
# the three pinned packages, or without tzdata.

variable "images" {
  type        = string
  default     = "docker.io/library"
  description = "Registry and path of the base images."
}

image "localstack" {
  from = "${var.images}/python:3.13-slim"

  run {
    command = <<-EOT
      python3 -m venv /opt/localstack
      /opt/localstack/bin/pip install --no-compile 'localstack-core[runtime]==2026.3.0' \
        'cbor2<6' pyopenssl==26.0.0 localstack-twisted==25.5.0 tzdata
    EOT
    cache "/root/.cache/pip" {}
  }

  account "localstack" {
    uid  = 65532
    home = "/var/lib/localstack"
  }

  user       = "65532"
  env        = { FILESYSTEM_ROOT = "/var/lib/localstack", OVERRIDE_IN_DOCKER = "0" }
  expose     = [4566]
  entrypoint = ["/opt/localstack/bin/python", "-m", "localstack.runtime.main"]

  output "oci" {
    path = "image"
    name = "localstack:2026.3.0"
  }
}
