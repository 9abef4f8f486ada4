package rollout

// App is a set of tasks that run on the members of a group and serve one thing together. Users
// care about apps, not members: a rollout that keeps enough members can still stop all tasks of
// one app.
type App struct {
	Name    string `json:"app"`
	Wanted  int    `json:"instances"`
	Serving int    `json:"serving"`
	// Budget is how many of the wanted tasks may be unavailable at a time; at least one.
	Budget int `json:"max_unavailable"`
}

// Spare is how many more tasks may stop now. It is negative when the app is over its budget.
func (a App) Spare() int { return a.Budget - (a.Wanted - a.Serving) }

// AppCost is the worst moment of an app during a rollout.
type AppCost struct {
	App
	Least int `json:"least_serving"`
	// Why says why the app exceeds its budget or has downtime, "" if neither happens.
	Why string `json:"why,omitempty"`
	// Remedy is a sentence with the setting that avoids it, "" if none does.
	Remedy string `json:"remedy,omitempty"`
}

// Cost returns the worst moment of a rollout that stops some serving tasks of the app. together
// is the largest number of them that can only stop at the same time, and why gives the reason.
// No member could ever change without stopping one task, so an app can always lose that many.
func (a App) Cost(stopped, together int, why string) AppCost {
	c := AppCost{App: a, Least: a.Serving - min(stopped, max(1, a.Spare(), together))}
	switch {
	case a.Wanted == 1:
		c.Why = "it has one instance"
	case together > max(1, a.Spare()):
		c.Why = why
	case a.Spare() < 1:
		c.Why = "some of its tasks already don't serve"
	case c.Least == 0:
		c.Why = "its budget allows that"
	}
	return c
}
