package apps

import (
	"strconv"

	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/providers/app"
)

// terms name the attributes behind the fields of a definition; translate.go goes the other way.
var terms = []app.Term{
	app.Means(`cmd|args`, "command", nil),
	app.Means(`mem`, "memory", providers.InMegabytes),
	app.Means(`disk`, "disk", providers.InMegabytes),
	app.Means(`container\.docker\.image`, "image", nil),
	app.Means(`healthChecks`, "health", nil),
	app.Means(`healthChecks\[0\]\.path`, "health.http", nil),
	app.Means(`healthChecks\[0\]\.command\.value`, "health.command", nil),
	app.Means(`healthChecks\[0\]\.(interval|timeout)Seconds`, "health.$1", app.Seconds),
	app.Means(`healthChecks\[0\]\.gracePeriodSeconds`, "health.grace", app.Seconds),
	app.Means(`healthChecks\[0\]\.maxConsecutiveFailures`, "health.failures", nil),
	app.Means(`portDefinitions|container\.portMappings`, "port", nil),
	app.Means(`portDefinitions(\[\d+\])\.port`, "port$1.host", nil).With("requirePorts"),
	app.Means(`container\.portMappings(\[\d+\])\.(host|container)Port`, "port$1.$2", nil),
	app.Means(`container\.volumes`, "volume", nil),
	app.Means(`upgradeStrategy\.(maximumOverCapacity|minimumHealthCapacity)`, "overlap", isPositive).IfWritten(),
	app.Means(`requirePorts`, app.Generated, nil),
	app.Means(`labels\.traefik\.(enable|http\.routers\.[^.]+\.(rule|service)|http\.services\.[^.]+\.loadbalancer\..*)`,
		app.Generated, nil),
}

func isPositive(share string) string { return strconv.FormatBool(share != "0") }
