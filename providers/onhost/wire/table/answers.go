package table

import "math"

// Counts are requests that tasks have got. Errors had a status from 500 or no answer, and Rejected one from 400.
type Counts struct {
	Requests int `json:"requests,omitempty"`
	Errors   int `json:"errors,omitempty"`
	Rejected int `json:"rejected,omitempty"`
}

// Plus returns the sum.
func (c Counts) Plus(d Counts) Counts {
	return Counts{c.Requests + d.Requests, c.Errors + d.Errors, c.Rejected + d.Rejected}
}

// Answers are the recent requests of one task, or of all tasks of an app.
type Answers struct {
	Platform string `json:"platform"`
	App      string `json:"app"`
	Task     string `json:"task,omitempty"` // IP:PORT
	Counts
}

const (
	// fewestErrors is what it takes to prove anything.
	fewestErrors = 10
	// margin is by how much the share of errors must exceed the usual one.
	margin = 0.2
	// These are standard deviations: for a verdict, and for a reason to wait for more requests.
	certain, likely = 3.3, 1.5
)

// bound is an end of Wilson's score interval for the share of errors: the lower one with a negative z.
func (c Counts) bound(z float64) float64 {
	k, n := float64(c.Errors), float64(c.Requests)
	return (k + z*z/2 + z*math.Sqrt(k*(n-k)/max(n, 1)+z*z/4)) / (n + z*z)
}

// Worse reports whether there are clearly more errors than usual.
func (c Counts) Worse(usual Counts) bool {
	return c.Errors >= fewestErrors && c.bound(-certain) > usual.bound(2)+margin
}

// MayBeWorse reports whether further requests are likely to show that.
func (c Counts) MayBeWorse(usual Counts) bool { return c.bound(-likely) > usual.bound(2)+margin }

// AllFail reports whether hardly a request succeeds, which needs no comparison.
func (c Counts) AllFail() bool { return c.Errors >= fewestErrors && c.Errors*20 >= c.Requests*19 }

// Serves reports whether clearly most requests succeed.
func (c Counts) Serves() bool { return c.bound(certain) < 0.5 }

// Strictly returns the counts with rejections as errors.
func (c Counts) Strictly() Counts { return Counts{Requests: c.Requests, Errors: c.Errors + c.Rejected} }
