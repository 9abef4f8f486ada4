package app

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/plan/diag"
	"github.com/clusterform/clusterform/providers"
	"github.com/clusterform/clusterform/steps"
)

// OneOff is a command for a task that runs once, with the declared image and settings of an app.
type OneOff struct {
	Command
	// PreDeploy says that it is that command of the app, of which only one may run at a time.
	PreDeploy bool
	Timeout   time.Duration // for the start of the task, and again for the command
}

// Outcome is how a OneOff has ended.
type Outcome struct {
	Host           string
	Status         int
	Stdout, Stderr string
}

// runnerOf returns the app as a Runner, or why it is none.
func runnerOf(a App) (_ Runner, why string) {
	if r, can := a.(Runner); can {
		return r, r.CannotRun()
	}
	return nil, "only apps on Marathon can start a task for one command"
}

// byHand limits a command that a user waits for, and can interrupt.
const byHand = 24 * time.Hour

// RunOnce runs a command in a new task of an app.
func RunOnce(ctx context.Context, a App, dial steps.Dial, say func(string), command []string) (Outcome, error) {
	r, why := runnerOf(a)
	if why != "" {
		return Outcome{}, errors.New(why)
	}
	return r.RunOnce(ctx, dial, say, OneOff{Command: Command{Args: command}, Timeout: byHand})
}

func (s *Spec) checkPreDeploy(a App) diag.List {
	if !s.PreDeploy.Set {
		return nil
	}
	if _, why := runnerOf(a); why != "" {
		return diag.Errorf(s.PreDeploy.At, "App can't have pre_deploy",
			"No task can run this command: %s. Remove pre_deploy, and run it at the start of the app's command.", why)
	}
	return nil
}

// preDeploy returns the operation that runs that command, nil if there is none.
func (s *Spec) preDeploy(a App) plan.Operation {
	if !s.PreDeploy.Set {
		return nil
	}
	o := OneOff{s.PreDeploy.V, true, s.Timeout.Or(providers.Duration{Duration: Deadline}).Duration}
	return steps.Tunnel{What: "the pre_deploy command of " + a.Name(), Timeout: 3 * o.Timeout,
		Do: func(ctx context.Context, dial steps.Dial, say func(string)) error {
			out, err := a.(Runner).RunOnce(ctx, dial, say, o)
			if err == nil && out.Status == 0 {
				return nil
			}
			err = cmp.Or(err, fmt.Errorf("it exited with status %d on %s", out.Status, out.Host))
			lines := cmp.Or(lastLinesOf([]byte(out.Stdout))+lastLinesOf([]byte(out.Stderr)), "  (none)")
			return fmt.Errorf("pre_deploy has failed: %w. Nothing was deployed. Its last lines:\n%s", err,
				strings.TrimRight(lines, "\n"))
		}}
}

// afterPreDeploy puts that command before a deployment.
func (r Resource) afterPreDeploy(c plan.Change) plan.Change {
	if r.preDeploy != nil {
		c.Ops = slices.Insert(c.Ops, 0, r.preDeploy)
		c.Notes = append(c.Notes, "pre_deploy runs first; after it, a failed deployment isn't rolled back")
	}
	return c
}

const staysMigrated = "The app isn't rolled back: its pre_deploy command has run, so the earlier version may not fit " +
	"the data any more. Apply a version that works or, if the earlier one still fits: clusterform app rollback %s"
