package table

import (
	"cmp"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// Guard protects all requests for some hosts and paths, whichever route gets them. marathon-lb asks
// for a login and redirects to HTTPS before it chooses an app.
type Guard struct {
	Hosts, Paths []string
	IgnoreCase   bool
	Login        []string
	HTTPSOnly    bool
	Moved        bool // as in Route
	Closed       bool // the protection is unknown, so nobody passes
}

// sharedTemplate matches the labels that marathon-lb pastes into the front ends that all apps share.
var sharedTemplate = regexp.MustCompile(`^HAPROXY_\d+_((MAP_)?HTTPS?_FRONTEND_|BACKEND_REDIRECT_|USERLIST_)`)

// guard also holds if the port itself gets no route.
func (l Labels) guard() Guard {
	g := Guard{Hosts: l.Hosts, Paths: l.Paths, IgnoreCase: l.IgnoreCase, Login: l.Login, HTTPSOnly: l.HTTPSOnly,
		Moved: l.Moved}
	if (Route{Paths: l.Paths}).checkValues() != nil {
		g.Paths = nil
	}
	if (Route{Login: l.Login}).checkValues() != nil || slices.ContainsFunc(l.Unknown, sharedTemplate.MatchString) {
		g.Login = nil
		g.Closed = true
	}
	if l.bindsHosts {
		return Guard{Hosts: l.Hosts, Closed: true}
	}
	return g
}

// Covers reports whether the guard applies to a request.
func (g Guard) Covers(host, path string) bool {
	return slices.Contains(g.Hosts, host) && below(path, g.Paths, g.IgnoreCase)
}

// below reports whether a path starts with one of some prefixes; none means all paths.
func below(path string, prefixes []string, ignoreCase bool) bool {
	return len(prefixes) == 0 || slices.ContainsFunc(prefixes, func(prefix string) bool {
		return strings.HasPrefix(path, prefix) ||
			ignoreCase && strings.HasPrefix(strings.ToLower(path), strings.ToLower(prefix))
	})
}

// take adds the part of a guard that concerns the route and that it lacks, and reports whether there is one.
func (r *Route) take(g Guard) bool {
	var shared []string
	for _, host := range g.Hosts {
		if slices.Contains(r.Hosts, host) {
			shared = append(shared, host)
		}
	}
	g.Hosts = shared
	g.HTTPSOnly = g.HTTPSOnly && !r.HTTPSOnly
	if slices.Equal(g.Login, r.Login) {
		g.Login = nil
	}
	if shared == nil || !g.Closed && !g.HTTPSOnly && g.Login == nil {
		return false
	}
	overlaps := slices.ContainsFunc(r.Prefixes(), func(path string) bool { return below(path, g.Paths, true) }) ||
		slices.ContainsFunc(g.Paths, func(path string) bool { return below(path, r.Paths, true) })
	if !overlaps || slices.ContainsFunc(r.Guards, func(has Guard) bool { return reflect.DeepEqual(has, g) }) {
		return false
	}
	r.Guards = append(r.Guards, g)
	return true
}

// Choice is one path of a route.
type Choice struct {
	*Route
	Path string
}

// Choices returns the paths of all routes. The first one that matches a request gets it.
func Choices(routes []Route) (all []Choice) {
	for i := range routes {
		for _, path := range routes[i].Prefixes() {
			all = append(all, Choice{&routes[i], path})
		}
	}
	// marathon-lb gives a route with a path the priority 1 by default.
	priority := func(c Choice) int { return cmp.Or(c.Priority, min(len(c.Path)-1, 1)) }
	slices.SortStableFunc(all, func(a, b Choice) int {
		return cmp.Or(priority(b)-priority(a), len(b.Path)-len(a.Path))
	})
	return all
}

// Matches reports whether a request is for this host and path.
func (c Choice) Matches(host, path string) bool {
	return (slices.Contains(c.Hosts, host) || slices.Contains(c.Redirects, host)) &&
		below(path, []string{c.Path}, c.IgnoreCase)
}

// Protections names what keeps clients from a route.
func (r Route) Protections() (out []string) {
	if r.Login != nil {
		out = append(out, "a login")
	}
	if len(r.Allow) > 0 {
		out = append(out, "allowed networks")
	}
	if r.HTTPSOnly {
		out = append(out, "a redirect to HTTPS")
	}
	return out
}
