//go:build acceptance

package acceptance

import (
	"archive/tar"
	"compress/gzip"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/lab"
)

// monitoringHCL sends a master's metrics to Graphite and an agent's to Debian's node exporter.
// The same configuration installs the exporter and carbon.
const monitoringHCL = `
package_source "mesos" {
  deb { file = %q }
}

mesos "dev" {
  version    = "1.11.0"
  source     = package_source.mesos
  standalone = true

  masters { hosts = host.m }

  agents "all" {
    hosts    = host.a
    launcher = "posix"
  }
}

module "graphite" {
  source          = "clusterform://monitoring"
  method          = "graphite"
  masters         = [host.m]
  interval        = 2
  graphite_host   = host.g.address
  diamond_archive = { url = "%s/diamond.tar.gz", sha256 = %q }
}

module "prometheus" {
  source   = "clusterform://monitoring"
  method   = "textfile"
  agents   = [host.a]
  interval = 2
}

package "exporter" {
  on   = host.a
  name = "prometheus-node-exporter"
}

service "exporter" {
  on         = host.a
  name       = "prometheus-node-exporter"
  depends_on = [package.exporter]
}

package "carbon" {
  on       = host.g
  name     = "graphite-carbon"
  no_start = true
}

file "carbon" {
  on         = host.g
  path       = "/etc/default/graphite-carbon"
  content    = "CARBON_CACHE_ENABLED=true\n"
  depends_on = [package.carbon]
}

# Carbon makes fifty files a minute unless told otherwise, and there are more metrics.
file "carbon_conf" {
  on         = host.g
  path       = "/etc/carbon/carbon.conf"
  depends_on = [package.carbon]
  content    = <<-EOT
    [cache]
    STORAGE_DIR = /var/lib/graphite/
    CONF_DIR = /etc/carbon/
    LOG_DIR = /var/log/carbon/
    PID_DIR = /var/run/
    LOCAL_DATA_DIR = /var/lib/graphite/whisper/
    USER = _graphite
    MAX_CREATES_PER_MINUTE = inf
    MAX_UPDATES_PER_SECOND = 500
  EOT
}

service "carbon" {
  on         = host.g
  name       = "carbon-cache"
  restart_on = [file.carbon, file.carbon_conf]
}
`

// diamondDouble replaces Diamond, which needs Python 2. It reads the same settings, asks the
// same address, and sends the same metrics as Diamond's collector for Mesos.
const diamondDouble = `#!/bin/bash
set -eu
for a; do case $a in --configfile=*) conf=${a#*=} ;; esac; done
of() { sed -n "s|^ *$2 *= *||p" "$1" | head -n 1; }
[ -d "$(of "$conf" collectors_path)" ] || { echo "there are no collectors" >&2; exit 1; }
[ "$(of "$conf" handlers)" = diamond.handler.graphite.GraphiteHandler ]
mesos=$(of "$conf" collectors_config_path)/MesosCollector.conf
graphite=$(of "$conf" handlers_config_path)/GraphiteHandler.conf
[ "$(of "$mesos" enabled)" = True ]
[ "$(of "$graphite" proto)" = tcp ]
prefix=$(of "$conf" path_prefix).$(hostname).$(of "$mesos" path)
while :; do
	now=$(date +%s)
	if body=$(curl -fsS "http://$(of "$mesos" host):$(of "$mesos" port)/metrics/snapshot"); then
		exec 3>"/dev/tcp/$(of "$graphite" host)/$(of "$graphite" port)" &&
			printf '%s\n' "$body" | tr -d '{} "\\' | tr ',' '\n' | sed -n "s|^\([^:]*\):\(.*\)|$prefix.\1 \2 $now|p" | tr / . >&3
		exec 3>&-
	fi
	sleep "$(of "$conf" interval)"
done
`

// TestAcceptanceMonitoring checks that the metrics of the daemons arrive in Debian's carbon and
// in the answers of Debian's node exporter.
func TestAcceptanceMonitoring(t *testing.T) {
	inTurn(t)
	dir := t.TempDir()
	deb, err := corePackage()
	if err != nil {
		t.Fatal(err)
	}
	diamond := filepath.Join(dir, "diamond.tar.gz")
	packFiles(t, diamond, map[string]string{"bin/diamond": diamondDouble, "share/diamond/collectors/mesos/mesos.py": "# stands for the collector\n"})
	s := newLab(t, "accmon", smallBase, "m", "a", "g")
	bare := map[string]string{}
	// The host of carbon isn't compared, because Debian's package leaves files there.
	for _, h := range []string{"m", "a"} {
		bare[h] = snapshot(t, s, h, false)
	}
	d := at(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": fmt.Sprintf(monitoringHCL, deb, serve(t, s, dir), digest(t, diamond))})
	must(t, d, 0, "apply", "-auto-approve")
	must(t, d, 0, "plan", "-detailed-exitcode")

	scrape := "curl -s http://" + address(t, s, "a") + ":9100/metrics"
	until(t, s, "a", scrape+` | grep '^mesos_slave_registered{daemon="agent"} 1'`)
	want(t, on(t, s, "a", scrape), `mesos_up\{daemon="agent"\} 1\n`, `mesos_slave_cpus_total\{daemon="agent"\}`, `node_textfile_scrape_error 0\n`,
		`node_textfile_mtime_seconds\{file="[^"]*/mesos_agent.prom"\}`)

	wsp := "/var/lib/graphite/whisper/servers/m/mesos/master/elected.wsp"
	want(t, until(t, s, "g", "whisper-fetch --pretty --drop=nulls "+wsp+" | grep -w 1.000000"), "1.000000")
	want(t, on(t, s, "g", "ls /var/lib/graphite/whisper/servers/m/mesos/master | wc -l"), `^[1-9]\d+`)

	t.Run("an agent that is down", func(t *testing.T) {
		on(t, s, "a", "systemctl stop mesos-slave")
		until(t, s, "a", scrape+` | grep '^mesos_up{daemon="agent"} 0'`)
		on(t, s, "a", "systemctl start mesos-slave")
		until(t, s, "a", scrape+` | grep '^mesos_up{daemon="agent"} 1'`)
	})

	r := must(t, d, 0, "destroy", "-auto-approve")
	for h, before := range bare {
		if diff := difference(before, snapshot(t, s, h, false)); diff != "" {
			t.Errorf("destroy left traces on %s:\n%s\n%s", h, diff, r)
		}
	}
}

// packFiles makes an archive of programs and other files.
func packFiles(t *testing.T, file string, files map[string]string) {
	t.Helper()
	f, err := os.Create(file)
	if err != nil {
		t.Fatal(err)
	}
	z := gzip.NewWriter(f)
	w := tar.NewWriter(z)
	for name, text := range files {
		if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(text))}); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write([]byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []func() error{w.Close, z.Close, f.Close} {
		if err := c(); err != nil {
			t.Fatal(err)
		}
	}
}
