//go:build acceptance

package hosts

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// genericHCL declares one of nearly everything that an ordinary host has, on two
// hosts, reached as an unprivileged user with sudo.
const genericHCL = `
variable "token" {
  type      = string
  sensitive = true
}

locals {
  all = [host.h1, host.h2]
}

directory "app" {
  on   = local.all
  path = "/srv/app"
  mode = "0750"
}

file "config" {
  on      = local.all
  path    = "/srv/app/app.conf"
  content = "level = info\nport = 8080\n"
  depends_on = [directory.app]
}

file "token" {
  on         = local.all
  path       = "/srv/app/token"
  content    = var.token
  mode       = "0600"
  depends_on = [directory.app]
}

symlink "current" {
  on         = local.all
  path       = "/srv/app/current.conf"
  target     = "app.conf"
  depends_on = [file.config]
}

file "motd" {
  on      = local.all
  path    = "/etc/motd"
  content = "kept by clusterform\n"
}

package "tree" {
  on   = local.all
  name = "tree"
}

group "app" {
  on   = local.all
  name = "app"
}

user "app" {
  on    = local.all
  name  = "app"
  group = "app"
  home  = "/srv/app"
  shell = "/usr/sbin/nologin"
  depends_on = [group.app]
}

file "unit" {
  on      = local.all
  path    = "/etc/systemd/system/app.service"
  content = <<-EOT
    [Unit]
    Description=An app
    [Service]
    ExecStart=/bin/sh -c 'while :; do sleep 1; done'
    [Install]
    WantedBy=multi-user.target
  EOT
}

service "app" {
  on         = local.all
  name       = "app"
  running    = true
  enabled    = true
  restart_on = [file.config, file.unit]
}

command "once" {
  on      = local.all
  command = "date > /srv/app/made"
  creates = "/srv/app/made"
  depends_on = [directory.app]
}
`

func generic(t *testing.T, s *lab.State) harness.Dir {
	return suite.NewDir(t, map[string]string{
		"hosts.cf.hcl":           harness.HostsHCL(s, lab.UserOps, true),
		"generic.cf.hcl":         genericHCL,
		"secret.auto.cfvars.hcl": `token = "` + suite.PlantedSecret + "\"\n",
	})
}

func TestAcceptanceGenericResources(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "accgen", suite.SmallBase, "h1", "h2")
	d := generic(t, s)
	bare := map[string]string{"h1": suite.Snapshot(t, s, "h1", false), "h2": suite.Snapshot(t, s, "h2", false)}
	exact := suite.Snapshot(t, s, "h1", true)

	r := suite.Must(t, d, 2, "plan", "-detailed-exitcode", "-out=saved.plan")
	suite.Want(t, r.Stdout, `file\.config`, `h1, h2`, `\+ ?level = info`, `\(sensitive\)`, `Plan: \d+ to add`)
	if diff := suite.Difference(exact, suite.Snapshot(t, s, "h1", true)); diff != "" {
		t.Fatalf("a plan changed the host:\n%s", diff)
	}

	suite.Must(t, d, 0, "apply", "saved.plan")
	for _, h := range []string{"h1", "h2"} {
		suite.Want(t, suite.On(t, s, h, "cat /srv/app/current.conf /srv/app/token; systemctl is-active app; stat -c %a%U /srv/app/token; id app; dpkg -s tree | grep Status"),
			"port = 8080", suite.PlantedSecret, "active", "600root", `uid=\d+\(app\)`, "install ok installed")
	}

	// Again: nothing to do, and nothing is touched.
	exact = suite.Snapshot(t, s, "h1", true)
	pid := suite.On(t, s, "h1", "systemctl show -p MainPID app")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")
	suite.Must(t, d, 0, "apply", "-auto-approve")
	if diff := suite.Difference(exact, suite.Snapshot(t, s, "h1", true)); diff != "" {
		t.Errorf("an apply with nothing to do changed the host:\n%s", diff)
	}
	if now := suite.On(t, s, "h1", "systemctl show -p MainPID app"); now != pid {
		t.Errorf("the service was restarted: %s became %s", pid, now)
	}
	// The saved plan cannot be applied twice.
	r = suite.Must(t, d, 6, "apply", "saved.plan")
	suite.Want(t, r.Stderr+r.Stdout, "stale", `file\.config`)

	t.Run("drift", func(t *testing.T) {
		suite.Must(t, d, 0, "drift")
		suite.On(t, s, "h2", "sed -i s/info/debug/ /srv/app/app.conf; systemctl stop app; chmod 644 /srv/app/token")
		r := suite.Must(t, d, 2, "drift")
		suite.Want(t, r.Stdout, `file\.config`, `h2`, `-level = debug`, `\+level = info`, `file\.token`, `service\.app`)
		if strings.Contains(r.Stdout, "file.motd") {
			t.Errorf("drift names what did not drift:\n%s", r.Stdout)
		}
		suite.Must(t, d, 0, "apply", "-auto-approve")
		suite.Must(t, d, 0, "drift")
		suite.Want(t, suite.On(t, s, "h2", "cat /srv/app/app.conf; systemctl is-active app; stat -c %a /srv/app/token"), "level = info", "active", "600")
	})

	t.Run("service restarts with its file, and its death is explained", func(t *testing.T) {
		good := strings.Replace(genericHCL, "port = 8080", "port = 9090", 1)
		d.Write("generic.cf.hcl", good)
		before := suite.On(t, s, "h1", "systemctl show -p MainPID app")
		r := suite.Must(t, d, 0, "apply", "-auto-approve")
		if now := suite.On(t, s, "h1", "systemctl show -p MainPID app"); now == before {
			t.Errorf("the service was not restarted:\n%s", r.Stdout)
		}
		d.Write("generic.cf.hcl", strings.Replace(good, "do sleep 1;", "do sleep 2;", 1))
		suite.Must(t, d, 0, "apply", "-auto-approve")
		suite.Want(t, suite.On(t, s, "h1", "tr '\\0' ' ' </proc/$(systemctl show -p MainPID --value app)/cmdline"), "sleep 2")
		d.Write("generic.cf.hcl", strings.Replace(good, "'while :; do sleep 1; done'", "'echo cannot find my teeth; exit 3'", 1))
		r = suite.Must(t, d, 1, "apply", "-auto-approve")
		suite.Want(t, r.Stdout+r.Stderr, "cannot find my teeth", `generic\.cf\.hcl`, `h1`)
		d.Write("generic.cf.hcl", good)
		suite.Must(t, d, 0, "apply", "-auto-approve")
		suite.Want(t, suite.On(t, s, "h1", "systemctl is-active app"), "^active")
		d.Write("generic.cf.hcl", genericHCL)
		suite.Must(t, d, 0, "apply", "-auto-approve")
	})

	t.Run("what is no longer declared is removed", func(t *testing.T) {
		d.Write("generic.cf.hcl", strings.Replace(genericHCL, `file "motd" {`, `file "motd" {
  lifecycle {
    prevent_destroy = true
  }`, 1))
		r := suite.Must(t, d, 7, "destroy", "-auto-approve")
		suite.Want(t, r.Stdout+r.Stderr, "prevent_destroy")
		gone := genericHCL[:strings.Index(genericHCL, `command "once"`)]
		d.Write("generic.cf.hcl", gone+`
command "once" {
  on      = host.h1
  command = "date > /srv/app/made"
  creates = "/srv/app/made"
  depends_on = [directory.app]
}
`)
		suite.Must(t, d, 0, "apply", "-auto-approve")
		d.Write("generic.cf.hcl", genericHCL)
		suite.Must(t, d, 0, "apply", "-auto-approve")
	})

	for h := range bare {
		suite.On(t, s, h, "rm -f /srv/app/made") // destroy keeps files that a command created
	}
	r = suite.Must(t, d, 0, "destroy", "-auto-approve")
	for h, before := range bare {
		after := suite.Snapshot(t, s, h, false)
		if diff := suite.Difference(before, after); diff != "" {
			t.Errorf("destroy left traces on %s:\n%s\n%s", h, diff, r)
		}
	}
}
