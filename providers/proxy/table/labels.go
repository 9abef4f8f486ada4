package table

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/clusterform/clusterform/providers/proxy/feed"
)

// LabelPrefix begins the labels of marathon-lb.
const LabelPrefix = "HAPROXY_"

// portLabels are the labels HAPROXY_n_NAME that have an effect, where n is the index of a port
// (config.py of marathon-lb). The others hold pieces of HAProxy's configuration, which no app may
// write here, or belong to its script for blue-green deployments.
var portLabels = map[string]func(r *Route, value string){
	"GROUP":   func(*Route, string) {}, // Labelled reads these two first
	"ENABLED": func(*Route, string) {},
	"VHOST":   func(r *Route, v string) { r.Hosts = list(strings.ToLower(v)) },
	"PATH": func(r *Route, v string) {
		v, r.IgnoreCase = strings.CutPrefix(v, "-i ")
		r.Paths = strings.Fields(v)
	},
	"PORT":                        func(r *Route, v string) { r.Listen = number(v) },
	"MODE":                        func(r *Route, v string) { r.TCP = strings.EqualFold(v, "tcp") },
	"BIND_ADDR":                   func(r *Route, v string) { r.Bind = strings.TrimPrefix(v, "*") },
	"SSL_CERT":                    func(r *Route, v string) { r.TLS = true },
	"BALANCE":                     func(r *Route, v string) { r.Balance = v },
	"STICKY":                      func(r *Route, v string) { r.Sticky = yes(v) },
	"REDIRECT_TO_HTTPS":           func(r *Route, v string) { r.HTTPSOnly = yes(v) },
	"USE_HSTS":                    func(r *Route, v string) { r.HSTS = yes(v) },
	"AUTH":                        func(r *Route, v string) { r.Login = strings.Split(v, ":") },
	"BACKEND_WEIGHT":              func(r *Route, v string) { r.Priority, _ = strconv.Atoi(v) },
	"BACKEND_NETWORK_ALLOWED_ACL": func(r *Route, v string) { r.Allow = strings.Fields(v) },
	"HTTP_BACKEND_PROXYPASS_PATH": func(r *Route, v string) { r.Strip = v },
	"HTTP_BACKEND_REDIR":          func(r *Route, v string) { r.Root = v },
}

func yes(v string) bool {
	return slices.Contains([]string{"true", "t", "yes", "y"}, strings.ToLower(v))
}

func list(v string) []string {
	return strings.FieldsFunc(v, func(c rune) bool { return c == ',' || c == ' ' })
}

// number returns -1, which is no port, for a text that isn't a number.
func number(v string) int {
	n, err := strconv.Atoi(v)
	if err != nil {
		return -1
	}
	return n
}

// Labelled returns the routes that marathon-lb would make for an app, if it had the proxy's groups.
// A port with an invalid label gets no route: the label may be the one that protects it. Each
// problem is a sentence without a subject.
func (s Settings) Labelled(platform string, a feed.App) (routes []Route, problems []string) {
	served, known := false, map[string]bool{LabelPrefix + "GROUP": true}
	for i, p := range a.Ports {
		prefix := fmt.Sprintf("%s%d_", LabelPrefix, i)
		for name := range portLabels {
			if _, set := a.Labels[prefix+name]; set {
				known[prefix+name] = true
			}
		}
		groups, set := a.Labels[prefix+"GROUP"]
		if !set {
			groups = a.Labels[LabelPrefix+"GROUP"]
		}
		if enabled, set := a.Labels[prefix+"ENABLED"]; !s.InGroup(list(groups)) || set && !yes(enabled) {
			continue
		}
		served = true
		r := Route{Listen: p.Service, TCP: a.Labels[prefix+"VHOST"] == "",
			Backends: []Backend{{Platform: platform, App: a.Name, Index: i, Share: 100}}}
		for name, apply := range portLabels {
			if v, set := a.Labels[prefix+name]; set {
				apply(&r, v)
			}
		}
		if r.Listen == 0 && len(r.Hosts) == 0 {
			continue
		} else if err := r.Check(); err != nil {
			problems = append(problems, fmt.Sprintf("has no route to its port %d: in its labels, %v", i, err))
		} else {
			routes = append(routes, r)
		}
	}
	ignored := slices.DeleteFunc(slices.Sorted(maps.Keys(a.Labels)), func(name string) bool {
		return known[name] || !strings.HasPrefix(name, LabelPrefix)
	})
	if served && len(ignored) > 0 {
		problems = append(problems, fmt.Sprintf("has labels that the proxy ignores: %q", ignored))
	}
	return routes, problems
}
