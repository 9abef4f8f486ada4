package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// This file has the two observers of the rollout. They don't use clusterform.

// direct opens a connection for each request, so it never repeats one. A proxy of this machine can't reach the lab.
var direct = &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

func get(ctx context.Context, client *http.Client, url string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	answer, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s answers %s", request.URL.Redacted(), answer.Status)
	}
	return io.ReadAll(answer.Body)
}

// repeat calls f after every interval, until stop is called.
func repeat(interval time.Duration, f func()) (stop func()) {
	end := make(chan struct{})
	go func() {
		for {
			select {
			case <-end:
				return
			case <-time.After(interval):
				f()
			}
		}
	}()
	return func() { end <- struct{}{} }
}

// keepAsking requests a page until the function that it returns is called, which counts the failures.
func keepAsking(ctx context.Context, url string) (report func() string) {
	var sent int
	var failures []error
	stop := repeat(20*time.Millisecond, func() {
		sent++
		if _, err := get(ctx, direct, url); err != nil {
			failures = append(failures, err)
		}
	})
	return func() string {
		stop()
		text := fmt.Sprintf("The client sent %d requests, and %d failed.", sent, len(failures))
		if failures != nil {
			text += fmt.Sprintf(" The first failure: %v", failures[0])
		}
		return text
	}
}

// watchSchedule reads the masters' maintenance schedule until the function that it returns is called, which names the
// agents that were in it.
func (q *quickstart) watchSchedule(ctx context.Context) (report func() string, err error) {
	login, err := q.login(ctx, "mesos.prod")
	if err != nil {
		return nil, err
	}
	client := &http.Client{Timeout: 2 * time.Second, Transport: login.Transport(),
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

	var seen []string
	stop := repeat(250*time.Millisecond, func() {
		for _, h := range q.state.Hosts {
			if h.Name[0] != 'm' {
				continue
			}
			endpoint := url.URL{Scheme: "https", User: url.UserPassword(login.User, login.Password),
				Host: h.Address.String() + ":5050", Path: "/maintenance/schedule"}
			body, _ := get(ctx, client, endpoint.String()) // only a leader answers
			if agents := q.scheduled(body); agents != "" && !slices.Contains(seen, agents) {
				seen = append(seen, agents)
			}
		}
	})
	return func() string {
		if stop(); seen == nil {
			return "No agent was in the masters' maintenance schedule."
		}
		return "The masters' /maintenance/schedule listed " + strings.Join(seen, ", then ") + "."
	}, nil
}

// scheduled names the agents in a maintenance schedule.
func (q *quickstart) scheduled(body []byte) string {
	var schedule struct {
		Windows []struct {
			Machines []struct{ IP string } `json:"machine_ids"`
		}
	}
	_ = json.Unmarshal(body, &schedule) // without an answer, there are none
	var agents []string
	for _, window := range schedule.Windows {
		for _, machine := range window.Machines {
			for _, h := range q.state.Hosts {
				if h.Address.String() == machine.IP {
					agents = append(agents, fmt.Sprintf("%s (%s)", h.Name, machine.IP))
				}
			}
		}
	}
	return strings.Join(agents, " and ")
}
