//go:build acceptance

package moving

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
)

// customer places an order and asks for the price, each three times a second. The price needs no database, so it must
// also answer in the gap.
type customer struct {
	// stop fails the test if a request has failed outside the gap.
	stop               func()
	gapBegins, gapEnds time.Time

	proxy     string
	mu        sync.Mutex
	asked     int
	confirmed []string
	failed    []failure
}

type failure struct {
	began, ended time.Time
	method       string
	err          error
}

func newCustomer(t *testing.T, proxy string) *customer {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	c := &customer{proxy: proxy}
	repeat := func(do func(n int)) {
		running.Go(func() {
			pace := time.Tick(time.Second / 3)
			for n := 0; ctx.Err() == nil; n++ {
				do(n)
				<-pace
			}
		})
	}
	repeat(func(int) { c.ask(http.MethodGet, "/price", "3 EUR\n") })
	repeat(func(n int) {
		if item := fmt.Sprint("item", n); c.ask(http.MethodPost, "/orders/"+item, item+" is confirmed\n") {
			c.confirmed = append(c.confirmed, item)
		}
	})
	c.stop = sync.OnceFunc(func() {
		cancel()
		running.Wait()
		c.judge(t)
	})
	t.Cleanup(c.stop)
	return c
}

func (c *customer) ask(method, path, want string) (ok bool) {
	began := time.Now()
	err := c.expect(method, path, want)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.asked++
	if err != nil {
		c.failed = append(c.failed, failure{began, time.Now(), method, err})
	}
	return err == nil
}

// expect uses a new connection, so that the client never repeats a request.
func (c *customer) expect(method, path, want string) error {
	r, _ := http.NewRequest(method, "http://ada:sesame@"+c.proxy+path, nil) // the URL is valid
	r.Host = "shop.example.com"
	web := http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	answer, err := web.Do(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err == nil && string(body) != want {
		return fmt.Errorf("%s %q", answer.Status, body)
	}
	return err
}

func (c *customer) judge(t *testing.T) {
	var inGap []failure
	var others []string
	for _, f := range c.failed {
		if f.method == http.MethodPost && f.ended.After(c.gapBegins) && f.began.Before(c.gapEnds) {
			inGap = append(inGap, f)
		} else {
			others = append(others, fmt.Sprintf("%s %s: %v", f.began.Format(time.StampMilli), f.method, f.err))
		}
	}
	t.Logf("%d requests, %d confirmed orders", c.asked, len(c.confirmed))
	if n := len(inGap); n > 0 {
		t.Logf("%d orders failed in a gap of %v", n, inGap[n-1].ended.Sub(inGap[0].began).Round(time.Second))
	}
	if others != nil {
		t.Errorf("%d requests failed outside the gap:\n%.5000s", len(others), strings.Join(others, "\n"))
	}
}

// wantOrders expects each confirmed order once. The customer must have stopped.
func (c *customer) wantOrders(t *testing.T, stored []string) {
	t.Helper()
	times := map[string]int{}
	for _, item := range stored {
		times[item]++
	}
	for _, item := range c.confirmed {
		if times[item] != 1 {
			t.Errorf("the database has the order of %s %d times", item, times[item])
		}
	}
}
