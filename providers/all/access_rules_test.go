package all_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan/diag"
)

// strictCluster takes lines of the cluster and of its masters.
const strictCluster = `
host "m1" { address = "10.0.0.11" }
host "a1" { address = "10.0.0.21" }
mesos "prod" {
  version        = "1.11.0"
  zk             = "zk://10.0.0.9:2181/mesos"
  acl_permissive = false
  %s
  masters {
    hosts = host.m1
    %s
  }
  agents "default" {
    hosts     = host.a1
    resources = { cpus = 4, "cpus(web)" = 1 }
  }
}
marathon "main" {
  hosts   = host.m1
  version = "1.10.26"
  mesos   = mesos.prod
  role    = "apps"
}
package_source "metronome" {
  container { image = "metronome:0.6.48" }
}
metronome "main" {
  source  = package_source.metronome
  hosts   = host.m1
  version = "0.6.48"
  mesos   = mesos.prod
}
app "web" {
  for_each = toset(["a", "b"])
  platform = marathon.main
  command  = "sleep 100"
  marathon { user = "www" }
}
app "db" {
  platform = marathon.main
  name     = "store/db"
  command  = "sleep 100"
  marathon {
    role      = "store"
    container = { type = "MESOS", volumes = [{ containerPath = "data", mode = "RW", persistent = { size = 10 } }] }
  }
}
job "report" {
  platform = metronome.main
  command  = "sleep 100"
  metronome { user = "batch" }
}
`

func checkRules(t *testing.T, rules []string, masters string) diag.List {
	_, ds := loadText(t, fmt.Sprintf(strictCluster, strings.Join(rules, "\n"), masters))
	return ds
}

// printed returns the acl blocks in the diagnostics of a severity.
func printed(ds diag.List, severity diag.Severity) (blocks []string) {
	block := regexp.MustCompile(`(?m)^ *acl "\w+" \{\n.*\n.*\n *\}`)
	for _, d := range ds {
		if d.Severity == severity {
			blocks = append(blocks, block.FindAllString(d.Detail, -1)...)
		}
	}
	return blocks
}

// One run prints all rules that clusterform, agents, frameworks, apps and jobs lack.
func TestPrintedRulesSuffice(t *testing.T) {
	ds := checkRules(t, nil, "")
	required, optional := printed(ds, diag.Error), printed(ds, diag.Warning)
	text := strings.Join(strings.Fields(strings.Join(required, " ")), " ")
	for _, want := range []string{
		`"reserve_resources" { principals = "ANY" roles = ["*", "web"] }`,
		`"register_frameworks" { principals = ["marathon"] roles = ["apps"] }`,
		`"register_frameworks" { principals = ["marathon"] roles = ["store"] }`,
		`"register_frameworks" { principals = ["metronome"] roles = ["*"] }`,
		`"run_tasks" { principals = ["marathon"] users = ["www"] }`,
		`"run_tasks" { principals = ["metronome"] users = ["batch"] }`,
		`"create_volumes" { principals = ["marathon"] roles = ["store"] }`,
	} {
		if n := strings.Count(text, want); n != 1 {
			t.Errorf("%s is printed %d times: %v", want, n, ds)
		}
	}
	if ds = checkRules(t, required, ""); ds.HasErrors() || len(printed(ds, diag.Warning)) == 0 {
		t.Errorf("with the required rules: %v", ds)
	}
	if ds = checkRules(t, append(required, optional...), ""); len(ds) > 0 {
		t.Errorf("with all rules: %v", ds)
	}
}

// Masters with another authorizer ignore the rules.
func TestOtherAuthorizer(t *testing.T) {
	if ds := checkRules(t, nil, `flags = { authorizers = "ldap" }`); len(printed(ds, diag.Error)) > 0 {
		t.Error(ds)
	}
}
