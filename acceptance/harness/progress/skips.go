package main

import (
	"regexp"
	"strings"
)

// excuses match the only reasons for which a complete test machine skips a test.
var excuses = regexp.MustCompile(strings.Join([]string{
	// What only some runs have.
	`a real Mesos`, `the real one is`, `CLUSTERFORM_ACCEPTANCE_LONG`, `the flags select other histories`,
	`checkout lacks the commit`,
	// The machine's distribution and its Go.
	`sources are for another distribution`, `which this machine has no packages of`,
	`none of .* is on this machine`, `this user has no home`,
	// Its kernel and file systems.
	`can be mounted`, `no user namespace`, `binfmt_misc has entries`, `has no ACLs`, `digests aren't noted`,
	`/dev/pt(mx|s)`,
	// Inputs of fuzz tests.
	`could leave the temporary directory`, `only take long`, `can hold a NUL byte`,
}, "|"))

// logged matches the first line of a message.
var logged = regexp.MustCompile(`^\w+\.go:\d+:`)

// skip is a test that didn't run.
type skip struct{ test, reason string }

// lastMessage returns the first line of the last message that a test has logged.
func lastMessage(output []event, test string) (message string) {
	for _, e := range output {
		if text := strings.TrimSpace(e.Output); e.Test == test && logged.MatchString(text) {
			message = text
		}
	}
	return message
}
