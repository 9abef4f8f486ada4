//go:build acceptance

package acceptance

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ProtonMail/go-crypto/openpgp"
	"github.com/ProtonMail/go-crypto/openpgp/armor"
	"github.com/ProtonMail/go-crypto/openpgp/clearsign"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/standin"
	"github.com/clusterform/clusterform/steps/lab"
)

// installHCL installs the core of one cluster in five ways, a group of hosts
// each. The host with rpm is a Debian whose apt is hidden.
const installHCL = `
package_source "apt" {
  apt {
    uri   = "%[1]s/apt"
    suite = "./"
    key   = file("key.asc")
    pin   = 1001
  }
}

package_source "deb" {
  deb {
    url    = "%[1]s/%[2]s"
    sha256 = "%[3]s"
  }
}

package_source "archive" {
  archive {
    file  = "%[4]s"
    strip = 1
  }
}

package_source "built" {
  source {
    url            = "%[1]s/mesos-1.11.0.tar.gz"
    sha256         = "%[5]s"
    builders       = [host.h3]
    configure      = ["--enable-ssl", "--enable-libevent"]
    jobs           = 2
    check          = true
    prefix         = "/opt/mesos-built"
    build_packages = ["gcc", "libc6-dev", "make"]
    run_packages   = ["libc6"]
  }
}

package_source "yum" {
  family = "apache"
  yum {
    baseurl = "file:///srv/repo"
  }
}

zookeeper "main" {
  hosts = host.h1
  heap  = "128MB"
}

mesos "inst" {
  version   = "1.11.0"
  source    = package_source.apt
  zookeeper = zookeeper.main

  masters {
    hosts = host.h1
  }
  agents "deb" {
    source   = package_source.deb
    hosts    = host.h2
    launcher = "posix"
  }
  agents "archive" {
    source   = package_source.archive
    hosts    = host.h3
    launcher = "posix"
  }
  agents "built" {
    source   = package_source.built
    hosts    = host.h4
    launcher = "posix"
  }
  agents "yum" {
    source   = package_source.yum
    hosts    = host.h5
    launcher = "posix"
  }
  rollout {
    max_unavailable = "100%%"
  }
}
`

// hideApt makes a Debian host look like one of the rpm family, with a package repository on its
// own disk.
const hideApt = `mkdir -p /srv/repo /etc/yum.repos.d /etc/rpm &&
echo '%_dbpath /var/lib/rpm' >/etc/rpm/macros && rpm --initdb &&
mv /root/mesos.rpm /srv/repo/ && createrepo_c -q /srv/repo &&
for p in apt-get apt apt-cache dpkg dpkg-query; do mv /usr/bin/$p /usr/bin/$p.hidden; done`

func TestAcceptanceInstallMethods(t *testing.T) {
	inTurn(t)
	dir := t.TempDir()
	deb, err := corePackage()
	if err != nil {
		t.Fatal(err)
	}
	tarball, err := coreArchive()
	if err != nil {
		t.Fatal(err)
	}
	rpm, err := standin.BuildRPM(t.Context(), standin.Options{Version: coreVersion, OutDir: filepath.Dir(deb)})
	if err != nil {
		t.Fatal(err)
	}
	key := aptRepository(t, filepath.Join(dir, "apt"), deb)
	copyFile(t, deb, filepath.Join(dir, filepath.Base(deb)))
	project(t, filepath.Join(dir, "mesos-1.11.0.tar.gz"))

	s := newLab(t, "inst", javaBase, "h1", "h2", "h3", "h4", "h5")
	url := serve(t, s, dir)
	send(t, s, "h5", rpm, "/root/mesos.rpm")
	on(t, s, "h5", hideApt)
	// This file has the same repository with other options, and sorts after the file of
	// package_source.apt: with both, apt would read neither.
	on(t, s, "h1", "echo 'deb [trusted=yes] "+url+"/apt ./' >/etc/apt/sources.list.d/mesosphere.list")
	bare := map[string]string{}
	for _, h := range s.Hosts {
		bare[h.Name] = snapshot(t, s, h.Name, false)
	}
	d := at(t, map[string]string{
		"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "key.asc": key,
		"main.cf.hcl": fmt.Sprintf(installHCL, url, filepath.Base(deb), digest(t, deb), tarball, digest(t, filepath.Join(dir, "mesos-1.11.0.tar.gz"))),
	})
	must(t, d, 0, "apply", "-auto-approve")
	m := leader(t, s, "h1")
	wantAgents(t, s, m, "h2", "h3", "h4", "h5")
	on(t, s, "h1", "apt-get update")
	for _, c := range []struct{ host, script, want string }{
		{"h1", "apt-cache policy mesos; cat /etc/apt/preferences.d/clusterform-apt.pref", `\*\*\* 1\.11\.0-2\.0\.1 1001.*/apt \./ Packages.*Pin-Priority: 1001`},
		{"h1", "systemctl is-enabled mesos-master mesos-slave || :; systemctl is-active mesos-slave || :", "^enabled\ndisabled\ninactive"},
		{"h2", "dpkg -s mesos; tr '\\0' '\\n' </proc/$(systemctl show -p MainPID --value mesos-slave)/cmdline", "install ok installed.*/usr/sbin/mesos-"},
		{"h3", "ls -l /proc/$(systemctl show -p MainPID --value mesos-slave)/exe", "/opt/mesos/sbin/mesos-agent"},
		{"h3", "ls /var/lib/clusterform-builds/*; ls /opt", `debian-12-amd64.tar.gz\n.*sha256\n`},
		{"h4", "ls -l /proc/$(systemctl show -p MainPID --value mesos-slave)/exe; /opt/mesos-built/bin/hello; ls /var/lib/clusterform-builds 2>&1 || :", "/opt/mesos-built/sbin/mesos-agent\nbuilt with --enable-ssl --enable-libevent.*No such file"},
		{"h5", "rpm -q mesos; ls /etc/mesos-agent; systemctl is-active mesos-slave", "mesos-1.11.0-2.0.1.*hostname.*active"},
	} {
		want(t, on(t, s, c.host, c.script), c.want)
	}
	if strings.Contains(on(t, s, "h3", "ls /opt"), "built") {
		t.Error("the builder has what only others shall have")
	}
	must(t, d, 0, "plan", "-detailed-exitcode")
	must(t, d, 0, "drift")
	want(t, adoptable(t, s, "inst"), `prefix = "/opt/mesos"`, `prefix = "/opt/mesos-built"`)

	t.Run("another build replaces the first", func(t *testing.T) {
		back := edit(t, d, "main.cf.hcl", `["--enable-ssl", "--enable-libevent"]`, `["--enable-ssl"]`)
		defer back()
		r := must(t, d, 0, "apply", "-auto-approve")
		want(t, r.Stdout, `package_source\.built\.build`)
		want(t, on(t, s, "h4", "/opt/mesos-built/bin/hello"), "^built with --enable-ssl\n")
		if n := strings.Count(on(t, s, "h3", "ls -d /var/lib/clusterform-builds/*"), "\n"); n != 1 {
			t.Errorf("%d builds are kept", n)
		}
		wantAgents(t, s, m, "h2", "h3", "h4", "h5")
	})
	t.Run("the wrong family is refused", func(t *testing.T) {
		defer edit(t, d, "main.cf.hcl", `family = "apache"`, `family = "mesosphere"`)()
		r := must(t, d, 1, "plan")
		want(t, r.Stdout+r.Stderr, "start wrapper on this host", `family = "apache"`)
	})
	t.Run("a local package tells its family", func(t *testing.T) {
		defer os.Remove(filepath.Join(d.Path, "rpm.cf.hcl"))
		text := fmt.Sprintf("package_source \"local\" {\n  rpm {\n    file = %q\n  }\n}\n", rpm)
		write(t, d, "rpm.cf.hcl", text)
		must(t, d, 0, "validate")
		write(t, d, "rpm.cf.hcl", strings.Replace(text, "rpm {", "family = \"mesosphere\"\n  rpm {", 1))
		r := must(t, d, 1, "validate")
		want(t, r.Stdout+r.Stderr, "Another family of packages", `Remove family`)
	})
	t.Run("a build that fails says why", func(t *testing.T) {
		defer edit(t, d, "main.cf.hcl", `["--enable-ssl", "--enable-libevent"]`, `["--enable-teeth"]`)()
		r := must(t, d, 1, "apply", "-auto-approve")
		want(t, r.Stdout+r.Stderr, "configure built", "no teeth here", "changes that depend on this one were not started")
		want(t, on(t, s, "h4", "/opt/mesos-built/bin/hello"), "^built with --enable-ssl\n")
	})

	r := must(t, d, 0, "destroy", "-auto-approve")
	for h, before := range bare {
		diff := difference(before, snapshot(t, s, h, false))
		if diff = installTraces.ReplaceAllString(diff, ""); strings.TrimSpace(diff) != "" {
			t.Errorf("destroy left traces on %s:\n%s\n%s", h, diff, r)
		}
	}
}

// installTraces matches what package managers leave behind: certificates that Java's package
// writes late, dnf's history, and directories that the rpm doesn't own.
var installTraces = regexp.MustCompile(`(?m)^. /(var/lib/ca-certificates-java/|var/lib/dnf/|usr/lib/mesos |etc/mesos-(master|slave) d ).*$`)

func digest(t *testing.T, file string) string {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

func copyFile(t *testing.T, from, to string) {
	t.Helper()
	b, err := os.ReadFile(from)
	if err == nil {
		err = os.WriteFile(to, b, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// send copies a file to a host without clusterform.
func send(t *testing.T, s *lab.State, host, from, to string) {
	t.Helper()
	f, err := os.Open(from)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	argv, err := s.SSH("root@"+host, "cat >"+to)
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
	cmd.Stdin = f
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// serve offers a directory to the hosts of a lab over HTTP.
func serve(t *testing.T, s *lab.State, dir string) string {
	t.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort(s.Gateway.String(), "0"))
	if err != nil {
		t.Fatal(err)
	}
	srv := &http.Server{Handler: http.FileServer(http.Dir(dir)), ReadHeaderTimeout: 10 * time.Second}
	go srv.Serve(l)
	t.Cleanup(func() { srv.Close() })
	return "http://" + l.Addr().String()
}

// aptRepository makes a flat repository of packages. It signs it with a new key, which it
// returns.
func aptRepository(t *testing.T, dir string, debs ...string) (key string) {
	t.Helper()
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	packages := ""
	for _, deb := range debs {
		copyFile(t, deb, filepath.Join(dir, filepath.Base(deb)))
		control, err := exec.CommandContext(t.Context(), "dpkg-deb", "-f", deb).Output()
		if err != nil {
			t.Fatal(err)
		}
		st, err := os.Stat(deb)
		if err != nil {
			t.Fatal(err)
		}
		packages += fmt.Sprintf("%s\nFilename: ./%s\nSize: %d\nSHA256: %s\n\n", strings.TrimSpace(string(control)), filepath.Base(deb), st.Size(), digest(t, deb))
	}
	sum := sha256.Sum256([]byte(packages))
	release := fmt.Sprintf("Origin: clusterform\nDate: %s\nSHA256:\n %s %d Packages\n", time.Now().UTC().Format(time.RFC1123), hex.EncodeToString(sum[:]), len(packages))
	e, err := openpgp.NewEntity("a repository for a test", "", "test@example.com", nil)
	if err != nil {
		t.Fatal(err)
	}
	var public, signed bytes.Buffer
	a, err := armor.Encode(&public, openpgp.PublicKeyType, nil)
	if err == nil {
		err = e.Serialize(a)
	}
	if err == nil {
		err = a.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	w, err := clearsign.Encode(&signed, e.PrivateKey, nil)
	if err == nil {
		_, err = w.Write([]byte(release))
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"Packages": packages, "InRelease": signed.String()} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return public.String() + "\n"
}

// project writes a source archive like that of a release: a configure script that needs a
// compiler and knows its options, a Makefile with the usual targets, a program in C, and the
// doubles of the core.
func project(t *testing.T, out string) {
	t.Helper()
	bin := t.TempDir()
	if err := standin.Binaries(t.Context(), standin.Options{Version: "1.11.0"}, bin); err != nil {
		t.Fatal(err)
	}
	files := map[string]string{
		"configure": `#!/bin/sh
src=$(cd "$(dirname "$0")" && pwd)
prefix=/usr/local options=
for a; do
  case $a in
  --prefix=*) prefix=${a#*=} ;;
  --enable-ssl | --enable-libevent) options="$options $a" ;;
  *) echo "configure: there are no teeth here: $a" >&2; exit 1 ;;
  esac
done
echo "checking for gcc... $(command -v gcc)"
command -v gcc >/dev/null || exit 1
sed -e "s|@src@|$src|g" -e "s|@prefix@|$prefix|" -e "s|@options@|$options|" "$src/Makefile.in" >Makefile
`,
		"Makefile.in": `prefix = @prefix@
all: hello
hello: @src@/hello.c
	gcc -O -DOPTIONS='"@options@"' -o $@ @src@/hello.c
check: all
	./hello | grep built
install: all
	mkdir -p $(DESTDIR)$(prefix)/bin $(DESTDIR)$(prefix)/sbin
	cp hello $(DESTDIR)$(prefix)/bin/
	cp @src@/mesos-master @src@/mesos-agent $(DESTDIR)$(prefix)/sbin/
	ln -sf mesos-agent $(DESTDIR)$(prefix)/sbin/mesos-slave
`,
		"hello.c": "#include <stdio.h>\nint main(void) { puts(\"built with\" OPTIONS); return 0; }\n",
	}
	for _, n := range []string{"mesos-master", "mesos-agent"} {
		b, err := os.ReadFile(filepath.Join(bin, n))
		if err != nil {
			t.Fatal(err)
		}
		files[n] = string(b)
	}
	f, err := os.Create(out)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z := gzip.NewWriter(f)
	w := tar.NewWriter(z)
	for n, text := range files {
		if err := w.WriteHeader(&tar.Header{Name: "mesos-1.11.0/" + n, Mode: 0o755, Size: int64(len(text)), ModTime: time.Now()}); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write([]byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
}
