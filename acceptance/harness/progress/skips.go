package main

import (
	"encoding/json"
	"path"
	"regexp"
	"strings"
)

// excuses match the only reasons for which a complete test machine skips a test.
var excuses = regexp.MustCompile(strings.Join([]string{
	// What only some runs have.
	`a real Mesos`, `the real one is`, `CLUSTERFORM_ACCEPTANCE_LONG`, `the flags select other histories`,
	`checkout lacks the commit`, `with -short`,
	// The machine's distribution and its Go.
	`sources are for another distribution`, `which this machine has no packages of`, `GOTOOLCHAIN rules out`,
	`none of .* is on this machine`, `this user has no home`,
	// Its kernel and file systems.
	`can be mounted`, `no user namespace`, `binfmt_misc has entries`, `has no ACLs`, `digests aren't noted`,
	`/dev/pt(mx|s)`,
	// Inputs of fuzz tests.
	`could leave the temporary directory`, `only take long`, `can hold a NUL byte`,
}, "|"))

// logged matches the first line of a message.
var logged = regexp.MustCompile(`^\w+\.go:\d+:`)

// unexcused lists the tests that were skipped for another reason, such as a missing tool.
func unexcused(from *events) []string {
	var found []string
	last := map[string]string{} // the last line that each test logged
	from.each(func(line []byte) {
		var e event
		if json.Unmarshal(line, &e) != nil || e.Test == "" {
			return
		}
		name, text := path.Base(e.Package)+"."+e.Test, strings.TrimSpace(e.Output)
		switch {
		case e.Action == "skip" && !excuses.MatchString(last[name]):
			found = append(found, name+": "+last[name])
		case logged.MatchString(text):
			last[name] = text
		}
	})
	return found
}
