package workloads

import (
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// terms name the attributes behind the fields of a pod, as short writes them.
var terms = []app.Term{
	app.Means(`args`, "command", nil),
	app.Means(`resources\.(requests|limits)\.memory`, "memory", inUnits),
	app.Means(`resources\.requests\.cpu`, "cpus", cores),
	app.Means(`(liveness|readiness|startup)Probe\.httpGet\.path`, "health.http", nil),
	app.Means(`(liveness|readiness)Probe\.periodSeconds`, "health.interval", app.Seconds),
	app.Means(`(liveness|readiness|startup)Probe\.timeoutSeconds`, "health.timeout", app.Seconds),
	app.Means(`livenessProbe\.failureThreshold`, "health.failures", nil),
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
