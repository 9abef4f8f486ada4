# S3 and SQS for tests, from LocalStack on a swarm of one host.
#
# Edit the address, the services, and the image, which the example image-localstack builds.
# Set host to a name that resolves to the proxy, also in the tasks that use it.
#
# A new task starts empty, so tests must create their buckets and queues.

host "dev" { address = "10.0.0.11" }

swarm "main" { managers = host.dev }

proxy "edge" {
  on        = host.dev
  platforms = [swarm.main]
}

module "aws" {
  source   = "clusterform://localstack"
  platform = swarm.main
  image    = "registry.example.com/localstack:2026.3.0"
  host     = "aws.example.com"
  services = ["s3", "sqs"]
}

output "environment" { value = module.aws.environment }
