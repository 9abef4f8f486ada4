package workloads

import (
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// terms name the attributes behind the fields of a pod, as short writes them.
var terms = slices.Concat(probeTerms(), []app.Term{
	app.Means(`args|command`, "command", app.CommandLine("/bin/sh", "-c")),
	app.Means(`metadata\.annotations\.(.*)`, "labels.$1", nil).IfWritten(),
	app.Means(`ports(\[[^\]]*\])\.(host|container)Port`, "port$1.$2", nil),
	app.Means(`resources\.requests\.memory`, "memory", inUnits),
	app.Means(`resources\.limits\.memory`, "kubernetes.memory_limit", inUnits).Following("resources.requests.memory"),
	app.Means(`resources\.requests\.cpu`, "cpus", cores),
	app.Means(`startupProbe\.failureThreshold`, "health: checks within grace", nil),
	app.Means(`\w+Probe\.successThreshold|startupProbe\.periodSeconds`, app.Generated, nil),
	app.Means(`schedule`, "schedule.cron", nil),
	app.Means(`timeZone`, "schedule.timezone", nil),
	app.Means(`suspend`, "schedule.enabled", is("false")),
	app.Means(`startingDeadlineSeconds`, "schedule.starting_deadline", app.Seconds),
	app.NewObject(`Ingress|Route|Role|Service`),
})

// probeTerms are those of health checks. The readiness probe follows the liveness probe, unless it has a block.
func probeTerms() (all []app.Term) {
	for _, row := range []struct {
		field, attribute string
		unit             func(string) string
		// probes are those that health sets, other than the readiness probe.
		probes string
	}{
		{`httpGet\.path`, "http", nil, "liveness|startup"},
		{`(?:httpGet|tcpSocket)\.port`, "port", nil, "liveness|startup"},
		{`httpGet\.scheme`, "tls", is("HTTPS"), "liveness|startup"},
		{`exec\.command`, "command", app.CommandLine("/bin/sh", "-c"), "liveness|startup"},
		{`timeoutSeconds`, "timeout", app.Seconds, "liveness|startup"},
		{`periodSeconds`, "interval", app.Seconds, "liveness"},
		{`failureThreshold`, "failures", nil, "liveness"},
	} {
		ready := app.Means(`readinessProbe\.(`+row.field+`)`, "kubernetes.readiness."+row.attribute, row.unit)
		all = append(all, ready.Following("livenessProbe.$1"),
			app.Means(`(`+row.probes+`)Probe\.`+row.field, "health."+row.attribute, row.unit))
	}
	return all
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
