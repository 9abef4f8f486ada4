package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/fleet"
	"github.com/clusterform/clusterform/plan/planner"
)

// hostTests do something on hosts that no reading shows, by host. Only a test that passed before a change counts
// after it.
type hostTests map[string][]hostTest

type hostTest struct {
	name string
	run  func() error
	// ofQuorum: it passes only if the host's member works with its peers.
	ofQuorum bool
}

// newTests returns the tests of the members, and one of a new login on the first hosts. The run's own connection
// outlives a firewall or an sshd that admits nobody, so it can still undo that.
func (w *walker) newTests(ctx context.Context, hosts []string, members map[string][]planner.Test,
	logins int) hostTests {
	tests := hostTests{}
	for i, host := range hosts {
		for _, t := range members[host] {
			tests[host] = append(tests[host], hostTest{name: t.Describe(), ofQuorum: t.OfQuorum,
				run: func() error { return w.runTest(ctx, host, t.Operation) }})
		}
		if l, can := w.lanes[host].(plan.LoginTester); can && i < logins {
			name := "a new login on " + host
			tests[host] = append(tests[host], hostTest{name: name, run: func() error {
				if err := l.TestLogin(ctx); err != nil {
					return fmt.Errorf("%s: %s", name, fleet.ReasonOf(err))
				}
				return nil
			}})
		}
	}
	return tests
}

func (w *walker) runTest(ctx context.Context, host string, op plan.Operation) error {
	what := op.Describe()
	b := plan.Batch{Steps: []plan.Step{{Key: what, Ops: []plan.Operation{op}}}}
	w.tellWait(host, what, "")
	defer w.tellWait(host, "", "")
	outcomes, err := w.lanes[host].Run(ctx, b, func(plan.Progress) {})
	if err == nil {
		err = outcomes[0].Err
	}
	if err != nil {
		return fmt.Errorf("%s: %s", what, strings.TrimPrefix(err.Error(), what+": "))
	}
	return nil
}

// passing returns the tests that pass now.
func (all hostTests) passing() hostTests {
	var mu sync.Mutex
	passed := hostTests{}
	fleet.Each(all, func(host string, tests []hostTest) error {
		for _, test := range tests {
			if test.run() == nil {
				mu.Lock()
				passed[host] = append(passed[host], test)
				mu.Unlock()
			}
		}
		return nil
	})
	return passed
}

// failures returns the first test of each host that fails.
func (all hostTests) failures() (harms []harm) {
	var mu sync.Mutex
	fleet.Each(all, func(host string, tests []hostTest) error {
		for _, test := range tests {
			if err := test.run(); err != nil {
				mu.Lock()
				defer mu.Unlock()
				harms = append(harms, harm{name: test.name, hosts: []string{host},
					text: strings.TrimRight(err.Error(), ". \n")})
				break
			}
		}
		return nil
	})
	slices.SortFunc(harms, func(a, b harm) int { return slices.Compare(a.hosts, b.hosts) })
	return harms
}

// provesQuorum reports whether a test of a host passes only with its peers.
func (all hostTests) provesQuorum(host string) bool {
	return slices.ContainsFunc(all[host], func(t hostTest) bool { return t.ofQuorum })
}
