//go:build acceptance

package operations

import (
	"bufio"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
)

// TestAcceptanceSources reads variables with the real programs. It needs no hosts.
func TestAcceptanceSources(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	t.Run("sops", sopsSource)
	t.Run("vault", vaultSource)
	t.Run("tofu", func(t *testing.T) { terraformSource(t, "tofu") })
	if _, err := exec.LookPath("terraform"); err == nil { // CI installs OpenTofu only
		t.Run("terraform", func(t *testing.T) { terraformSource(t, "terraform") })
	}
	t.Run("ansible", ansibleSource)
}

// withPrograms is like at, for a test that needs programs. They get an empty home directory, so that
// they find none of the user's keys and logins.
func withPrograms(t *testing.T, files map[string]string, programs ...string) harness.Dir {
	t.Helper()
	for _, name := range programs {
		if _, err := exec.LookPath(name); err != nil {
			t.Skipf("%s is not installed: it is in Debian's age or ansible-core, "+
				"or in conda-forge's go-sops, vault or opentofu", name)
		}
	}
	d, home := suite.NewDir(t, files), t.TempDir()
	d.Env = []string{"HOME=" + home, "XDG_CONFIG_HOME=" + home, "CHECKPOINT_DISABLE=1"}
	return d
}

// tool runs another program in the directory, and returns its output.
func tool(t *testing.T, d harness.Dir, program string, args ...string) string {
	t.Helper()
	d.Binary = program
	r := d.Run(t.Context(), args...)
	if r.Code != 0 {
		t.Fatalf("%s %s: %s%s", program, args[0], r.Stdout, r.Stderr)
	}
	return r.Stdout
}

func wantOutput(t *testing.T, d harness.Dir, name, value string, flags ...string) {
	t.Helper()
	if got := suite.Must(t, d, 0, append([]string{"output", "-raw", name}, flags...)...).Stdout; got != value {
		t.Errorf("the output %s is %q, want %q", name, got, value)
	}
}

func sopsSource(t *testing.T) {
	d := withPrograms(t, map[string]string{
		"a.auto.cfvars.yaml": "token: " + suite.PlantedSecret + "\nport_unencrypted: 80\n",
		"other.json":         `{"token": "from-json"}`,
		"db.env":             "PASSWORD=from-dotenv\n",
		"key.pem":            "line 1\nline 2\n",
		"main.cf.hcl": `
variable "token" { type = string }
variable "port_unencrypted" { type = number }
variable "password" {
  from {
    sops  = "db.env"
    field = "PASSWORD"
  }
}
variable "key" {
  from {
    sops  = "key.pem"
    field = "data"
  }
}
output "port" { value = var.port_unencrypted }
output "secret" { value = issensitive(var.token) && issensitive(var.key) }
output "all" {
  value     = "${var.token} ${var.password} ${var.key}"
  sensitive = true
}`}, "sops", "age-keygen")
	key := filepath.Join(t.TempDir(), "key")
	tool(t, d, "age-keygen", "-o", key)
	recipient := strings.TrimSpace(tool(t, d, "age-keygen", "-y", key))
	for _, file := range []string{"a.auto.cfvars.yaml", "other.json", "db.env", "key.pem"} {
		tool(t, d, "sops", "--encrypt", "--in-place", "--age", recipient, file)
	}
	suite.Want(t, suite.Must(t, d, 0, "validate").Stdout, "without values for: token, password, key")
	suite.Want(t, suite.Must(t, d, 1, "plan").Stderr, "on a.auto.cfvars.yaml line 1", "Failed to get the data key")

	d.Env = append(d.Env, "SOPS_AGE_KEY_FILE="+key)
	wantOutput(t, d, "all", suite.PlantedSecret+" from-dotenv line 1\nline 2\n")
	wantOutput(t, d, "all", "from-json from-dotenv line 1\nline 2\n", "-var-file=other.json")
	wantOutput(t, d, "port", "80")
	wantOutput(t, d, "secret", "true")
	suite.Must(t, d, 0, "plan", "-out=saved.plan")
	suite.WantNoSecretIn(t, suite.PlantedSecret, d.Path)
	tool(t, d, "sops", "--set", `["token"] "rotated"`, "a.auto.cfvars.yaml")
	suite.Must(t, d, 6, "apply", "saved.plan")

	text, err := os.ReadFile(filepath.Join(d.Path, "a.auto.cfvars.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	suite.Write(t, d, "a.auto.cfvars.yaml", strings.Replace(string(text), ": 80", ": 81", 1))
	suite.Want(t, suite.Must(t, d, 1, "plan").Stderr, "MAC mismatch")
	suite.Write(t, d, "whole.cfvars.hcl", `token = "x"`)
	tool(t, d, "sops", "--encrypt", "--in-place", "--age", recipient, "whole.cfvars.hcl")
	suite.Want(t, suite.Must(t, d, 1, "validate", "-var-file=whole.cfvars.hcl").Stderr, "Write the variables in YAML or JSON")

	binary := `variable "keytab" {
  from {
    sops = "keytab.enc"
    HOW
  }
}
output "keytab" { value = nonsensitive(var.keytab) }`
	suite.Write(t, d, "a.auto.cfvars.yaml", string(text))
	suite.Write(t, d, "keytab.enc", "\xff\x00\n")
	tool(t, d, "sops", "--encrypt", "--in-place", "--age", recipient, "keytab.enc")
	suite.Write(t, d, "binary.cf.hcl", strings.Replace(binary, "HOW", `field = "data"`, 1))
	suite.Want(t, suite.Must(t, d, 1, "plan").Stderr, "The value is binary data")
	suite.Write(t, d, "binary.cf.hcl", strings.Replace(binary, "HOW", `format = "base64"`, 1))
	wantOutput(t, d, "keytab", "/wAK")
}

func vaultSource(t *testing.T) {
	d := withPrograms(t, map[string]string{"main.cf.hcl": `
variable "path" { default = "secret/prod/db" }
variable "pinned" { default = null }
variable "password" {
  from {
    vault   = var.path
    field   = "password"
    version = var.pinned
  }
}
output "password" {
  value     = var.password
  sensitive = true
}`}, "vault")
	d.Env = append(d.Env, "VAULT_ADDR=http://"+startVault(t, d, "root-token"), "VAULT_TOKEN=wrong-token")
	suite.Must(t, d, 0, "validate")
	suite.Want(t, suite.Must(t, d, 1, "plan").Stderr, "on main.cf.hcl line 6", "permission denied")

	d.Env = append(d.Env, "VAULT_TOKEN=root-token")
	suite.Want(t, suite.Must(t, d, 1, "plan").Stderr, "No value found at secret/data/prod/db")
	tool(t, d, "vault", "kv", "put", "secret/prod/db", "password="+suite.PlantedSecret, "user=ops")
	wantOutput(t, d, "password", suite.PlantedSecret)
	suite.Must(t, d, 0, "plan", "-out=saved.plan")
	suite.WantNoSecretIn(t, suite.PlantedSecret, d.Path)
	suite.Must(t, d, 0, "apply", "saved.plan")
	tool(t, d, "vault", "kv", "put", "secret/prod/db", "password=rotated")
	suite.Must(t, d, 6, "apply", "saved.plan")
	wantOutput(t, d, "password", suite.PlantedSecret, "-var=pinned=1")
	tool(t, d, "vault", "kv", "delete", "secret/prod/db")
	suite.Want(t, suite.Must(t, d, 1, "plan").Stderr, "secret/prod/db is deleted")

	tool(t, d, "vault", "secrets", "enable", "-path=old", "-version=1", "kv")
	tool(t, d, "vault", "kv", "put", "old/db", "password=from-kv1")
	wantOutput(t, d, "password", "from-kv1", "-var=path=old/db")
}

// startVault starts a server in development mode on the loopback interface, and returns its address.
func startVault(t *testing.T, d harness.Dir, token string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l.Close()
	d.Binary = "vault"
	server := d.Command(t.Context(), "server", "-dev", "-dev-no-store-token", "-dev-root-token-id="+token,
		"-dev-listen-address="+l.Addr().String())
	out, err := server.StdoutPipe()
	if err == nil {
		err = server.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() }) // the end of the test's context kills it
	defer time.AfterFunc(3*time.Minute, func() { _ = server.Process.Kill() }).Stop()
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "Root Token:") {
			go func() { _, _ = io.Copy(io.Discard, out) }()
			return l.Addr().String()
		}
	}
	t.Fatal("Vault didn't start")
	return ""
}

func terraformSource(t *testing.T, program string) {
	d := withPrograms(t, map[string]string{"infra/main.tf": `
variable "n" { default = 2 }
resource "terraform_data" "agent" {
  count = var.n
  input = "10.0.0.${21 + count.index}"
}
output "agents" { value = { for i, a in terraform_data.agent : "a${i}" => a.output } }
output "token" {
  value     = "` + suite.PlantedSecret + `"
  sensitive = true
}`, "main.cf.hcl": `
variable "infra" { default = "infra" }
variable "field" { default = "agents" }
variable "workspace" { default = "default" }
variable "agents" {
  type = map(string)
  from {
    terraform   = var.infra
    field       = var.field
    program     = "` + program + `"
    environment = { TF_WORKSPACE = var.workspace }
  }
}
host "a" {
  for_each = var.agents
  address  = each.value
}
output "hosts" { value = join(" ", [for h in host.a : "${h.name}=${h.address}"]) }`}, program)
	suite.Want(t, suite.Must(t, d, 0, "validate").Stdout, "without values for: agents")
	suite.Want(t, suite.Must(t, d, 1, "output").Stderr, "infra has no outputs")
	tool(t, d, program, "-chdir=infra", "apply", "-auto-approve")
	const two = "a0=10.0.0.21 a1=10.0.0.22"
	wantOutput(t, d, "hosts", two)
	r := suite.Must(t, d, 1, "output", "-var=field=token")
	if suite.Want(t, r.Stderr, "Add sensitive = true"); strings.Contains(r.Stderr, suite.PlantedSecret) {
		t.Errorf("the sensitive output shows: %s", r)
	}

	suite.Write(t, d, "outputs.json", tool(t, d, program, "-chdir=infra", "output", "-json"))
	suite.Write(t, d, "one.json", tool(t, d, program, "-chdir=infra", "output", "-json", "agents"))
	wantOutput(t, d, "hosts", two, "-var=infra=outputs.json")
	wantOutput(t, d, "hosts", two, "-var=infra=infra/terraform.tfstate")
	suite.Want(t, suite.Must(t, d, 1, "validate", "-var=infra=one.json").Stderr, "without the name of an output")

	tool(t, d, program, "-chdir=infra", "workspace", "new", "staging")
	tool(t, d, program, "-chdir=infra", "apply", "-auto-approve", "-var=n=1")
	wantOutput(t, d, "hosts", "a0=10.0.0.21", "-var=workspace=staging")
	wantOutput(t, d, "hosts", two)
}

// ansibleSource reads an inventory by itself and through ansible-inventory, with the same result.
func ansibleSource(t *testing.T) {
	d := withPrograms(t, map[string]string{
		"hosts.ini":             "[agents]\na[1:2] rack=r1\nb ansible_host=10.0.0.9 ansible_port=2222\n[masters]\nm1\n",
		"group_vars/agents.yml": "ansible_user: ops\nrack: r0\n",
		"dynamic":               "#!/bin/sh\nexit 1\n",
		"main.cf.hcl": `
variable "program" { default = null }
variable "more" { default = null }
variable "agents" {
  from {
    ansible = compact(["hosts.ini", var.more])
    groups  = ["agents", "!a2"]
    labels  = ["rack"]
    program = var.program
  }
}
output "hosts" {
  value = join(" ", [for h in var.agents : "${h.user}@${h.address}:${coalesce(h.port, 22)}/${h.labels.rack}"])
}`}, "ansible-inventory")
	const hosts, program = "ops@a1:22/r1 ops@10.0.0.9:2222/r0", "-var=program=ansible-inventory"
	wantOutput(t, d, "hosts", hosts)
	wantOutput(t, d, "hosts", hosts, program)
	if err := os.Chmod(filepath.Join(d.Path, "dynamic"), 0o700); err != nil {
		t.Fatal(err)
	}
	suite.Want(t, suite.Must(t, d, 1, "validate", "-var=more=dynamic").Stderr, `set program = "ansible-inventory"`)
	suite.Want(t, suite.Must(t, d, 1, "output", "-var=more=dynamic", program).Stderr, "ansible-inventory failed")
}
