//go:build acceptance

package modules

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/acceptance/images/rig"
	"github.com/clusterform/clusterform/examples"
	"github.com/clusterform/clusterform/steps/lab"
)

// pythonHCL takes the place of the public image. Its pip trusts what this machine trusts.
const pythonHCL = `
image "python" {
  from    = "%[1]s/debian:12"
  context = %[2]q
  copy {
    source = "."
    to     = "/opt/python"
  }
  path = ["/opt/python/bin"]
  env  = { PIP_CERT = "/opt/python/trusted.pem" }
  tags = ["%[1]s/python:3.13-slim"]
}
`

const localStackHCL = `
clusterform { name = "aws" }

builder "local" {
  registry %q { plain_http = true }
}

module "aws" {
  source   = "clusterform://localstack"
  platform = swarm.main
  image    = image.localstack
  host     = "aws.example.com"
  services = ["s3", "sqs"]
}

output "environment" { value = join(" ", [for name, value in module.aws.environment : "-e ${name}=${value}"]) }
`

// awsClient uses the AWS library of the image, with nothing but the module's output.
const awsClient = `import boto3, botocore.config
s3 = boto3.client("s3", config=botocore.config.Config(s3={"addressing_style": "path"}))
s3.create_bucket(Bucket="shop")
s3.put_object(Bucket="shop", Key="greeting", Body=b"hello")
print(s3.get_object(Bucket="shop", Key="greeting")["Body"].read())
sqs = boto3.client("sqs")
queue = sqs.create_queue(QueueName="orders")["QueueUrl"]
sqs.send_message(QueueUrl=queue, MessageBody="one")
print(queue, sqs.receive_message(QueueUrl=queue)["Messages"][0]["Body"])`

// TestAcceptanceLocalStack builds the real LocalStack from PyPI, and uses it through its route. It needs
// micromamba, for Python.
func TestAcceptanceLocalStack(t *testing.T) {
	suite.InTurn(t)
	python := fixture.FromConda(t, "python=3.13")
	fixture.CopyFile(t, "/etc/ssl/certs/ca-certificates.crt", filepath.Join(python, "trusted.pem"))
	r, env := fixture.StartBuildKit(t)
	d := suite.NewDir(t, map[string]string{"main.cf.hcl": fmt.Sprintf(pythonHCL, r.Bases(), python)})
	d.Env = env
	suite.Must(t, d, 0, "image", "build")

	s := dockerLab(t, "acclocalstack", "dev")
	registry, err := rig.StartRegistryAt(s.Gateway.String(), filepath.Join(t.TempDir(), "registry"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = registry.Stop() })
	image, err := fs.ReadFile(examples.FS, "image-localstack/main.cf.hcl")
	if err != nil {
		t.Fatal(err)
	}
	d = suite.NewDir(t, map[string]string{"image.cf.hcl": string(image), "hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true),
		"swarm.cf.hcl": oneNodeHCL("dev"), "main.cf.hcl": fmt.Sprintf(localStackHCL, registry.Host)})
	d.Env = append(env, "CLUSTERFORM_VAR_images="+r.Bases())
	suite.Edit(
		t,
		d,
		"swarm.cf.hcl",
		"  address_pool",
		fmt.Sprintf("  docker {\n daemon = { insecure-registries = [%q] }\n}\n  address_pool", registry.Host),
	)
	suite.Edit(t, d, "image.cf.hcl", "  output \"oci\" {\n    path = \"image\"\n    name = \"localstack:2026.3.0\"\n  }",
		fmt.Sprintf("  builder = builder.local\n  tags = [\"%s/localstack:2026.3.0\"]", registry.Host))
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	variables := suite.Must(t, d, 0, "output", "-raw", "environment").Stdout
	suite.Want(t, suite.On(t, s, "dev", fmt.Sprintf("docker run --rm --network=host --add-host=aws.example.com:127.0.0.1 %s "+
		"--entrypoint=/opt/localstack/bin/python $(docker images -q | head -1) -c '%s'", variables, awsClient)),
		`b'hello'`, `aws.example.com\S*/orders one`)
	suite.Must(t, d, 0, "destroy", "-auto-approve")
	suite.Want(t, suite.On(t, s, "dev", "docker ps -q | wc -l"), "^0")
}
