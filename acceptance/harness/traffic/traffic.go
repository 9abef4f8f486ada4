//go:build acceptance

// Package traffic sends requests to apps while a suite changes them, and fails the suite if a request fails.
package traffic

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/clusterform/clusterform/acceptance/harness/suite"
	"github.com/clusterform/clusterform/plan/sample"
)

// Often is the time between two requests of a client that looks for short gaps.
const Often = 20 * time.Millisecond

// Interval is the time between two requests to one of several apps. At the long form's rate, the requests to five
// apps take half a processor.
func Interval() time.Duration {
	if sample.Long() {
		return Often
	}
	return 100 * time.Millisecond
}

// Route is a request for a host name at the URL of a proxy.
type Route struct {
	URL, Host string
	// Prefix is the expected beginning of the answer.
	Prefix string
	// Reuse keeps connections open, as a browser does. Without it, the client never repeats a request.
	Reuse bool
}

// Get returns the answer. Any status but 200 is an error.
func (r Route) Get() (string, error) {
	request, err := http.NewRequest(http.MethodGet, r.URL, nil)
	if err != nil {
		return "", err
	}
	request.Host = r.Host
	web := http.Client{Timeout: time.Minute}
	if !r.Reuse {
		web.Transport = &http.Transport{DisableKeepAlives: true}
	}
	answer, err := web.Do(request)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err == nil && (answer.StatusCode != http.StatusOK || !strings.HasPrefix(string(body), r.Prefix)) {
		err = fmt.Errorf("%s %.200q", answer.Status, body)
	}
	return string(body), err
}

// Client asks routes until it is stopped or its test ends, and fails the test if a request does.
type Client struct {
	Stop func()

	mu      sync.Mutex
	step    string
	asked   int
	slowest time.Duration
	failed  []string
	// answers are counted by their first word.
	answers map[string]int
}

// Ask asks each route once in every interval. Requests don't wait for each other.
func Ask(t *testing.T, interval time.Duration, routes ...Route) *Client {
	c := &Client{answers: map[string]int{}}
	began := time.Now()
	var requests sync.WaitGroup
	sent := 0
	stop := Repeat(interval/time.Duration(len(routes)), func() {
		route := routes[sent%len(routes)]
		sent++
		requests.Go(func() { c.ask(route) })
	})
	c.Stop = sync.OnceFunc(func() {
		stop()
		requests.Wait()
		t.Logf("%d requests in %v, %d failed; the slowest took %v", c.asked, time.Since(began).Round(time.Second),
			len(c.failed), c.slowest.Round(time.Millisecond))
		if len(c.failed) > 0 {
			t.Errorf("the first failed requests:\n%s", strings.Join(c.failed[:min(20, len(c.failed))], "\n"))
		}
	})
	t.Cleanup(c.Stop)
	return c
}

// AskSteadily asks a proxy for APP.example.com, for each app in turn. An app must answer with its id.
func AskSteadily(t *testing.T, proxy string, apps ...string) *Client {
	var routes []Route
	for _, app := range apps {
		route := Route{URL: "http://" + proxy + "/", Host: app + ".example.com", Prefix: "/" + app + " "}
		routes = append(routes, route)
	}
	return Ask(t, Interval(), routes...)
}

// Repeat calls f now and after every interval. stop waits for the last call.
func Repeat(interval time.Duration, f func()) (stop func()) {
	done := make(chan struct{})
	var loop sync.WaitGroup
	loop.Go(func() {
		ticks := time.Tick(interval)
		for {
			f()
			select {
			case <-done:
				return
			case <-ticks:
			}
		}
	})
	return sync.OnceFunc(func() {
		close(done)
		loop.Wait()
	})
}

func (c *Client) ask(route Route) {
	began := time.Now()
	answer, err := route.Get()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.asked++
	c.slowest = max(c.slowest, time.Since(began))
	if err != nil {
		c.failed = append(c.failed, fmt.Sprintf("%s %s: %v%s", began.Format(time.StampMilli), route.Host, err, c.step))
		answer = "failed"
	}
	word, _, _ := strings.Cut(answer, " ")
	c.answers[word]++
}

// During names the step that begins, for the list of failed requests. A nil client ignores it.
func (c *Client) During(step string) {
	if c != nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.step = ", during " + step
	}
}

// Saw waits for answers with each of these first words, and fails if there were others since the last call.
func (c *Client) Saw(t *testing.T, during string, words ...string) {
	t.Helper()
	var got map[string]int
	suite.Eventually(t, fmt.Sprint(words, " during ", during), func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		if slices.ContainsFunc(words, func(word string) bool { return c.answers[word] == 0 }) {
			return false
		}
		got = maps.Clone(c.answers)
		clear(c.answers)
		return true
	})
	t.Logf("%s: %v", during, got)
	if len(got) != len(words) {
		t.Errorf("%s: want only %q", during, words)
	}
}
