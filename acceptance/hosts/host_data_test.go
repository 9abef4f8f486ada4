//go:build acceptance

package hosts

import (
	"strings"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// publishRPM defines a function that adds a package with two files to /srv/repo: NAME VERSION [TAG].
const publishRPM = `set -e
publish() {
  printf '%s\n' "Name: $1" "Version: $2" "$3" 'Release: 1' 'Summary: x' 'License: none' 'BuildArch: noarch' \
    'AutoReqProv: no' %description x %install 'mkdir -p %{buildroot}/etc %{buildroot}/opt' \
    "echo packaged $2 | tee %{buildroot}/etc/$1.conf %{buildroot}/opt/$1" \
    %files "%config /etc/$1.conf" "/opt/$1" >/root/spec
  rpmbuild --quiet -D '_rpmdir /srv/repo' -D '__os_install_post :' -bb /root/spec
  createrepo_c -q /srv/repo
}
`

const rpmHCL = `
repository "own" {
  on = host.h1
  yum {
    baseurl  = "file:///srv/repo"
    gpgcheck = false
  }
}
package "all" {
  for_each   = { conf = null, eng = "< 2", old = null }
  on         = host.h1
  name       = each.key
  version    = each.value
  repository = repository.own
}
file "conf" {
  for_each   = toset(["/etc/conf.conf", "/opt/conf"])
  on         = host.h1
  path       = each.key
  content    = "declared\n"
  depends_on = [package.all]
}
`

// A patch with dnf keeps declared files and versions, and names the packages that it replaces.
func TestAcceptancePatchRPM(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "patchrpm", suite.JavaBase, "h1")
	suite.On(t, s, "h1", strings.Replace(suite.HideApt, "mv /root/mesos.rpm /srv/repo/ &&", "", 1))
	suite.On(t, s, "h1", publishRPM+"publish conf 1; publish eng 1; publish eng 2; publish old 1")
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": rpmHCL})
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.On(t, s, "h1", publishRPM+"publish conf 2; publish eng-ce 3 'Obsoletes: eng'; publish new 3 'Obsoletes: old'")
	suite.Want(t, suite.Must(t, d, 0, "patch", "-auto-approve").Stdout, "deletes the package old: new 3-1")
	suite.Want(t, suite.On(t, s, "h1", "echo $(rpm -qa | sort; cat /etc/conf.conf* /opt/conf)"),
		`^conf-2-1.noarch eng-1-1.noarch new-3-1.noarch declared declared\s*$`)
}

// publishStore fills /srv/repo. A purge of these packages deletes their data.
const publishStore = `set -e; mkdir -p /srv/repo /root/p/DEBIAN; cd /srv/repo
publish() {
  printf 'Package: %s\nVersion: %s\nDepends: %s\nArchitecture: all\nMaintainer: x\nDescription: x\n' "$@" >/root/control
  cp /root/control /root/p/DEBIAN
  printf '#!/bin/sh\n[ "$1" != purge ] || rm -rf "/var/lib/%s"\n' $1 >/root/p/DEBIAN/postrm
  chmod 755 /root/p/DEBIAN/postrm; f=$1$2.deb; dpkg-deb -b /root/p $f
  cat /root/control >>Packages
  printf 'Filename: ./%s\nSize: %s\nSHA256: %.64s\n\n' $f $(wc -c <$f) "$(sha256sum $f)" >>Packages
}
publish store-lib 1 dpkg; publish store 1 store-lib; publish store 2 store-lib; publish store-ui 1 store`

const debRepositoryHCL = `
repository "own" {
  on = host.h1
  apt {
    uris    = ["file:/srv/repo"]
    suites  = ["./"]
    trusted = true
  }
}
`

const purgedHCL = `
package "store" {
  on         = host.h1
  version    = "< 1"
  purge      = true
  repository = repository.own
}
`

const archivesHCL = `
archive "own" {
  on        = host.h1
  file      = "a.tar.gz"
  path      = "/opt/own"
  owner     = "daemon"
  exclusive = true
  strip     = 0
}
archive "shared" {
  on    = host.h1
  file  = "a.tar.gz"
  path  = "/opt/shared"
  strip = 1
}
`

// Packages and archives take nothing with them that the plan doesn't name.
func TestAcceptanceHostData(t *testing.T) {
	suite.AskForResources(t)
	suite.InTurn(t)
	s := suite.NewLab(t, "hostdata", suite.JavaBase, "h1")
	suite.On(t, s, "h1", publishStore)
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true),
		"main.cf.hcl": debRepositoryHCL, "more.cf.hcl": purgedHCL})
	apply := func(code int, patterns ...string) {
		t.Helper()
		r := suite.Must(t, d, code, "apply", "-auto-approve")
		suite.Want(t, strings.Join(strings.Fields(r.Stdout+r.Stderr), " "), patterns...)
	}
	apply(1, `no version of store that matches "< 1". Nothing was installed`)
	suite.Must(t, d, 0, "destroy", "-auto-approve")
	suite.Edit(t, d, "more.cf.hcl", "< 1", "< 2")
	apply(0)
	suite.Want(t, suite.On(t, s, "h1", "dpkg-query -W store"), `^store\s+1\b`)
	suite.Write(t, d, "ui.cf.hcl", `package "store-ui" { on = host.h1 }`)
	apply(0)
	suite.On(t, s, "h1", "mkdir /var/lib/store /opt/shared && echo theirs | tee /var/lib/store/table /opt/shared/configure")
	suite.Write(t, d, "more.cf.hcl", "")
	apply(7, "deletes the package store-ui", "packages: store-lib", "deletes /var/lib/store: with table")
	suite.Write(t, d, "ui.cf.hcl", "")
	suite.Must(t, d, 0, "apply", "-auto-approve", "-allow=data-loss")

	fixture.SourceArchive(t, d.Path+"/a.tar.gz")
	suite.Write(t, d, "more.cf.hcl", archivesHCL)
	apply(0, "sets aside the files in /opt/shared")
	suite.Want(t, suite.On(t, s, "h1", "cat /var/backups/clusterform/before-*/opt/shared/configure"), "^theirs")
	back := suite.Edit(t, d, "more.cf.hcl", "= 0", "= 1")
	apply(0)
	suite.On(t, s, "h1", "echo theirs >/opt/own/upload")
	suite.Must(t, d, 7, "apply", "-rollback", "-auto-approve")
	back()
	apply(7, "deletes /opt/own: .*: upload", "-allow=data-loss:archive.own ", `lifecycle { allow = \["data-loss"\] }`)
	consentForOneThing(t, d)
	slowHostLosesNothing(t, s, d)
	suite.Must(t, d, 0, "destroy", "-auto-approve")
	suite.Want(t, suite.On(t, s, "h1", "cat /opt/own.removed/upload"), "^theirs")
}

// consentForOneThing begins and ends with a plan in which archive.own loses a file.
func consentForOneThing(t *testing.T, d harness.Dir) {
	suite.Must(t, d, 0, "plan", "-allow=data-loss:archive.own")
	suite.Must(t, d, 7, "plan", "-allow=data-loss:archive.shared")
	suite.Want(t, suite.Must(t, d, 7, "plan", "-allow=data-loss:archive.onw").Stderr, "Consent matches nothing")
	back := suite.Edit(t, d, "more.cf.hcl", `"own" {`, `"own" {
  lifecycle { allow = ["data-loss"] }`)
	suite.Must(t, d, 0, "plan")
	back()
}

// hangingFind makes searches in /opt/own hang until /run/slow is gone, for ten minutes at most.
const hangingFind = `cat >/usr/local/bin/find <<'E'
#!/bin/sh
case "$PWD $*" in */opt/own*) for _ in $(seq 600); do [ ! -e /run/slow ] || sleep 1; done ;; esac
exec /usr/bin/find "$@"
E
chmod 755 /usr/local/bin/find && touch /run/slow`

// slowHostLosesNothing needs a plan that searches /opt/own.
func slowHostLosesNothing(t *testing.T, s *lab.State, d harness.Dir) {
	suite.On(t, s, "h1", hangingFind)
	r := suite.Must(t, d, 5, "plan", "-read-timeout=15s")
	suite.On(t, s, "h1", "rm /run/slow /usr/local/bin/find")
	said := strings.Join(strings.Fields(r.Stdout+r.Stderr), " ")
	suite.Want(t, said, `archive\.own\. h1: .*timed out`, "Plan again")
	if strings.Count(said, "Error:") != 1 || strings.Contains(said, "-allow=") || strings.Contains(said, "deletes") {
		t.Errorf("want one error, and no loss: %s", r)
	}
}
