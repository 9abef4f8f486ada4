variable "clusterd_release" { default = "0.8.0" }
