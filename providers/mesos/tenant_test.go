package mesos_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/clusterform/clusterform/plan/diag"
)

const tenants = `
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
	c := startCase{Cluster: []string{"acl_permissive = false"}, Agents: []string{`resources = { "cpus(web)" = 1 }`}}
	_, ds := load(t, c.config()+tenants)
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
	c.Cluster = append(c.Cluster, required...)
	if _, ds = load(t, c.config()+tenants); ds.HasErrors() || len(printed(ds, diag.Warning)) == 0 {
		t.Errorf("with the required rules: %v", ds)
	}
	c.Cluster = append(c.Cluster, optional...)
	if _, ds = load(t, c.config()+tenants); len(ds) > 0 {
		t.Errorf("with all rules: %v", ds)
	}
}

// Masters with another authorizer ignore the rules.
func TestOtherAuthorizer(t *testing.T) {
	c := startCase{Cluster: []string{"acl_permissive = false"}, Masters: []string{`flags = { authorizers = "ldap" }`}}
	if _, ds := load(t, c.config()+tenants); len(printed(ds, diag.Error)) > 0 {
		t.Error(ds)
	}
}
