package modules_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/providers/all"
)

// platforms declares one of each kind, for modules with an app.
const platforms = `
host "m" { address = "10.0.0.11" }
swarm "main" { managers = host.m }
zookeeper "main" { hosts = host.m }
proxy "edge" {
  on        = host.m
  platforms = [marathon.main, swarm.main]
}
kubernetes "main" { context = "main" }
marathon "main" {
  hosts   = host.m
  version = "1.10.26"
  master  = "zk://10.0.0.11:2181/mesos"
  zookeeper = zookeeper.main
  role    = "services"
  flags   = { enable_features = "task_killing" }
}
`

// evaluated returns all diagnostics of a configuration, with those of its checks, and its addresses.
func evaluated(t *testing.T, text string) (problems, addresses string) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "main.cf.hcl"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	res, ds := eval.Load(eval.Options{Dir: dir, Providers: all.Providers()})
	if res.Desired != nil {
		ds = append(ds, res.Desired.Checks...)
		for _, r := range res.Desired.Resources {
			addresses += string(r.Addr) + "\n"
		}
	}
	for _, d := range ds {
		problems += d.Summary + ": " + d.Detail + "\n"
	}
	return problems, addresses
}

func TestJenkins(t *testing.T) {
	const call = `
module "ci" {
  source         = "clusterform://jenkins"
  url            = "https://ci.example.com/"
  admin_password = "sesame-open"
  %s
}`
	const image = "\nimage = \"jenkins/jenkins:2.479.1\""
	for arguments, want := range map[string]string{
		"platform = marathon.main" + image:                         "",
		"platform = kubernetes.main" + image:                       "",
		"platform = swarm.main\nnode = \"m\"" + image:              "",
		"platform = swarm.main" + image:                            "Set node",
		"platform = marathon.main":                                 "Set image",
		"":                                                         "Set either host or platform",
		"host = host.m":                                            "Add to plugins: configuration-as-code",
		"host = host.m\nagents = { a = {} }":                       "Agents need masters",
		"host = host.m\nwar = { sha256 = \"0\" }":                  "Set either file or url for jenkins.war",
		"host = host.m\nwar = { file = \"none\", sha256 = \"0\" }": "These files are missing",
	} {
		problems, addresses := evaluated(t, platforms+fmt.Sprintf(call, arguments))
		if !strings.Contains(problems, want) ||
			want == "" && (problems != "" || !strings.Contains(addresses, "app.jenkins")) {
			t.Errorf("%s: want %q, got %q", arguments, want, problems)
		}
	}
}

func TestLocalStack(t *testing.T) {
	for _, kind := range []string{"marathon", "swarm", "kubernetes"} {
		problems, addresses := evaluated(t, platforms+fmt.Sprintf(`
module "aws" {
  source   = "clusterform://localstack"
  platform = %s.main
  image    = "localstack:2026.3.0"
  host     = "aws.example.com"
}`, kind))
		if problems != "" || !strings.Contains(addresses, "app.localstack") {
			t.Errorf("%s: %s", kind, problems)
		}
	}
}
