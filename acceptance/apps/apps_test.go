package apps

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/clusterform/clusterform/hcl/eval"
	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/all"
	"github.com/clusterform/clusterform/providers/app"
	"github.com/clusterform/clusterform/providers/image"
)

const appsBefore = `
host "m1" {
  address = "10.0.0.11"
}

zookeeper "main" {
  open = true
  hosts = host.m1
}

package_source "mesos" {
  deb {
    url    = "https://mirror.example.com/mesos.deb"
    sha256 = "0000000000000000000000000000000000000000000000000000000000000000"
  }
}

mesos "prod" {
  open = true
  version   = "1.11.0"
  source    = package_source.mesos
  zookeeper = zookeeper.main

  masters {
    hosts = host.m1
  }
}

marathon "main" {
  open = true
  version = "1.10.26"
  hosts   = host.m1
  mesos   = mesos.prod
}

variable "token" {
  type      = string
  sensitive = true
  default   = "sesame-open"
}

image "web" {
  from = "scratch"
  tags = ["registry.example.com/web:1.0"]

  copy {
    content = "hello"
    to      = "/hello"
  }
}
`

func loadApps(t *testing.T, text string) (*eval.Result, diag.List) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "main.cf.hcl"), []byte(appsBefore+text), 0o600); err != nil {
		t.Fatal(err)
	}
	const dockerfile = "FROM scratch AS base\nARG WEB=80\nEXPOSE $WEB\nFROM base\nCMD [\"/app\"]\n"
	if err := os.WriteFile(filepath.Join(dir, "Dockerfile"), []byte(dockerfile), 0o600); err != nil {
		t.Fatal(err)
	}
	return eval.Load(eval.Options{Dir: dir, Values: true, Providers: all.Providers(), Known: func(addr plan.Addr, x providers.Expansion) map[string]cty.Value {
		h, ok := x.Handle.(*image.Handle)
		if !ok {
			return nil
		}
		digest := image.Standin(string(addr))
		return map[string]cty.Value{"digest": cty.StringVal(digest), "ref": cty.StringVal(image.RefWith(h.Product, digest))}
	}})
}

// An app that refers to an image runs the digest that this configuration builds, and waits
// for it to be built.
func TestAppFromConfiguration(t *testing.T) {
	res, ds := loadApps(t, `
app "web" {
  for_each  = toset(["eu", "us"])
  platform  = marathon.main
  image     = image.web
  instances = 3
  cpus      = 0.5
  memory    = "256MiB"
  env       = { REGION = each.key, TOKEN = var.token }

  port "http" {
    container = 80
  }

  health {
    http     = "/health"
    interval = "5s"
  }

  marathon {
    constraints     = [["hostname", "UNIQUE"]]
    upgradeStrategy = { minimumHealthCapacity = 0.5, maximumOverCapacity = 0 }
  }
}

app "jobs" {
  platform = marathon.main
  command  = "work $PORT0"
  after    = [app.web]
}
`)
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	seen := 0
	for _, r := range res.Desired.Resources {
		spec, ok := r.Spec.(app.Resource)
		if !ok {
			continue
		}
		seen++
		if len(spec.Queries()) != 3 { // the apps, the agents and the quotas
			t.Errorf("%s asks %d questions", r.Addr, len(spec.Queries()))
		}
		call := fmt.Sprintf("%+v", spec.App.Apply(app.Deploy, app.State{}))
		if strings.Contains(call, "sesame") {
			t.Errorf("%s shows the secret: %s", r.Addr, call)
		}
		switch r.Addr {
		case `app.web["eu"]`:
			for _, want := range []string{"registry.example.com/web@" + image.Standin("image.web"), `"id":"/web-eu"`, `"REGION":"eu"`, `"minimumHealthCapacity":0.5`} {
				if declared := spec.App.Declared(); !strings.Contains(declared, want) {
					t.Errorf("%s is missing in %s", want, declared)
				}
			}
			if !slices.Contains(r.Needs, "image.web") {
				t.Errorf("it doesn't wait for its image: %q", r.Needs)
			}
		case "app.jobs":
			if !slices.Contains(r.Needs, "app.web") {
				t.Errorf("it doesn't wait for the other app: %q", r.Needs)
			}
		}
	}
	if seen != 3 {
		t.Errorf("%d apps", seen)
	}
}

// Errors point to the line of the mistake.
func TestAppMistakes(t *testing.T) {
	for text, want := range map[string]string{
		`constrains = [["hostname", "UNIQUE"]]`:                                                         `"constraints"`,
		`constraints = [["hostname", "SAME"]]`:                                                          `unknown operator "SAME"`,
		"upgradeStrategy = {\n minimumHealthCapacity = 1\n }":                                           "upgradeStrategy needs maximumOverCapacity",
		"upgradeStrategy = { minimumHealthCapacity = 1, maximumOverCapacity = 1,\n minimumHealth = 1 }": "minimumHealth is unknown",
		`networks = "host"`: "expected a list",
		`healthChecks = [{ protocol = "TCP", portIndex = 2 }]`: "the app has 1",
		`json = "{\"cpus\": \"1\"}"`:                           "cpus must be a number",
		`json = "x"`:                                           "json isn't valid JSON at line 1",
	} {
		_, ds := loadApps(t, "\napp \"web\" {\n  platform = marathon.main\n  command = \"sleep 5\"\n  marathon {\n    "+text+"\n  }\n}\n")
		ds = slices.DeleteFunc(ds, func(d diag.Diagnostic) bool { return d.Severity == diag.Warning })
		if len(ds) != 1 || !strings.Contains(fmt.Sprint(ds[0].Summary, ds[0].Detail), want) || ds[0].Subject == nil || ds[0].Subject.Start.Line < strings.Count(appsBefore, "\n")+6 {
			t.Errorf("%s: %+v", text, ds)
		}
	}
}
