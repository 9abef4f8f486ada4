package workload

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/clusterform/clusterform/plan"
	"github.com/clusterform/clusterform/steps"
)

// No test task shows all that an app needs. So the first changed agent also runs a real instance of it.

// Trial asks a Platform for a further instance of some of its apps.
type Trial struct {
	Hostname string // of the agent
	// Names returns those of the apps. The operations call it, because only the run knows which agent is the first.
	Names func() []string
	// Fail records why an instance doesn't work.
	Fail func(app, why string)
}

// mostTried is how many apps one agent tries. The next changed agents try the others.
const mostTried = 24

const trialHint = "If the test doesn't suit this app, set test_instance = false in its block."

// Trials returns the operations that try apps on the agent with an id. hostname is "" if it stays. With singly, each
// app has an operation of its own that tells its result.
func (c *Cluster) Trials(lanes map[string]plan.Facts, agent, hostname string, singly bool) (ops []plan.Operation) {
	now := c.planned(lanes)
	listed := now.agent(agent)
	if hostname == "" {
		hostname = listed.Hostname
	}
	for _, f := range c.Frameworks {
		id, described := now.platforms[f.Addr]
		isTried := func(a App) bool { return a.Tested && a.framework == id && a.Serving >= max(1, a.Wanted) }
		if !described || !slices.ContainsFunc(now.apps, isTried) {
			continue
		}
		r := &results{why: map[string]string{}}
		apps := sync.OnceValue(func() (names []string) {
			for _, a := range now.apps {
				if len(names) < mostTried && isTried(a) && a.Room([]Agent{listed}) > 0 && c.isFirst(a.key(), hostname) {
					names = append(names, a.Name)
				}
			}
			return names
		})
		ops = append(ops, f.Platform.Try(Trial{hostname, apps, r.record})...)
		if !singly {
			ops = append(ops, r.verdict("the apps", func(string) bool { return true }))
			continue
		}
		for _, name := range apps() {
			ops = append(ops, r.verdict(name, func(app string) bool { return app == name }))
		}
	}
	return ops
}

func (c *Cluster) isFirst(app appKey, hostname string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.triedOn == nil {
		c.triedOn = map[appKey]string{}
	}
	if c.triedOn[app] == "" {
		c.triedOn[app] = hostname
	}
	return c.triedOn[app] == hostname
}

// results are the failures of a trial that no verdict has told yet, by app.
type results struct {
	mu  sync.Mutex
	why map[string]string
}

func (r *results) record(app, why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.why[app] = why
}

func (r *results) verdict(of string, concerns func(app string) bool) steps.Call {
	return steps.Call{What: "try " + of + " on the first changed agent", Next: func(plan.Facts, steps.Turn) steps.Move {
		r.mu.Lock()
		defer r.mu.Unlock()
		var failed []string
		for _, app := range slices.Sorted(maps.Keys(r.why)) {
			if concerns(app) {
				why := strings.TrimRight(r.why[app], ". \n")
				failed = append(failed, fmt.Sprintf("a test instance of %s: %s", app, why))
				delete(r.why, app)
			}
		}
		if failed == nil {
			return steps.Move{Done: true}
		}
		return steps.Move{Fail: strings.Join(failed, "; ") + ". " + trialHint}
	}}
}
