# A Jenkins controller whose builds run on an existing Mesos cluster.
#
# Edit the address, masters and agents, and set the variables. Agents need the same major
# version of Java as the controller.
#
# List every plugin with its dependencies in the variable plugins: Jenkins silently leaves
# out a plugin that lacks one. Jenkins' own tool downloads them all:
#
#   java -jar jenkins-plugin-manager.jar --war jenkins.war -d plugins --plugins mesos:2.0 configuration-as-code
#
# The masters list the framework only after the first build.

variable "admin_password" {
  type      = string
  sensitive = true
}

variable "war" {
  description = "File or URL of jenkins.war, and its sha256."
  type        = any
}

variable "plugins" {
  description = "File or URL, and sha256, of each plugin by its short name."
  type        = any
}

host "ci" { address = "10.0.0.31" }

module "jenkins" {
  source         = "clusterform://jenkins"
  host           = host.ci
  url            = "http://${host.ci.address}:8080/"
  admin_password = var.admin_password
  war            = var.war
  plugins        = var.plugins
  java_options   = ["-Xmx1g"]

  masters   = "zk://10.0.0.11:2181,10.0.0.12:2181,10.0.0.13:2181/mesos" # or mesos.prod.zk
  framework = { user = "nobody" }
  agents = {
    linux = { cpus = 1, memory = 2048 }
    maven = { cpus = 2, memory = 4096, image = "registry.example.com/ci/maven:3" }
  }
}
