package table

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The labels of Traefik make no routes here. They only limit the routes of their app.

const (
	traefikPrefix = "traefik."
	traefikEnable = "traefik.enable"
	traefikIndex  = "traefik.portIndex"
	traefikRule   = "traefik.frontend.rule"
)

// The rules of Traefik 1 and 2 that a route block can express: a host, and optionally a path.
var (
	TraefikRule1 = regexp.MustCompile(`^Host: *([a-zA-Z0-9.-]+)(?: *; *PathPrefix: *(/[^\s,;{]*))?$`)
	TraefikRule2 = regexp.MustCompile("^Host\\(`([a-zA-Z0-9.-]+)`\\)(?: *&& *PathPrefix\\(`(/[^\\s`]*)`\\))?$")
)

func traefikNames(patterns ...string) *regexp.Regexp {
	return regexp.MustCompile(`(?i)^traefik\.(` + strings.Join(patterns, "|") + `)$`)
}

var (
	traefikRouter = traefikNames(`http\.routers\.[^.]+\.rule`)
	traefikSticky = traefikNames(`backend\.loadbalancer\.(sticky|stickiness)`,
		`http\.services\.[^.]+\.loadbalancer\.sticky(\.cookie)?`)
	// traefikHarmless say how Traefik finds, checks and chooses tasks. Entry points, tags and middlewares
	// aren't among them: they refer to settings of Traefik that may restrict access.
	traefikHarmless = traefikNames(
		`enable|port|portIndex|weight|ipAddressIdx|marathon\.ipAddressIdx|(docker|swarm)\.(network|lbswarm)`,
		`backend|backend\.(healthcheck|loadbalancer)\..+|frontend\.(priority|passHostHeader)`,
		`http\.routers\.[^.]+\.(service|priority)`,
		`http\.services\.[^.]+\.loadbalancer\.(server\.port|passHostHeader|(healthcheck|sticky)\..+)`)
)

// AsksTraefik reports whether a label switches Traefik on or off for its app, or has a rule for it.
func AsksTraefik(label string) bool {
	return label == traefikEnable ||
		strings.HasPrefix(strings.ToLower(label), traefikPrefix) && strings.HasSuffix(label, ".rule")
}

// readTraefik follows readHAProxy. An unknown label counts for all ports of its app.
func (l *Labels) readTraefik(all map[string]string, index int) {
	if value, set := all[traefikEnable]; set && !yes(value) && value != "1" {
		if !l.AsksForRoute() { // otherwise it only chooses between the two proxies
			l.DisabledBy = traefikEnable
			l.Used = append(l.Used, traefikEnable)
		}
		return
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		value := strings.TrimSpace(all[name])
		switch {
		case name == traefikRule && TraefikRule1.MatchString(value):
			path := TraefikRule1.FindStringSubmatch(value)[2]
			if path != "" && cmp.Or(all[traefikIndex], "0") == strconv.Itoa(index) {
				l.traefikPaths = []string{path}
				l.Used = append(l.Used, name)
			}
		case name == traefikIndex && l.traefikPaths != nil:
			l.Used = append(l.Used, name)
		case traefikSticky.MatchString(name):
			l.Sticky = l.Sticky || yes(value)
			l.Used = append(l.Used, name)
		case traefikHarmless.MatchString(name), traefikRouter.MatchString(name) && TraefikRule2.MatchString(value):
		default:
			l.Unknown = append(l.Unknown, name)
		}
	}
}
