package haproxy

import (
	"slices"

	"github.com/clusterform/clusterform/providers/onhost/wire/table"
)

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
		if r.Login != nil || len(r.Allow) > 0 {
			own := table.Guard{Hosts: r.Hosts, Paths: r.Prefixes(), IgnoreCase: r.IgnoreCase}
			conditions = append(conditions, ambiguous(own)...)
		}
	}
	if conditions == nil {
		return
	}
	f.line("  http-request set-var(txn.path) path,url_dec,regsub(/+,/,g)")
	slices.Sort(conditions)
	for _, condition := range slices.Compact(conditions) {
		f.line("  http-request deny deny_status 400 if %s", condition)
	}
}

// ambiguous returns the conditions for requests that may mean a path of a guard without matching it.
func ambiguous(g table.Guard) (conditions []string) {
	match := " { var(txn.path) -m beg "
	if g.IgnoreCase {
		match += "-i "
	}
	for _, host := range g.Hosts {
		onHost := "{ var(txn.host) -m str " + host + " }"
		for _, path := range g.Paths {
			if path != "/" {
				conditions = append(conditions,
					onHost+match+quote(path)+" } !"+pathCondition(path, g.IgnoreCase),
					onHost+" { var(txn.path) -m sub /./ /../ }",
					onHost+" { path -m found } ! { var(txn.path) -m found }") // it can't be decoded
			}
		}
	}
	return conditions
}
