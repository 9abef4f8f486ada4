//go:build acceptance

package modules

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness"
	"github.com/clusterform/clusterform/acceptance/harness/fixture"
	"github.com/clusterform/clusterform/acceptance/harness/mesostest"
	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/steps/lab"
)

// monitoringHCL exports the metrics of a master and an agent by all methods. The same configuration
// installs Debian's node exporter on both, and Graphite and Prometheus on a third host.
const monitoringHCL = `
package_source "mesos" {
  deb { file = %q }
}

mesos "dev" {
  open = true
  version    = %q
  source     = package_source.mesos
  standalone = true

  masters { hosts = host.m }

  agents "all" {
    hosts    = host.a
    launcher = "posix"
  }
}

module "diamond" {
  source          = "clusterform://monitoring"
  method          = "graphite"
  masters         = [host.m]
  interval        = 2
  path_prefix     = "diamond"
  graphite_host   = host.g.address
  diamond_archive = { url = "%s/diamond.tar.gz", sha256 = %q }
}

module "graphite" {
  source        = "clusterform://monitoring"
  method        = "carbon"
  masters       = [host.m]
  agents        = [host.a]
  interval      = 2
  graphite_host = host.g.address
  fetcher       = null
}

module "prometheus" {
  source   = "clusterform://monitoring"
  method   = "textfile"
  masters  = [host.m]
  agents   = [host.a]
  interval = 2
}

package "exporter" {
  on   = [host.m, host.a]
  name = "prometheus-node-exporter"
}

service "exporter" {
  on         = [host.m, host.a]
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

package "servers" {
  on         = host.g
  names      = ["graphite-web", "prometheus"]
  no_start   = true
  depends_on = [package.carbon]
}

file "graphite_web" {
  on      = host.g
  path    = "/etc/systemd/system/graphite-web.service"
  content = <<-EOT
    [Service]
    User=_graphite
    ExecStartPre=/usr/bin/graphite-manage migrate --run-syncdb
    ExecStart=/usr/bin/django-admin runserver --settings graphite.settings --noreload 127.0.0.1:8080
    TimeoutStartSec=300

    [Install]
    WantedBy=multi-user.target
  EOT
}

service "graphite-web" {
  on         = host.g
  restart_on = [package.servers, file.graphite_web]

  health {
    http    = "http://127.0.0.1:8080/version"
    timeout = "5m"
  }
}

file "prometheus" {
  on         = host.g
  path       = "/etc/prometheus/prometheus.yml"
  validate   = "promtool check config %%s"
  depends_on = [package.servers]
  content = yamlencode({
    scrape_configs = [{ job_name = "mesos", scrape_interval = "3s", static_configs = [{ targets = module.prometheus.targets }] }]
  })
}

service "prometheus" {
  on         = host.g
  restart_on = [file.prometheus]

  health {
    http    = "http://127.0.0.1:9090/-/ready"
    timeout = "5m"
  }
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

// TestAcceptanceMonitoring checks that the metrics of the daemons can be read from Debian's Graphite
// and Debian's Prometheus.
func TestAcceptanceMonitoring(t *testing.T) {
	suite.InTurn(t)
	dir := t.TempDir()
	deb, version := anyMesos(t)
	diamond := filepath.Join(dir, "diamond.tar.gz")
	packFiles(t, diamond, map[string]string{"bin/diamond": diamondDouble, "share/diamond/collectors/mesos/mesos.py": "# stands for the collector\n"})
	base := suite.SmallBase
	base.Offers = append([]string{"graphite-web", "prometheus"}, suite.Offers...)
	s := suite.NewLab(t, "accmon", base, "m", "a", "g")
	bare := map[string]string{}
	// The host of carbon isn't compared, because Debian's package leaves files there.
	for _, h := range []string{"m", "a"} {
		bare[h] = suite.Snapshot(t, s, h, false)
	}
	d := suite.NewDir(t, map[string]string{"hosts.cf.hcl": harness.HostsHCL(s, lab.UserOps, true), "main.cf.hcl": fmt.Sprintf(monitoringHCL, deb, version, fixture.ServeDir(t, s, dir), fixture.Digest(t, diamond))})
	suite.Must(t, d, 0, "apply", "-auto-approve")
	suite.Must(t, d, 0, "plan", "-detailed-exitcode")

	scrape := "curl -s http://" + suite.Address(t, s, "a") + ":9100/metrics"
	suite.Until(t, s, "a", scrape+` | grep '^mesos_slave_registered{daemon="agent"} 1'`)
	suite.Want(t, suite.On(t, s, "a", scrape), `mesos_up\{daemon="agent"\} 1\n`, `mesos_slave_cpus_total\{daemon="agent"\}`, `node_textfile_scrape_error 0\n`,
		`node_textfile_mtime_seconds\{file="[^"]*/mesos_agent.prom"\}`)

	// Both functions wait until the newest value of a query is this one.
	graphite := func(t *testing.T, target, value string) {
		t.Helper()
		eventuallyOn(t, s, "g", "curl -fsS -G -d format=raw -d noCache=1 -d from=-10min --data-urlencode 'target="+target+
			"' http://127.0.0.1:8080/render", `[|,]`+value+`\.0(,None)*\n`)
	}
	prometheus := func(t *testing.T, query, value string) {
		t.Helper()
		eventuallyOn(t, s, "g", "promtool query instant http://127.0.0.1:9090 '"+query+"'", ` => `+value+` @`)
	}
	graphite(t, "servers.m.mesos.master.elected", "1")
	graphite(t, "servers.m.mesos.master.slaves_active", "1")
	graphite(t, "servers.a.mesos.slave.registered", "1")
	graphite(t, "diamond.m.mesos.master.elected", "1")
	prometheus(t, `sum(up{job="mesos"})`, "2")
	prometheus(t, `mesos_master_slaves_active{instance="`+suite.Address(t, s, "m")+`:9100"}`, "1")
	prometheus(t, `mesos_slave_registered{instance="`+suite.Address(t, s, "a")+`:9100"}`, "1")
	prometheus(t, `sum(node_textfile_scrape_error)`, "0")

	t.Run("an agent that is down", func(t *testing.T) {
		for _, step := range []struct{ verb, up string }{{"stop", "0"}, {"start", "1"}} {
			suite.On(t, s, "a", "systemctl "+step.verb+" mesos-slave")
			prometheus(t, `mesos_up{daemon="agent"}`, step.up)
			graphite(t, "servers.a.mesos.up.agent", step.up)
		}
	})

	r := suite.Must(t, d, 0, "destroy", "-auto-approve")
	for h, before := range bare {
		if diff := suite.Difference(before, suite.Snapshot(t, s, h, false)); diff != "" {
			t.Errorf("destroy left traces on %s:\n%s\n%s", h, diff, r)
		}
	}
}

// anyMesos returns the package of the real Mesos if the suites have one, or else that of the stand-in core.
func anyMesos(t *testing.T) (file, version string) {
	t.Helper()
	real, err := suite.RealMesos()
	if err != nil {
		t.Fatal(err)
	}
	version = cmp.Or(real.Version, mesostest.Version)
	return mesostest.PackageOf(t, version), version
}

// eventuallyOn repeats a script on a host until its output matches a pattern.
func eventuallyOn(t *testing.T, s *lab.State, host, script, pattern string) {
	t.Helper()
	for end := time.Now().Add(3 * time.Minute); ; time.Sleep(2 * time.Second) {
		out, err := harness.On(t.Context(), s, host, script)
		if err == nil && regexp.MustCompile(pattern).MatchString(out) {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("%s: %q isn't found (%v) in:\n%s", script, pattern, err, out)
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
