package apply

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/fleet"
)

// hostTests do something on hosts that no reading shows, by host. Only a test that passed before a change counts
// after it.
type hostTests map[string][]func() error

// newTests returns a test for each operation, and one of a new login on the first host. The run's own connection
// outlives a firewall or an sshd that admits nobody, so it can still undo that.
func (w *walker) newTests(ctx context.Context, hosts []string, ops map[string][]plan.Operation) hostTests {
	tests := hostTests{}
	for i, host := range hosts {
		for _, op := range ops[host] {
			tests[host] = append(tests[host], func() error { return w.runTest(ctx, host, op) })
		}
		if l, can := w.lanes[host].(plan.LoginTester); can && i == 0 {
			tests[host] = append(tests[host], func() error {
				if err := l.TestLogin(ctx); err != nil {
					return fmt.Errorf("a new login on %s: %s", host, fleet.ReasonOf(err))
				}
				return nil
			})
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
	fleet.Each(all, func(host string, tests []func() error) error {
		for _, test := range tests {
			if test() == nil {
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
	failed := fleet.Each(all, func(_ string, tests []func() error) error {
		for _, test := range tests {
			if err := test(); err != nil {
				return err
			}
		}
		return nil
	})
	for _, e := range failed {
		harms = append(harms, harm{hosts: []string{e.Lane}, text: strings.TrimRight(e.Err.Error(), ". \n")})
	}
	return harms
}
