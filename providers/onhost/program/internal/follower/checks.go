package follower

import (
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/clusterform/clusterform/providers/onhost/wire/feed"
)

const (
	checkInterval = 2 * time.Second
	checkTimeout  = 5 * time.Second
	// checkFailures is how many checks in a row must fail.
	checkFailures = 2
)

// checker runs the HTTP health checks of tasks while their platform can't tell their health, and those that a
// label moves to another port.
type checker struct {
	mu       sync.Mutex
	failures map[string]int // in a row, by URL
	wanted   map[string]bool
	busy     bool
	ended    time.Time // the last round
}

// checkURL takes the resolved address of the endpoint.
func checkURL(e feed.Endpoint, address string) string {
	if host, _, err := net.SplitHostPort(address); err == nil && e.CheckPort != 0 {
		address = net.JoinHostPort(host, strconv.Itoa(e.CheckPort))
	}
	return "http://" + address + e.Check
}

// fails reports whether a URL has failed its last checks, and asks for the next one.
func (c *checker) fails(url string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.wanted == nil {
		c.wanted = map[string]bool{}
	}
	c.wanted[url] = true
	return c.failures[url] >= checkFailures
}

// start begins a round in the background, if one is due. It forgets the URLs that nobody has asked about.
func (c *checker) start() {
	c.mu.Lock()
	defer c.mu.Unlock()
	urls := c.wanted
	if c.wanted = nil; urls == nil {
		c.failures = nil
	}
	if urls != nil && !c.busy && time.Since(c.ended) >= checkInterval {
		c.busy = true
		go c.round(urls)
	}
}

func (c *checker) round(urls map[string]bool) {
	failures := map[string]int{}
	var checks sync.WaitGroup
	turns := make(chan struct{}, 64)
	for url := range urls {
		turns <- struct{}{}
		checks.Go(func() {
			defer func() { <-turns }()
			if !passes(url) {
				c.mu.Lock()
				defer c.mu.Unlock()
				failures[url] = c.failures[url] + 1
			}
		})
	}
	checks.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failures, c.busy, c.ended = failures, false, time.Now()
}

var checkClient = &http.Client{Timeout: checkTimeout, Transport: &http.Transport{DisableKeepAlives: true},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

// passes accepts the statuses that Marathon and Mesos accept.
func passes(url string) bool {
	answer, err := checkClient.Get(url)
	if err != nil {
		return false
	}
	answer.Body.Close()
	return answer.StatusCode < http.StatusBadRequest
}
