package workloads

import (
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// terms name the attributes behind the fields of a pod, as short writes them.
var terms = []app.Term{
	app.Means(`args|command`, "command", app.CommandLine("/bin/sh", "-c")),
	app.Means(`metadata\.annotations\.(.*)`, "labels.$1", nil).IfWritten(),
	app.Means(`ports(\[[^\]]*\])\.(host|container)Port`, "port$1.$2", nil),
	app.Means(`resources\.(requests|limits)\.memory`, "memory", inUnits),
	app.Means(`resources\.requests\.cpu`, "cpus", cores),
	app.Means(`(liveness|readiness|startup)Probe\.httpGet\.path`, "health.http", nil),
	app.Means(`(liveness|readiness)Probe\.periodSeconds`, "health.interval", app.Seconds),
	app.Means(`(liveness|readiness|startup)Probe\.timeoutSeconds`, "health.timeout", app.Seconds),
	app.Means(`livenessProbe\.failureThreshold`, "health.failures", nil),
	app.Means(`(liveness|readiness|startup)Probe\.(httpGet|tcpSocket)\.port`, "health.port", nil),
	app.Means(`(liveness|readiness|startup)Probe\.httpGet\.scheme`, "health.tls", is("HTTPS")),
	app.Means(`(liveness|readiness|startup)Probe\.exec\.command`, "health.command", app.CommandLine("/bin/sh", "-c")),
	app.Means(`readinessProbe\.failureThreshold`, "health.failures", nil),
	app.Means(`startupProbe\.failureThreshold`, "health: checks within grace", nil),
	app.Means(`\w+Probe\.successThreshold|startupProbe\.periodSeconds`, app.Generated, nil),
	app.Means(`schedule`, "schedule.cron", nil),
	app.Means(`timeZone`, "schedule.timezone", nil),
	app.Means(`suspend`, "schedule.enabled", is("false")),
	app.Means(`startingDeadlineSeconds`, "schedule.starting_deadline", app.Seconds),
}

// is returns the Unit of a switch that is on if its field has a value.
func is(on string) func(string) string {
	return func(value string) string { return strconv.FormatBool(value == on) }
}

// inUnits writes a quantity such as 64Mi. Other suffixes have other bases, and stay.
func inUnits(quantity string) string {
	if z, err := providers.ParseSize(quantity + "B"); err == nil && strings.HasSuffix(quantity, "i") {
		return z.Written()
	}
	return quantity
}

// cores writes a quantity such as 100m.
func cores(quantity string) string {
	if milli, err := strconv.Atoi(strings.TrimSuffix(quantity, "m")); err == nil && strings.HasSuffix(quantity, "m") {
		return strconv.FormatFloat(float64(milli)/1000, 'f', -1, 64)
	}
	return quantity
}
