package view

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
)

// gauges are the facts that have a metric, by kind of report and name of the fact. Users' alerts
// depend on these names, and docs/operate/monitoring.md lists them. Metrics have base units: per is how
// many units of the fact make one.
var gauges = []struct {
	kind, fact, metric, help string
	per                      float64
}{
	{"certificate", "not_after", "certificate_expiry_timestamp_seconds", "End of the certificate.", 1},
	{"host", "disk_used_percent", "host_disk_used_ratio", "Usage of the fullest file system.", 100},
	{"host", "clock_offset_seconds", "host_clock_offset_seconds", "Offset of the host's clock.", 1},
	{"ZooKeeper database", "size_bytes", "zookeeper_data_bytes", "Size of the server's data.", 1},
	{"ZooKeeper database", "heap_bytes", "zookeeper_heap_bytes", "Declared heap of the server.", 1},
	{"ZooKeeper database", "files_bytes", "zookeeper_files_bytes", "Size of snapshots and logs.", 1},
	{"ZooKeeper database", "disk_free_bytes", "zookeeper_disk_free_bytes", "Free space for snapshots and logs.", 1},
	{"app", "running", "app_running_tasks", "Running tasks of the app.", 1},
	{"app", "ready", "app_ready_tasks", "Running tasks of the app that pass their health checks.", 1},
	{"app", "recent_failures", "app_recent_failures", "Tasks of the app that failed in the last hour.", 1},
	{"app", "age_seconds", "app_youngest_task_age_seconds", "Age of the app's youngest task.", 1},
}

// exposition collects gauges. Prometheus rejects a text that has a series twice, or the series of
// one metric in several places.
type exposition struct {
	help   map[string]string
	series map[string]map[string]float64 // by metric, then by labels
}

func (e exposition) of(metric, help string) map[string]float64 {
	if e.series[metric] == nil {
		e.help[metric], e.series[metric] = help, map[string]float64{}
	}
	return e.series[metric]
}

// Metrics returns reports in the text format of Prometheus, without secrets.
func (s *Stream) Metrics(configuration string, list []plan.Report, now time.Time) string {
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`)
	label := func(name, value string) string {
		return name + `="` + escape.Replace(strings.ToValidUTF8(s.Secrets.Redact(value), "?")) + `"`
	}
	e, own := exposition{map[string]string{}, map[string]map[string]float64{}}, label("configuration", configuration)
	e.of("status_timestamp_seconds", "Time of the status.")[own] = float64(now.Unix())
	for _, r := range list {
		if r.Kind == "last change" { // its name is its time
			e.of("last_change_timestamp_seconds", "Time of the last change.")[own], _ = gaugeValue(r.Name)
			continue
		}
		thing := own + "," + label("host", r.Host) + "," + label("name", r.Name)
		kind := thing + "," + label("kind", r.Kind)
		e.of("problems", "Problems that status shows.")[kind] += float64(len(r.Findings))
		if r.Unknown || isUnknown(r) {
			e.of("unknown", "1 if its host or platform can't be read.")[kind] = 1
			continue
		}
		for _, g := range gauges {
			for _, f := range r.Facts {
				if g.kind != r.Kind || g.fact != f.Name {
					continue
				}
				if v, ok := gaugeValue(f.Value); ok {
					e.of(g.metric, g.help)[thing] = v / g.per
				}
			}
		}
	}
	var b strings.Builder
	for _, metric := range slices.Sorted(maps.Keys(e.series)) {
		fmt.Fprintf(&b, "# HELP clusterform_%s %s\n# TYPE clusterform_%[1]s gauge\n", metric, e.help[metric])
		for _, labels := range slices.Sorted(maps.Keys(e.series[metric])) {
			value := strconv.FormatFloat(e.series[metric][labels], 'f', -1, 64)
			fmt.Fprintf(&b, "clusterform_%s{%s} %s\n", metric, labels, value)
		}
	}
	return b.String()
}

// gaugeValue is the value of a fact as a number. A time becomes seconds since 1970.
func gaugeValue(value any) (float64, bool) {
	text := fmt.Sprint(value)
	if at, err := time.Parse(time.RFC3339, text); err == nil {
		return float64(at.Unix()), true
	}
	v, err := strconv.ParseFloat(text, 64)
	return v, err == nil
}
