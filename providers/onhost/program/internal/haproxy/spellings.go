package haproxy

import (
	"slices"

	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

const (
	// HAProxy's arguments unescape backslashes from 2.2 on. In a class, two and four mean the same.
	toSlashes    = `regsub([\\\\/]+,/,g)`
	noParameters = "regsub(;[^/]*,,g)"
	decodedPath  = "txn.path"
)

// readings are the ways in which servers read a path, each with the variable for its result. Servlet containers
// remove ;parameters from segments before they decode, and others afterwards. Servers on Windows, and parsers
// of the WHATWG's URLs, take a backslash for a slash.
var readings = []struct{ variable, converters string }{
	{decodedPath, "url_dec," + toSlashes},
	{"txn.path_cut_first", noParameters + ",url_dec," + toSlashes},
	{"txn.path_cut_last", "url_dec," + toSlashes + "," + noParameters + "," + toSlashes},
}

// spellings rejects other spellings of protected paths. Most servers take //admin, /%61dmin and /x/../admin for
// /admin, but these match the route for /, which may lead to the same app. Other requests pass unchanged.
func (c Config) spellings(f *file) {
	var conditions []string
	for _, r := range c.Routes {
		for _, g := range r.Guards {
			if g.Login != nil || g.Closed {
				conditions = append(conditions, ambiguous(g)...)
			}
		}
		if r.Login != nil || len(r.Allow) > 0 || r.Closed {
			own := table.Guard{Hosts: r.Hosts, Paths: r.Prefixes(), IgnoreCase: r.IgnoreCase}
			conditions = append(conditions, ambiguous(own)...)
		}
	}
	if conditions == nil {
		return
	}
	for _, r := range readings {
		f.line("  http-request set-var(%s) %s", r.variable, quote("path,"+r.converters))
	}
	slices.Sort(conditions)
	for _, condition := range slices.Compact(conditions) {
		f.line("  http-request deny deny_status 400 if %s", condition)
	}
}

// ambiguous returns the conditions for requests that may mean a path of a guard without matching it.
func ambiguous(g table.Guard) (conditions []string) {
	begins := "-m beg "
	if g.IgnoreCase {
		begins += "-i "
	}
	for _, host := range g.Hosts {
		onHost := "{ var(txn.host) -m str " + host + " }"
		for _, path := range g.Paths {
			if path == "/" {
				continue
			}
			undecodable := onHost + " { path -m found } ! { var(" + decodedPath + ") -m found }"
			conditions = append(conditions, undecodable)
			for _, r := range readings {
				read := onHost + " { var(" + r.variable + ") "
				conditions = append(conditions,
					read+begins+quote(path)+" } !"+pathCondition(path, g.IgnoreCase),
					read+"-m sub /./ /../ }")
			}
		}
	}
	return conditions
}
